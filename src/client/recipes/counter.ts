import { checkOptions, describeValue } from "../../util/optionValidation.ts";
import { BadVersionError, NoNodeError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import { runSerially } from "../runSerially.ts";
import { requestRules, type RequestOptions, type ZooKeeper } from "../zooKeeper.ts";
import { SequentialNode } from "./locks.ts";
import { checkRecipeArgs, recipeAclRule, type AclOptions } from "./options.ts";
import { retryThrottled } from "./retry.ts";
import { writeOnce } from "./writeOnce.ts";
import { ensureParent } from "./znodeHelpers.ts";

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
  /**
   * Sets the counter to `value` if it currently equals `expected`. Resolves with true if the counter was set.
   */
  compareAndSet(
    expected: bigint | number,
    value: bigint | number,
    options?: RequestOptions,
  ): Promise<boolean>;
}

/** After this many version conflicts, an update acquires a lock before it retries. */
const maxConflicts = 3;

/**
 * Returns a counter at `path` that is compatible with Curator's DistributedAtomicLong. This call sends no
 * requests.
 */
export function counter(zk: ZooKeeper, path: string, counterOptions: AclOptions = {}): Counter {
  checkRecipeArgs("counter", zk, path, counterOptions, { acl: recipeAclRule });
  const { acl } = counterOptions;
  return {
    async get(options = {}) {
      checkOptions("get", options, requestRules);
      return (await readCounter(zk, path, options.signal))?.value ?? 0n;
    },
    async add(amount = 1, options = {}) {
      checkOptions("add", options, requestRules);
      const delta = toBigInt("amount", amount);
      return (await updateCounter(zk, path, { ...options, acl }, (value) => value + delta)) + delta;
    },
    async compareAndSet(expected, value, options = {}) {
      checkOptions("compareAndSet", options, requestRules);
      const [expectedValue, newValue] = [toBigInt("expected", expected), toBigInt("value", value)];
      return (
        (await updateCounter(zk, path, { ...options, acl }, (currentValue) =>
          currentValue === expectedValue ? newValue : null,
        )) === expectedValue
      );
    },
  };
}

function toBigInt(name: string, value: bigint | number): bigint {
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return BigInt(value);
  throw new TypeError(`${name} must be an integer or a bigint, got ${describeValue(value)}`);
}

async function readCounter(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
): Promise<{ value: bigint; version: number } | null> {
  const send = () =>
    Promise.all([zk.sync({ signal }), zk.get(path, { signal }).catch(ignoreError(NoNodeError, null))]);
  const [, znode] = await retryThrottled(zk, send, signal);
  if (znode === null) return null;
  const { data, stat } = znode;
  if (data.length !== 0 && data.length !== 8)
    throw new TypeError(`${path} is not a counter: expected 8 bytes, got ${data.length}; use another path`);
  const value = data.length === 0 ? 0n : new DataView(data.buffer, data.byteOffset).getBigInt64(0);
  return { value, version: stat.version };
}

/**
 * Replaces the value with the result of `computeNext`, unless that result is null. Resolves with the previous
 * value.
 */
function updateCounter(
  zk: ZooKeeper,
  path: string,
  { acl, signal }: AclOptions & RequestOptions,
  computeNext: (value: bigint) => bigint | null,
): Promise<bigint> {
  return runSerially(zk, path, signal, async () => {
    const lockNode = new SequentialNode(zk, path, { acl });
    try {
      for (let conflictCount = 0; ; conflictCount++) {
        if (conflictCount === maxConflicts) await lockNode.acquire(signal);
        const currentState = await readCounter(zk, path, signal);
        const value = currentState?.value ?? 0n;
        const newValue = computeNext(value);
        if (newValue === null) return value;
        if (BigInt.asIntN(64, newValue) !== newValue)
          throw new RangeError(`counter ${path} would overflow 64 bits: ${newValue}`);
        if (currentState === null) {
          // Another client may create the znode concurrently with a nonzero value, so reread it afterward.
          await ensureParent(zk, path, "persistent", { acl, signal });
          continue;
        }
        const data = new Uint8Array(8);
        new DataView(data.buffer).setBigInt64(0, newValue);
        const writePromise = writeOnce(zk, [{ set: path, data, version: currentState.version }], {
          receipts: path,
          acl,
          signal,
        });
        const result = await writePromise
          .catch(ignoreError(BadVersionError, false))
          .catch(ignoreError(NoNodeError, false));
        if (result !== false) return value;
      }
    } finally {
      lockNode.release().catch(() => {});
    }
  });
}
