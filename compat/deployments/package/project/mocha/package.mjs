import fakeTimers from "@sinonjs/fake-timers";
import { startServer } from "zabra";
import { createTestCases } from "../testCases.cjs";

let clock;
const timers = {
  // Do not fake process.nextTick. All Node sockets depend on it, including those of clients.
  useFakeTimers: () => void (clock = fakeTimers.install({ toNotFake: ["nextTick", "queueMicrotask"] })),
  useRealTimers: () => clock.uninstall(),
};
for (const [title, testCase] of Object.entries(createTestCases(startServer, timers))) it(title, testCase);
