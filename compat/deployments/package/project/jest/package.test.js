const { connect } = require("node:net");
const { startServer } = require("zabra");
const { ErrorCode } = require("zabra/protocol");
const { createTestCases } = require("../testCases.cjs");

const timers = {
  useFakeTimers: () => void jest.useFakeTimers({ doNotFake: ["nextTick", "queueMicrotask"] }),
  useRealTimers: () => void jest.useRealTimers(),
};
for (const [title, testCase] of Object.entries(createTestCases(startServer, timers))) test(title, testCase);
test("exports the protocol constants", () => expect(ErrorCode.NONODE).toBe(-101));

test("starts and responds with all timers faked", async () => {
  jest.useFakeTimers();
  const server = await startServer();
  const socket = connect(server.port, "127.0.0.1");
  socket.write("ruok");
  expect(String(await new Promise((resolve) => socket.on("data", resolve)))).toBe("imok");
  socket.destroy();
  await server.stop();
  jest.useRealTimers();
});
