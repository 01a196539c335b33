import { performance } from "node:perf_hooks";
import timers from "node:timers";
import timersPromises from "node:timers/promises";

/*
 * Timers and clocks that are unaffected by fake timers. Test runners replace both the global timer functions
 * and those in Node's modules, so the originals are captured at module load. The linter forbids the global
 * functions in server code (.oxlintrc.json).
 */
export const setTimeout = unwrapFakeTimer(timers.setTimeout, "setTimeout");
export const clearTimeout = unwrapFakeTimer(timers.clearTimeout, "clearTimeout");
export const setInterval = unwrapFakeTimer(timers.setInterval, "setInterval");
export const clearInterval = unwrapFakeTimer(timers.clearInterval, "clearInterval");
export const setImmediate = unwrapFakeTimer(timers.setImmediate, "setImmediate");
export const clearImmediate = unwrapFakeTimer(timers.clearImmediate, "clearImmediate");

/**
 * Returns the real function if a fake was installed before this module loaded, and otherwise returns `value`.
 * Recognizes fakes from @sinonjs/fake-timers, which Sinon, Jest and vitest use.
 */
function unwrapFakeTimer<T extends object>(value: T, name: string): T {
  const clock: unknown = Reflect.get(value, "clock");
  if (typeof clock !== "object" || clock === null) return value;
  const original: T | undefined = Reflect.get(clock, `_${name}`);
  return original ?? value;
}

/** Resolves after the given number of milliseconds. */
export const delay = timersPromises.setTimeout;

// Fake timers override `now` on the instance, so read the original from the prototype. Bun defines `now` only
// on the instance.
const { now: performanceNow = performance.now }: Partial<typeof performance> =
  Object.getPrototypeOf(performance);
const { now: dateNow } = unwrapFakeTimer(Date, "Date");

/** Returns monotonic time in fractional milliseconds since process start, like `performance.now`. */
export function monotonicMs(): number {
  return performanceNow.call(performance);
}

const { nodeTiming }: Partial<typeof performance> = performance;

/**
 * Returns how long the event loop has waited for events, in ms. Stays 0 if the runtime does not measure it.
 */
export function idleMs(): number {
  return nodeTiming?.idleTime ?? 0;
}

/**
 * Time from system boot to process start, in ms. Add it to `monotonicMs()` to match the JVM's monotonic
 * clock, which counts from boot.
 */
export const bootOffsetMs =
  Number(unwrapFakeTimer(process.hrtime, "hrtime").bigint() / 1_000_000n) - monotonicMs();

/** Returns the wall-clock time in milliseconds since the Unix epoch (1970). */
export function wallMs(): number {
  return dateNow();
}
