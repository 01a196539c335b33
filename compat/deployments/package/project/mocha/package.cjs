const { strict: assert } = require("node:assert");
const fakeTimers = require("@sinonjs/fake-timers");
const { startServer } = require("zabra");
const { createTestCases } = require("../testCases.cjs");

let clock;
const timers = {
  useFakeTimers: () => void (clock = fakeTimers.install({ toNotFake: ["nextTick", "queueMicrotask"] })),
  useRealTimers: () => clock.uninstall(),
};
for (const [title, testCase] of Object.entries(createTestCases(startServer, timers))) it(title, testCase);
it("exposes the same module to import and require", async () => {
  assert.equal((await import("zabra")).startServer, startServer);
});
