import { startServer, type StartedServer } from "zabra";
import { ErrorCode } from "zabra/protocol";
import { createTestCases } from "../testCases.cjs";

const timers = {
  useFakeTimers: () => void jest.useFakeTimers({ doNotFake: ["nextTick", "queueMicrotask"] }),
  useRealTimers: () => void jest.useRealTimers(),
};
for (const [title, testCase] of Object.entries(createTestCases(startServer, timers))) test(title, testCase);
test("provides TypeScript type declarations", async () => {
  const server: StartedServer = await startServer();
  await server.stop();
  expect(ErrorCode.NONODE).toBe(-101);
});
