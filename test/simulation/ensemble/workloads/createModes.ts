import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { getEpoch } from "../../../../protocol/zxidAndHex.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import {
  createZnode,
  parseSequenceNumber,
  pause,
  sendRequest,
  type FinalState,
  type RequestSteps,
  type Workload,
  type WorkloadClient,
  type WorkloadDeps,
} from "./workload.ts";

const sequenceParentPath = "/sequence";

/**
 * Tests sequential znodes. Each sequence number must be unique and higher than every number that was
 * acknowledged before the create was sent.
 */
export function createSequenceWorkload(deps: WorkloadDeps): Workload {
  const seenSequences = new Set<number>();
  let maxSequence = -1;

  function* createAndDelete({ name }: WorkloadClient): RequestSteps {
    const previousMaxSequence = maxSequence;
    const { path } = (yield* createZnode(`${sequenceParentPath}/${name}-`, CreateMode.PERSISTENT_SEQUENTIAL))
      .body;
    const sequenceNumber = parseSequenceNumber(path);
    if (seenSequences.has(sequenceNumber))
      deps.reportViolation(`${name} received duplicate sequence number ${sequenceNumber}`);
    else if (!(sequenceNumber > previousMaxSequence))
      deps.reportViolation(
        `${name} received sequence number ${sequenceNumber} after ${previousMaxSequence} was acknowledged`,
      );
    seenSequences.add(sequenceNumber);
    maxSequence = Math.max(maxSequence, sequenceNumber);
    deps.recordCase("sequential znodes created");
    yield* pause();
    yield* sendRequest(OpCode.delete, { path, version: -1 });
  }

  return {
    znodes: [{ path: sequenceParentPath }],
    join: (client) => ({ runRound: () => createAndDelete(client) }),
  };
}

const containerParentPath = "/boxes";

/**
 * Tests container znodes. A container must not be deleted before its first child is created or while it has
 * children. It must be deleted after its last child is removed.
 */
export function createContainersWorkload(deps: WorkloadDeps): Workload {
  let createdCount = 0;

  function* checkExists({ name }: WorkloadClient, path: string, phase: string): RequestSteps<boolean> {
    yield* pause();
    const { err } = yield* sendRequest(OpCode.exists, { path, watch: false }, ErrorCode.NONODE);
    if (err !== 0) deps.reportViolation(`${name} found that container ${path} was deleted ${phase}`);
    return err === 0;
  }

  function* runRound(client: WorkloadClient): RequestSteps {
    const path = `${containerParentPath}/${createdCount++}`;
    yield* sendRequest(OpCode.createContainer, {
      path,
      data: null,
      acl: openAcl,
      flags: CreateMode.CONTAINER,
    });
    if (!(yield* checkExists(client, path, "before it had a child"))) return;
    yield* createZnode(`${path}/child`, CreateMode.PERSISTENT);
    if (!(yield* checkExists(client, path, "while it had a child"))) return;
    yield* pause();
    yield* sendRequest(OpCode.delete, { path: `${path}/child`, version: -1 });
    deps.recordCase("containers emptied");
  }

  function checkFinalState({ stats }: FinalState): void {
    for (const [path, { cversion }] of stats)
      if (path.startsWith(`${containerParentPath}/`) && cversion > 0 && !stats.has(`${path}/child`))
        deps.reportViolation(`container ${path} was not deleted after its last child was removed`);
  }

  return {
    znodes: [{ path: containerParentPath }],
    join: (client) => ({ runRound: () => runRound(client) }),
    checkFinalState,
  };
}

const ttlParentPath = "/leases";
const maxTtlMs = 3000;
/** Upper bound on the clock rate of any server. */
const maxClockRate = 1.03;
/** Time allowed for the leader to notice that a znode has expired. */
const cleanupDelayMs = 3000;

/**
 * Tests TTL znodes. A znode must be deleted after its TTL elapses, and not before. An early deletion is
 * tolerated after a leader change, because the leaders' wall clocks may differ. Deletion timing is not
 * checked after a clock jump.
 */
export function createTtlWorkload(deps: WorkloadDeps): Workload {
  function* runRound({ name, random }: WorkloadClient): RequestSteps {
    const ttlMs = 200 + random.nextInt(maxTtlMs - 200);
    let sentMs = deps.time.nowMs;
    const flags = CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL;
    const request = {
      path: `${ttlParentPath}/${name}-`,
      data: null,
      acl: openAcl,
      flags,
      ttl: BigInt(ttlMs),
    };
    const createReply = yield* sendRequest(OpCode.createTTL, request);
    const { path } = createReply.body;
    // Limit the wait: a new leader whose clock is behind may keep the znode for a minute.
    while (deps.time.nowMs < sentMs + ttlMs + cleanupDelayMs) {
      yield* pause();
      // Sometimes renew the znode after its TTL has elapsed, which races with the deletion. An acknowledged
      // renewal must keep the znode alive.
      const renewalMs = deps.time.nowMs;
      if (renewalMs > sentMs + ttlMs && random.chance(0.3)) {
        const { err } = yield* sendRequest(
          OpCode.setData,
          { path, data: null, version: -1 },
          ErrorCode.NONODE,
        );
        if (err === 0) sentMs = renewalMs;
      }
      const { err, zxid } = yield* sendRequest(OpCode.exists, { path, watch: false }, ErrorCode.NONODE);
      if (err === 0) continue;
      if (deps.hasClockJumped || getEpoch(zxid) !== getEpoch(createReply.zxid)) return;
      const ageMs = deps.time.nowMs - sentMs;
      if (ageMs * maxClockRate < ttlMs)
        deps.reportViolation(
          `${path} was deleted after ${Math.round(ageMs)} ms, before its TTL of ${ttlMs} ms elapsed`,
        );
      return deps.recordCase("TTL znodes expired");
    }
  }

  function checkFinalState({ stats, wallMs }: FinalState): void {
    if (deps.hasClockJumped) return;
    for (const [path, { mtime }] of stats)
      if (path.startsWith(`${ttlParentPath}/`) && wallMs - Number(mtime) > maxTtlMs + cleanupDelayMs)
        deps.reportViolation(`${path} was not deleted after its TTL elapsed`);
  }

  return {
    znodes: [{ path: ttlParentPath }],
    join: (client) => ({ runRound: () => runRound(client) }),
    checkFinalState,
  };
}
