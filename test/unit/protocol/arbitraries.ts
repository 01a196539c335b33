import fc from "fast-check";
import type { Codec, JuteType, RecordType, VectorType } from "../../../protocol/jute/schema.ts";
import * as schema from "../../../protocol/jute/schema.ts";
import * as client from "../../../protocol/records/client.ts";
import * as election from "../../../protocol/records/election.ts";
import * as multi from "../../../protocol/records/multiRecords.ts";
import * as quorum from "../../../protocol/records/quorum.ts";
import * as snapshot from "../../../protocol/records/snapshot.ts";
import * as txn from "../../../protocol/records/txn.ts";
import * as txnBody from "../../../protocol/records/txnCodec.ts";
import { toHex } from "./roundTrip.ts";

/** All schema-declared record types in protocol/. */
export const recordTypes: readonly RecordType<unknown>[] = [client, election, multi, quorum, snapshot, txn]
  .flatMap((module) => Object.values<unknown>(module))
  .filter(isRecordType);

function isRecordType(value: unknown): value is RecordType<unknown> {
  return typeof value === "object" && value !== null && "fields" in value && "decode" in value;
}

/** Positive and negative values at the 32-, 53- and 64-bit boundaries. */
export const longBoundaries = [
  0n,
  1n,
  -1n,
  2n ** 31n - 1n,
  2n ** 31n,
  2n ** 32n - 1n,
  2n ** 32n,
  2n ** 53n - 1n,
  2n ** 53n,
  2n ** 53n + 1n,
  2n ** 63n - 1n,
  -(2n ** 31n),
  -(2n ** 53n) - 1n,
  -(2n ** 63n),
];

export const longArbitrary: fc.Arbitrary<bigint> = fc.oneof(
  fc.constantFrom(...longBoundaries),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
);
export const intArbitrary = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });
export const bytesArbitrary = fc.uint8Array({ maxLength: 40 });

/**
 * Generates strings that survive a round trip through a JVM because they contain no UTF-16 surrogates. Some
 * are long enough to bypass the fast path for short strings.
 */
export const stringArbitrary: fc.Arbitrary<string> = fc.oneof(
  fc.constantFrom("", "/", "\0", "\ufffd", "ÿ", "߿ࠀ", "/zookeeper/config/long/enough/for/the/long/way"),
  fc
    .array(fc.oneof(fc.integer({ min: 0, max: 0xd7ff }), fc.integer({ min: 0xe000, max: 0xffff })), {
      maxLength: 40,
    })
    .map((codeUnits) => String.fromCharCode(...codeUnits)),
);

const primitiveArbitraries = new Map<JuteType<unknown>, fc.Arbitrary<unknown>>([
  [schema.boolean, fc.boolean()],
  [schema.int, intArbitrary],
  [schema.long, longArbitrary],
  [schema.buffer, fc.option(bytesArbitrary)],
  [schema.ustring, fc.option(stringArbitrary)],
] as [JuteType<unknown>, fc.Arbitrary<unknown>][]);

/** Builds a fast-check arbitrary from the schema of a Jute type. */
export function createArbitrary(type: JuteType<unknown>): fc.Arbitrary<unknown> {
  const primitive = primitiveArbitraries.get(type);
  if (primitive !== undefined) return primitive;
  if ("element" in type)
    return fc.option(fc.array(createArbitrary((type as VectorType<unknown>).element), { maxLength: 4 }));
  if (!isRecordType(type)) throw new Error(`no arbitrary for ${type.name}`);
  return fc.record(
    Object.fromEntries(type.fields.map(([field, fieldType]) => [field, createArbitrary(fieldType)])),
  );
}

/** A codec paired with an arbitrary that generates its values. */
export interface CodecCase {
  readonly codec: Codec<unknown>;
  readonly values: fc.Arbitrary<unknown>;
}

const createCodecCase = <T>(codec: Codec<T>, values: fc.Arbitrary<T>): CodecCase => ({
  codec: codec as Codec<unknown>,
  values,
});

const createTypedArbitrary = <T>(type: JuteType<T>): fc.Arbitrary<T> =>
  createArbitrary(type) as fc.Arbitrary<T>;

