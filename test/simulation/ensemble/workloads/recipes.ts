import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { GetDataResponse } from "../../../../protocol/records/client.ts";
import {
  createZnode,
  decodeNumber,
  encodeNumber,
  parseSequenceNumber,
  pause,
  sendRequest,
  type RequestSteps,
  type Workload,
  type WorkloadClient,
  type WorkloadDeps,
  type WorkloadParticipant,
} from "./workload.ts";

const counterPath = "/counter";

/**
 * Tests conditional updates. Each setData increments a counter, so the counter must equal the znode version.
 * At most one update may succeed per version, and an uncontended update must succeed.
 */
export function createCounterWorkload(deps: WorkloadDeps): Workload {
  const attemptsByVersion = new Map<number, number>();
  const updatedVersions = new Set<number>();

  function* increment({ name }: WorkloadClient): RequestSteps {
    const { data, stat } = (yield* sendRequest(OpCode.getData, { path: counterPath, watch: false })).body;
    const { version } = stat;
    if (decodeNumber(data) !== version)
      return deps.reportViolation(
        `${name} read counter value ${decodeNumber(data)} after ${version} increments`,
      );
    attemptsByVersion.set(version, (attemptsByVersion.get(version) ?? 0) + 1);
    const request = { path: counterPath, data: encodeNumber(version + 1), version };
    const { err, body } = yield* sendRequest(OpCode.setData, request, ErrorCode.BADVERSION);
    if (err !== 0) {
      if (attemptsByVersion.get(version) === 1)
        deps.reportViolation(
          `${name} failed to update the counter at version ${version}, although no other client tried to`,
        );
      return deps.recordCase("conditional updates rejected");
    }
    if (updatedVersions.has(version) || body.stat.version !== version + 1)
      deps.reportViolation(
        `${name} updated the counter at version ${version}, which another update had already replaced`,
      );
    updatedVersions.add(version);
    deps.recordCase("conditional updates");
  }

  return { znodes: [{ path: counterPath }], join: (client) => ({ runRound: () => increment(client) }) };
}

const lockPath = "/lock";

/**
 * Tests the lock recipe, in which the owner of the lowest-numbered ephemeral sequential znode holds the lock.
 * Two clients must never hold the lock at the same time. A client counts as a holder until it sends the
 * delete, but only while it is connected and within its read timeout.
 */
export function createLockWorkload(deps: WorkloadDeps): Workload {
  /** Lock holders and their sessions, keyed by znode name. */
  const holders = new Map<string, { readonly client: WorkloadClient; readonly sessionId: bigint }>();
  const releasedZnodes = new Set<string>();

  function acquire(znode: string, client: WorkloadClient): void {
    holders.set(znode, { client, sessionId: client.session.id });
    for (const [lockZnode, holder] of holders)
      if (holder.client.session.id !== holder.sessionId) holders.delete(lockZnode);
    const activeHolders = [...holders].filter(
      ([
        ,
        {
          client: { session },
        },
      ]) => session.isRelyingOnSession,
    );
    if (activeHolders.length > 1)
      deps.reportViolation(
        `${client.name} acquired the lock while another client held it: ` +
          `${activeHolders.map(([lockZnode]) => lockZnode).join(", ")}`,
      );
    deps.recordCase("locks acquired");
  }

  function* tryLock(client: WorkloadClient): RequestSteps {
    // The prefix lets a client recognize its znode even if the reply to the create was lost.
    const prefix = `${client.session.id.toString(16)}-`;
    const { children } = (yield* sendRequest(OpCode.getChildren, { path: lockPath, watch: false })).body;
    const contenders = (children ?? [])
      .map(String)
      .sort((a, b) => parseSequenceNumber(a) - parseSequenceNumber(b));
    if (!contenders.some((name) => name.startsWith(prefix)))
      return void (yield* createZnode(`${lockPath}/${prefix}`, CreateMode.EPHEMERAL_SEQUENTIAL));
    const [firstContender] = contenders;
    if (!firstContender.startsWith(prefix)) return;
    if (!releasedZnodes.has(firstContender)) {
      acquire(firstContender, client);
      do yield* pause();
      while (client.random.chance(0.9));
    }
    holders.delete(firstContender);
    releasedZnodes.add(firstContender);
    yield* sendRequest(
      OpCode.delete,
      { path: `${lockPath}/${firstContender}`, version: -1 },
      ErrorCode.NONODE,
    );
  }

  return { znodes: [{ path: lockPath }], join: (client) => ({ runRound: () => tryLock(client) }) };
}

