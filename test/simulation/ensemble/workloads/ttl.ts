import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { epochOf } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl } from "../../../support/coreClient.ts";
import {
  ask,
  pause,
  type EndState,
  type Steps,
  type User,
  type Workload,
  type WorkloadHost,
} from "./workload.ts";

const parent = "/leases";
const ttlMsMax = 3000;
/** Upper bound on the clock rate of any server. */
const clockRateMax = 1.03;
/** Time allowed for the leader to notice that a znode has expired. */
const cleaningMs = 3000;

/**
 * TTL znodes. A znode must not be deleted before its TTL elapses, and must be deleted afterward. This can
 * only be checked against a single wall clock that does not jump, so an early deletion is tolerated after a
 * leader change, and both checks are skipped after a clock jump.
 */
export function ttl(host: WorkloadHost): Workload {
  function* lease({ name, random }: User): Steps {
    const ttlMs = 200 + random.below(ttlMsMax - 200);
    let sentMs = host.time.nowMs;
    const flags = CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL;
    const asked = { path: `${parent}/${name}-`, data: null, acl: openAcl, flags, ttl: BigInt(ttlMs) };
    const made = yield* ask(OpCode.createTTL, asked);
    const { path } = made.body;
    // Limit the wait: a new leader whose clock is behind may keep the znode for a minute.
    while (host.time.nowMs < sentMs + ttlMs + cleaningMs) {
      yield* pause();
      // A late renewal races with the deletion. If the renewal is acknowledged, it must win.
      const renewalMs = host.time.nowMs;
      if (renewalMs > sentMs + ttlMs && random.chance(0.3)) {
        const { err } = yield* ask(OpCode.setData, { path, data: null, version: -1 }, ErrorCode.NONODE);
        if (err === 0) sentMs = renewalMs;
      }
      const { err, zxid } = yield* ask(OpCode.exists, { path, watch: false }, ErrorCode.NONODE);
      if (err === 0) continue;
      if (host.hasClockJumped || epochOf(zxid) !== epochOf(made.zxid)) return;
      const ageMs = host.time.nowMs - sentMs;
      if (ageMs * clockRateMax < ttlMs)
        // The previous release can delete a znode that was renewed.
        host.violatedUnless(
          host.lastReleaseExcuse(host.sids),
          `${path} is gone after ${Math.round(ageMs)} ms of its TTL of ${ttlMs}`,
        );
      return host.met("TTLs ended");
    }
  }

  function checkEnd({ stats, wallMs }: EndState): void {
    if (host.hasClockJumped) return;
    for (const [path, { mtime }] of stats)
      if (path.startsWith(`${parent}/`) && wallMs - Number(mtime) > ttlMsMax + cleaningMs)
        host.violated(`${path} has outlived its TTL`);
  }

  return { znodes: [{ path: parent }], join: (user) => ({ round: () => lease(user) }), checkEnd };
}
