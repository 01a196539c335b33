import fakeTimers from "@sinonjs/fake-timers";
import { startServer } from "zabra";
import { usesOf } from "../uses.cjs";

let clock;
const timers = {
  // Do not fake process.nextTick. All Node sockets depend on it, including those of clients.
  fake: () => void (clock = fakeTimers.install({ toNotFake: ["nextTick", "queueMicrotask"] })),
  unfake: () => clock.uninstall(),
};
for (const [title, use] of Object.entries(usesOf(startServer, timers))) it(title, use);
