import { mock, test } from "node:test";
import { startServer } from "zabra";
import { createTestCases } from "../testCases.cjs";

const timers = {
  useFakeTimers: () => mock.timers.enable({ apis: ["setTimeout", "setInterval", "setImmediate", "Date"] }),
  useRealTimers: () => mock.timers.reset(),
};
for (const [title, testCase] of Object.entries(createTestCases(startServer, timers)))
  await test(title, testCase);
