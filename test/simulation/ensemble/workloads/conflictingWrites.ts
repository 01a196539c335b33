import { CreateMode, Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { PrepOptions } from "../../../../src/core/requests/writes/prepContext.ts";
import { getLimitsPath, getStatsPath, quotaRoot } from "../../../../src/core/tree/quota/statsTrack.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import type { SeededRandom } from "../../random.ts";
import type { Request } from "../clients/codec.ts";
import type { ReferenceTree } from "../oracles/referenceTree.ts";
import { generateEdgeCaseWrite } from "./edgeCaseWrites.ts";
import { encodeNumber } from "./workload.ts";

const rootPath = "/conflicts";
const paths = ["a", "a", "a/x", "a/y", "b"].map((name) => `${rootPath}/${name}`);
const { PERSISTENT, EPHEMERAL, EPHEMERAL_SEQUENTIAL, CONTAINER } = CreateMode;

/**
 * Returns writes to a few znodes that all clients share. When they are pipelined, most results depend on
 * proposals that are not committed yet. The oracles check each result.
 */
export function generateConflictingWrites(
  random: SeededRandom,
  tree: ReferenceTree,
  count: number,
  { enforceQuota }: PrepOptions,
): Request[] {
  const pick = <T>(values: readonly T[]): T => values[random.nextInt(values.length)];
  const generateData = (): Uint8Array => encodeNumber(random.nextInt(100), random.nextInt(12));
  // Guess the version that pending writes lead to.
  const guess = (version = 0): number => (random.chance(0.5) ? -1 : version + random.nextInt(2));
  const generateAcl = (): typeof openAcl => {
    if (random.chance(0.7)) return openAcl;
    const perms = Perms.ALL & ~pick([Perms.READ, Perms.WRITE, Perms.CREATE, Perms.DELETE, Perms.ADMIN]);
    const id = { scheme: "ip", id: `10.1.0.${97 + random.nextInt(4)}` };
    return [
      { ...openAcl[0], perms },
      { perms: pick([Perms.ALL, Perms.READ]), id },
    ];
  };
  const generateOp = (isInMulti: boolean): Request => {
    const path = pick(paths);
    if (random.chance(0.15)) return generateEdgeCaseWrite(random, path, isInMulti);
    const znode = tree.get(path);
    const roll = random.next();
    if (roll < 0.35) {
      const flags = pick([PERSISTENT, PERSISTENT, PERSISTENT, EPHEMERAL, EPHEMERAL, CONTAINER]);
      const type = pick([OpCode.create, OpCode.create2]);
      const body = { path, data: generateData(), acl: generateAcl(), flags };
      if (random.chance(0.1))
        return {
          type,
          body: { ...body, path: `${rootPath}/s-`, flags: EPHEMERAL_SEQUENTIAL },
        };
      return { type: flags === CONTAINER ? OpCode.createContainer : type, body };
    }
    const version = guess(znode?.version);
    if (roll < 0.65) return { type: OpCode.delete, body: { path, version } };
    if (roll < 0.85) return { type: OpCode.setData, body: { path, data: generateData(), version } };
    if (isInMulti) return { type: OpCode.check, body: { path, version } };
    return { type: OpCode.setACL, body: { path, acl: generateAcl(), version: guess(znode?.aversion) } };
  };
  const requests = Array.from({ length: count }, () =>
    random.chance(0.7)
      ? generateOp(false)
      : toMulti(Array.from({ length: 2 + random.nextInt(3) }, () => generateOp(true))),
  );
  if (tree.get(rootPath) === null) requests.unshift(createPersistent(rootPath, null));
  const hasQuota = tree.get(getLimitsPath(rootPath)) !== null;
  if (random.chance(enforceQuota && !hasQuota ? 0.6 : 0.15)) requests.unshift(changeQuota(random, tree));
  return requests;
}

/** Sets, changes or removes a quota that is small enough for these znodes to exceed. */
function changeQuota(random: SeededRandom, tree: ReferenceTree): Request {
  const quotaPaths = [`${quotaRoot}${rootPath}`, getLimitsPath(rootPath), getStatsPath(rootPath)];
  const pickLimit = (max: number, rate: number): number => (random.chance(rate) ? random.nextInt(max) : -1);
  // A soft limit never rejects a write.
  const softLimits = `count=${pickLimit(4, 0.4)},bytes=${pickLimit(10, 0.4)}`;
  const hardLimits = `byteHardLimit=${pickLimit(30, 0.7)};countHardLimit=${pickLimit(7, 0.7)}`;
  const data = Buffer.from(`${softLimits}=;${hardLimits}`);
  if (tree.get(quotaPaths[0]) === null)
    return toMulti(quotaPaths.map((path) => createPersistent(path, data)));
  if (random.chance(0.5)) return { type: OpCode.setData, body: { path: quotaPaths[1], data, version: -1 } };
  return toMulti(quotaPaths.reverse().map((path) => ({ type: OpCode.delete, body: { path, version: -1 } })));
}

function createPersistent(path: string, data: Uint8Array | null): Request {
  return { type: OpCode.create, body: { path, data, acl: openAcl, flags: PERSISTENT } };
}

export function toMulti(ops: readonly Request[]): Request {
  return { type: OpCode.multi, body: ops.map(({ type, body }) => ({ type, record: body })) } as Request;
}
