import { CreateMode, Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import type { SeededRandom } from "../../random.ts";
import type { Request } from "../clients/codec.ts";
import { maxTtlMs } from "../oracles/expectedErrors.ts";

const { PERSISTENT, EPHEMERAL, EPHEMERAL_SEQUENTIAL, PERSISTENT_WITH_TTL } = CreateMode;
const invalidSuffixes = ["/", "//x", "/.", "/..", "/\u0000", "/\u0001", "/\u007f", "/\ufff0"];
const unusualAcls: readonly ACL[][] = [
  [],
  [...openAcl, { perms: Perms.ALL, id: { scheme: "unknown", id: "x" } }],
  [...openAcl, { perms: Perms.READ, id: { scheme: "ip", id: "invalid" } }],
  [...openAcl, { perms: Perms.READ, id: { scheme: "digest", id: "invalid" } }],
  [{ perms: Perms.ALL, id: { scheme: "world", id: "invalid" } }],
  [
    { ...openAcl[0], perms: Perms.READ | Perms.DELETE },
    { perms: Perms.ALL, id: { scheme: "auth", id: "" } },
  ],
];

/** Returns a write to `path`, or below it, with an argument that is just valid or just invalid. */
export function generateEdgeCaseWrite(random: SeededRandom, path: string, isInMulti: boolean): Request {
  const pick = <T>(values: readonly T[]): T => values[random.nextInt(values.length)];
  const create = { path, data: null, acl: openAcl, flags: PERSISTENT };
  const update = { path, data: null, acl: openAcl, version: -1 };
  const createType = pick([OpCode.create, OpCode.create2]);
  const updateType = pick([OpCode.delete, OpCode.setData, isInMulti ? OpCode.check : OpCode.setACL]);
  const invalidPath = path + pick(invalidSuffixes);
  const ttl = pick([-1n, 0n, 1n, 200n, maxTtlMs, maxTtlMs + 1n]);
  const requests = [
    { type: OpCode.createTTL, body: { ...create, flags: PERSISTENT_WITH_TTL, ttl } },
    { type: createType, body: { ...create, acl: pick(unusualAcls) } },
    { type: createType, body: { ...create, path: invalidPath } },
    // The sequence number makes a trailing slash valid.
    { type: createType, body: { ...create, path: `${path}/`, flags: EPHEMERAL_SEQUENTIAL } },
    { type: updateType, body: { ...update, path: invalidPath } },
    { type: updateType, body: { ...update, version: -2 } },
    { type: OpCode.delete, body: { ...update, path: pick(["/", "/zookeeper/quota", "/zookeeper/config"]) } },
  ];
  // In a multi, the mode determines the opcode.
  const singleRequests = [
    { type: OpCode.setACL, body: { ...update, acl: pick(unusualAcls) } },
    { type: createType, body: { ...create, flags: pick([-1, 7, PERSISTENT_WITH_TTL]) } },
    { type: OpCode.createTTL, body: { ...create, flags: pick([PERSISTENT, EPHEMERAL]), ttl: 200n } },
  ];
  return pick(isInMulti ? requests : [...requests, ...singleRequests]);
}