const groupPath = "/group";
const maxChildrenPerClient = 3;

/**
 * Tests group membership: clients add, remove, list and watch the children of one znode. The oracles check
 * the listings and the watch events.
 */
export function createChildrenWorkload(deps: WorkloadDeps): Workload {
  function join({ name, random }: WorkloadClient): WorkloadParticipant {
    const createdPaths: string[] = [];
    let createdCount = 0;

    function* runRound(): RequestSteps {
      if (random.chance(0.6)) {
        yield* sendRequest(OpCode.getChildren2, { path: groupPath, watch: true });
        deps.recordCase("child listings");
      } else if (createdPaths.length <= random.nextInt(maxChildrenPerClient))
        createdPaths.push(
          String(
            (yield* createZnode(`${groupPath}/${name}-${createdCount++}`, CreateMode.PERSISTENT)).body.path,
          ),
        );
      else yield* sendRequest(OpCode.delete, { path: createdPaths.shift() ?? null, version: -1 });
    }

    return { runRound };
  }

  return { znodes: [{ path: groupPath }], join };
}

const accountPaths = ["/account-0", "/account-1", "/account-2"];
const initialBalance = 1000;
/** Per-operation result codes that are expected when a check in a multi fails. */
const expectedErrors: readonly number[] = [0, ErrorCode.BADVERSION, ErrorCode.RUNTIMEINCONSISTENCY];

/**
 * Tests multi atomicity with transfers between accounts, guarded only by check operations. Every multiRead
 * must return the same total balance.
 */
export function createTransfersWorkload(deps: WorkloadDeps): Workload {
  function* readAccounts({ name }: WorkloadClient): RequestSteps<GetDataResponse[]> {
    const readOps = accountPaths.map(
      (path) => ({ type: OpCode.getData, record: { path, watch: false } }) as const,
    );
    const { body } = yield* sendRequest(OpCode.multiRead, readOps);
    const accounts = body.flatMap((result) => (result.type === OpCode.getData ? [result.record] : []));
    const balances = accounts.map(({ data }) => decodeNumber(data));
    if (balances.reduce((sum, value) => sum + value, 0) !== accountPaths.length * initialBalance)
      deps.reportViolation(`${name} read account balances with an incorrect total: ${balances.join(" + ")}`);
    return accounts;
  }

  function* transfer(client: WorkloadClient): RequestSteps {
    const accounts = yield* readAccounts(client);
    if (accounts.length < accountPaths.length) return;
    const { random, name } = client;
    const fromIndex = random.nextInt(accountPaths.length);
    const toIndex = (fromIndex + 1 + random.nextInt(accountPaths.length - 1)) % accountPaths.length;
    const amount = 1 + random.nextInt(50);
    const buildUpdateOps = (index: number, delta: number) => {
      const [path, { data, stat }] = [accountPaths[index], accounts[index]];
      return [
        { type: OpCode.check, record: { path, version: stat.version } },
        {
          type: OpCode.setData,
          record: { path, data: encodeNumber(decodeNumber(data) + delta), version: -1 },
        },
      ] as const;
    };
    // The multi runs check, setData, check, setData. If the second check fails, the first setData must be
    // rolled back.
    const { body } = yield* sendRequest(OpCode.multi, [
      ...buildUpdateOps(fromIndex, -amount),
      ...buildUpdateOps(toIndex, amount),
    ]);
    const errors = body.flatMap((result) => (result.type === OpCode.error ? [result.record.err] : []));
    if (errors.some((err) => !expectedErrors.includes(err)))
      deps.reportViolation(`${name}: a transfer failed with unexpected errors ${errors.join(", ")}`);
    deps.recordCase(errors.length === 0 ? "transfers" : "transfers rejected");
  }

  return {
    znodes: accountPaths.map((path) => ({ path, value: initialBalance })),
    join: (client) => ({ runRound: () => transfer(client) }),
  };
}
