import { inTurn } from "./inTurn.ts";
import { createFolder } from "./lostAnswers.ts";
import { checkOptions, shown } from "../core/optionKinds.ts";
import { QueuePlace } from "./queuePlace.ts";
import { checkRecipe, recipeAcl, type AclOptions } from "./recipeCall.ts";
import { requestKinds, type RequestOptions } from "./requestOptions.ts";
import { retryThrottled } from "./retryingClient.ts";
import { unless } from "./unless.ts";
import { writeOnce } from "./writeOnce.ts";
import type { ZooKeeper } from "./zooKeeper.ts";
import { BadVersionError, NoNodeError } from "./zooKeeperErrors.ts";

/**
 * A 64-bit integer shared between sessions, initially 0. Each update is applied exactly once, even if
 * responses are lost. The outcome is unknown only if the session ends or `signal` is aborted.
 */
export interface Counter {
  /** Resolves with the value, which reflects every update that completed before the call. */
  get(options?: RequestOptions): Promise<bigint>;
  /**
   * Adds `amount` (default 1) and resolves with the new value. Rejects with a RangeError on 64-bit overflow.
   */
  add(amount?: bigint | number, options?: RequestOptions): Promise<bigint>;
  /** Sets the value if it equals `expected`. Otherwise, resolves with false. */
  compareAndSet(
    expected: bigint | number,
    value: bigint | number,
    options?: RequestOptions,
  ): Promise<boolean>;
}

/** After losing this many races to other clients, an update waits in a lock queue. */
const racesMax = 3;

/**
 * Returns a counter at `path` that is compatible with Curator's DistributedAtomicLong. This call sends no
 * requests.
 */
export function counter(zk: ZooKeeper, path: string, counterOptions: AclOptions = {}): Counter {
  checkRecipe("counter", zk, path, counterOptions, { acl: recipeAcl });
  const { acl } = counterOptions;
  return {
    async get(options = {}) {
      checkOptions("get", options, requestKinds);
      return (await read(zk, path, options.signal))?.value ?? 0n;
    },
    async add(amount = 1, options = {}) {
      checkOptions("add", options, requestKinds);
      const step = whole("amount", amount);
      return (await change(zk, path, { ...options, acl }, (value) => value + step)) + step;
    },
    async compareAndSet(expected, value, options = {}) {
      checkOptions("compareAndSet", options, requestKinds);
      const [from, to] = [whole("expected", expected), whole("value", value)];
      return (await change(zk, path, { ...options, acl }, (found) => (found === from ? to : null))) === from;
    },
  };
}

function whole(name: string, value: bigint | number): bigint {
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return BigInt(value);
  throw new TypeError(`${name} is ${shown(value)}; write a whole number or a bigint`);
}

async function read(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
): Promise<{ value: bigint; version: number } | null> {
  const send = () =>
    Promise.all([zk.sync({ signal }), zk.get(path, { signal }).catch(unless(NoNodeError, null))]);
  const [, found] = await retryThrottled(zk, send, signal);
  if (found === null) return null;
  const { data, stat } = found;
  if (data.length !== 0 && data.length !== 8)
    throw new TypeError(`${path} holds ${data.length} bytes, and a counter has 8; choose another path`);
  const value = data.length === 0 ? 0n : new DataView(data.buffer, data.byteOffset).getBigInt64(0);
  return { value, version: stat.version };
}

/**
 * Replaces the value with the result of `next`, unless that result is null. Resolves with the previous value.
 */
function change(
  zk: ZooKeeper,
  path: string,
  { acl, signal }: AclOptions & RequestOptions,
  next: (value: bigint) => bigint | null,
): Promise<bigint> {
  return inTurn(zk, path, signal, async () => {
    const turn = new QueuePlace(zk, path, { acl });
    try {
      for (let races = 0; ; races++) {
        if (races === racesMax) await turn.reach(signal);
        const found = await read(zk, path, signal);
        const value = found?.value ?? 0n;
        const wanted = next(value);
        if (wanted === null) return value;
        if (BigInt.asIntN(64, wanted) !== wanted)
          throw new RangeError(`the counter ${path} cannot hold ${wanted}: it has 64 bits`);
        if (found === null) {
          // Another client may concurrently create the znode with a value, so read it again afterward.
          await createFolder(zk, path, "persistent", { acl, signal });
          continue;
        }
        const data = new Uint8Array(8);
        new DataView(data.buffer).setBigInt64(0, wanted);
        const written = writeOnce(zk, [{ set: path, data, version: found.version }], {
          receipts: path,
          acl,
          signal,
        });
        const outcome = await written.catch(unless(BadVersionError, false)).catch(unless(NoNodeError, false));
        if (outcome !== false) return value;
      }
    } finally {
      turn.leave().catch(() => {});
    }
  });
}