type RecordTypesByOpCode = readonly (readonly [types: readonly number[], record: JuteType<unknown>])[];

/** Generates a `{ type, record }` item for one of the given opcodes. */
function createItemArbitrary<T>(types: RecordTypesByOpCode): fc.Arbitrary<T> {
  const alternatives = types.map(([opCodes, type]) =>
    fc.record({ type: fc.constantFrom(...opCodes), record: createArbitrary(type) }),
  );
  return fc.oneof(...alternatives) as unknown as fc.Arbitrary<T>;
}

/** Generates a list of `{ type, record }` items, as in a multi. */
function createItemListArbitrary<T>(types: RecordTypesByOpCode): fc.Arbitrary<T[]> {
  return fc.array(createItemArbitrary<T>(types), { maxLength: 5 });
}

const addressArbitrary = fc.stringMatching(/^[a-z0-9.\-[\]:]{1,30}$/);
const { V1, V2 } = election.ElectionProtocol;

const initialMessageArbitrary: fc.Arbitrary<election.InitialMessage> = fc.oneof(
  fc.record({
    protocolVersion: fc.constantFrom(V1, V2),
    sid: longArbitrary,
    addresses: fc.array(addressArbitrary, { minLength: 1, maxLength: 3 }),
  }),
  fc.record({
    protocolVersion: fc.constant(null),
    sid: fc.bigInt({ min: 0n, max: 2n ** 63n - 1n }),
    addresses: fc.constant(null),
  }),
);

const voteFields = {
  state: intArbitrary,
  leader: longArbitrary,
  zxid: longArbitrary,
  electionEpoch: longArbitrary,
  peerEpoch: longArbitrary,
};
const notificationArbitrary: fc.Arbitrary<election.Notification> = fc.oneof(
  fc.record({ ...voteFields, version: fc.integer({ min: 2, max: 2 ** 31 - 1 }), config: stringArbitrary }),
  fc.record({
    ...voteFields,
    version: fc.constant(2),
    config: stringArbitrary,
    secretVersion: fc.nat(),
    history: fc.record({
      id: longArbitrary,
      baseZxid: longArbitrary,
      firstEpoch: fc.integer(),
      originTimeMs: longArbitrary,
      epochs: fc.array(fc.record({ id: longArbitrary, endZxid: longArbitrary })),
    }),
  }),
  fc.record({ ...voteFields, version: fc.constant(0), config: fc.constant("") }),
);

const learnerInfoArbitrary: fc.Arbitrary<quorum.LearnerInfo> = fc.oneof(
  fc.record({ sid: longArbitrary, protocolVersion: intArbitrary, configVersion: fc.option(longArbitrary) }),
  fc.record({ sid: longArbitrary, protocolVersion: fc.constant(null), configVersion: fc.constant(null) }),
);

/** The transaction types allowed inside a multi. `txnOpArbitrary` adds the remaining types. */
const multiTxnOps: RecordTypesByOpCode = [
  [[1, 15], txn.CreateTxn],
  [[19], txn.CreateContainerTxn],
  [[21], txn.CreateTTLTxn],
  [[2, 20], txn.DeleteTxn],
  [[5], txn.SetDataTxn],
  [[13], txn.CheckVersionTxn],
  [[-1], txn.ErrorTxn],
];
const txnOpArbitrary: fc.Arbitrary<txnBody.TxnOp> = fc.oneof(
  createItemArbitrary<txnBody.TxnOp>([
    ...multiTxnOps,
    [[16], txn.SetDataTxn],
    [[7], txn.SetACLTxn],
    [[-10], txn.CreateSessionTxn],
    [[-11], txn.CloseSessionTxn],
  ]),
  fc.constant({ type: -11, record: null } as const),
  createItemListArbitrary<txnBody.TxnOp>(multiTxnOps).map((record) => ({ type: 14, record }) as const),
);

/**
 * Returns true for a closeSession with two empty paths and no digest. Its encoding is identical to that of a
 * closeSession with a digest and no paths. Real sessions never have empty paths.
 */
