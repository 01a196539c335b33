const fakeTimers = require("@sinonjs/fake-timers");

// Install fake timers before loading the package, as a test runner's setup file would.
const clock = fakeTimers.install({ toNotFake: ["nextTick", "queueMicrotask"] });
const { startServer } = require("zabra");
const { createTestCases } = require("../testCases.cjs");

after(() => clock.uninstall());
const testCases = createTestCases(startServer, {
  useFakeTimers: () => undefined,
  useRealTimers: () => undefined,
});
for (const title of ["persists data across a restart", "starts and serves while timers are faked"])
  it(title, testCases[title]);
