const fakeTimers = require("@sinonjs/fake-timers");

// Install fake timers before loading the package, as a test runner's setup file would.
const clock = fakeTimers.install({ toNotFake: ["nextTick", "queueMicrotask"] });
const { startServer } = require("zabra");
const { usesOf } = require("../uses.cjs");

after(() => clock.uninstall());
const uses = usesOf(startServer, { fake: () => undefined, unfake: () => undefined });
for (const title of ["keeps its data over a restart", "starts and serves while timers are faked"])
  it(title, uses[title]);