function isAmbiguousWithDigest({ op, digest }: txnBody.LoggedTxn): boolean {
  if (op.type !== -11 || digest !== null) return false;
  const paths = op.record?.paths2Delete;
  return paths?.length === 2 && paths.every((path) => path === null || path === "");
}

export const loggedTxnArbitrary: fc.Arbitrary<txnBody.LoggedTxn> = fc
  .record({
    header: createTypedArbitrary(txn.TxnHeader),
    op: txnOpArbitrary,
    digest: fc.option(createTypedArbitrary(txn.TxnDigest)),
  })
  // The header type must match the operation. Use the standard digest version: in a closeSession without
  // paths, any other version would be mistaken for a path list.
  .map(({ header, op, digest }) => ({
    header: { ...header, type: op.type },
    op,
    digest: digest === null ? null : { ...digest, version: txn.txnDigestVersion },
  }))
  .filter((loggedTxn) => !isAmbiguousWithDigest(loggedTxn));

const snapshotNodeArbitrary = createTypedArbitrary(snapshot.SnapshotNode).filter(
  (node) => node.path !== snapshot.nodesEndPath,
);

/** All handwritten codecs in protocol/. */
export const handwrittenCodecs: readonly CodecCase[] = [
  createCodecCase(
    multi.MultiRequest,
    createItemListArbitrary<multi.MultiRequestOp>([
      [[1, 15, 19], client.CreateRequest],
      [[21], client.CreateTTLRequest],
      [[2], client.DeleteRequest],
      [[5], client.SetDataRequest],
      [[13], client.CheckVersionRequest],
      [[4], client.GetDataRequest],
      [[8], client.GetChildrenRequest],
    ]),
  ),
  createCodecCase(
    multi.MultiResponse,
    createItemListArbitrary<multi.MultiResult>([
      [[1], client.CreateResponse],
      [[15], client.Create2Response],
      [[2, 13], client.Empty],
      [[5], client.SetDataResponse],
      [[4], client.GetDataResponse],
      [[8], client.GetChildrenResponse],
      [[-1], client.ErrorResponse],
    ]),
  ),
  createCodecCase(
    snapshot.SnapshotBody,
    fc.record({
      sessions: fc.array(createTypedArbitrary(snapshot.SnapshotSession), { maxLength: 4 }),
      acls: fc.array(createTypedArbitrary(snapshot.AclEntry), { maxLength: 4 }),
      nodes: fc.array(snapshotNodeArbitrary, { maxLength: 4 }),
    }),
  ),
  createCodecCase(quorum.LearnerInfo, learnerInfoArbitrary),
  createCodecCase(
    quorum.InformAndActivate,
    fc.record({ designatedLeader: longArbitrary, txn: bytesArbitrary }),
  ),
  createCodecCase(quorum.TouchTable, fc.array(createTypedArbitrary(quorum.Touch), { maxLength: 5 })),
  createCodecCase(
    quorum.LearnerRequest,
    fc.record({ sessionId: longArbitrary, cxid: intArbitrary, type: intArbitrary, body: bytesArbitrary }),
  ),
  createCodecCase(txnBody.LoggedTxn, loggedTxnArbitrary),
  createCodecCase(election.InitialMessage, initialMessageArbitrary),
  createCodecCase(election.Notification, notificationArbitrary),
];

/** All schema-declared and handwritten codecs, each paired with its arbitrary. */
export const allCodecs: readonly CodecCase[] = [
  ...recordTypes.map((record) => ({ codec: record, values: createArbitrary(record) })),
  ...handwrittenCodecs,
];

/**
 * Formats a value as a canonical string for comparison. Bytes are hex with a # prefix, and 64-bit values have
 * an n suffix.
 */
export function toCanonicalString(value: unknown): string {
  if (value instanceof Uint8Array) return `#${toHex(value)}`;
  if (typeof value === "bigint") return `${value}n`;
  if (Array.isArray(value)) return `[${value.map(toCanonicalString).join()}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).map(
    ([field, fieldValue]) => `${field}:${toCanonicalString(fieldValue)}`,
  );
  return `{${fields.sort().join()}}`;
}
