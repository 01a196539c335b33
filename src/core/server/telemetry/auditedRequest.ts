import { CreateMode } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { AclList, type ACL } from "../../../../protocol/records/client.ts";
import { OpCodeTable } from "../../opCodeTable.ts";
import { readMultiOps } from "../../writes/multi.ts";

/** The parts of a write's body that the audit log needs. */
export interface AuditedBody {
  readonly type: number;
  /** Name of the operation in the audit log. */
  readonly operation: string;
  path: string | null;
  /**
   * Name of the create mode. Null for other request types, and undefined if the flags are not a valid mode.
   */
  mode: string | null | undefined;
  /** Undefined if the request has no ACL. */
  acl: readonly ACL[] | null | undefined;
  /** Create modes by path, for a multi. */
  readonly modes: Map<string, string>;
  /** Whether the entire body was decoded. */
  isWhole: boolean;
}

/** Create mode names: ZooKeeper's enum constants in lowercase. */
const modeNames: Readonly<Record<number, string>> = {
  [CreateMode.PERSISTENT]: "persistent",
  [CreateMode.EPHEMERAL]: "ephemeral",
  [CreateMode.PERSISTENT_SEQUENTIAL]: "persistent_sequential",
  [CreateMode.EPHEMERAL_SEQUENTIAL]: "ephemeral_sequential",
  [CreateMode.CONTAINER]: "container",
  [CreateMode.PERSISTENT_WITH_TTL]: "persistent_with_ttl",
  [CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL]: "persistent_sequential_with_ttl",
};

/** Names of operations in the audit log, or null for those that are not audited. */
export const auditedOperations = new OpCodeTable<string | null>(({ audited }) => audited, null);

/**
 * Decodes the audited fields of a write, or returns null if the request type is not audited. `reader` must be
 * positioned at the start of the body and is not advanced. As in ZooKeeper, a truncated body yields the
 * fields decoded so far.
 */
export function readAuditedBody(type: number, reader: JuteReader): AuditedBody | null {
  const operation = auditedOperations.get(type);
  if (operation === null) return null;
  const body: AuditedBody = {
    type,
    operation,
    path: null,
    mode: null,
    acl: undefined,
    modes: new Map(),
    isWhole: false,
  };
  const start = reader.position;
  try {
    readInto(body, reader);
    body.isWhole = true;
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
  } finally {
    reader.position = start;
  }
  return body;
}

function readInto(body: AuditedBody, reader: JuteReader): void {
  switch (body.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      body.mode = modeNames[0];
      body.path = reader.readString();
      reader.skipBuffer();
      AclList.read(reader);
      body.mode = modeNames[reader.readInt()];
      return;
    case OpCode.delete:
      body.path = reader.readString();
      reader.readInt();
      return;
    case OpCode.setData:
      body.path = reader.readString();
      reader.skipBuffer();
      reader.readInt();
      return;
    case OpCode.setACL:
      body.acl = null;
      body.path = reader.readString();
      body.acl = AclList.read(reader);
      reader.readInt();
      return;
    case OpCode.multi:
      readModes(body.modes, reader);
      return;
    default:
  }
}

/**
 * In a multi, ZooKeeper omits the type for TTL nodes and for sequential nodes, whose final path differs from
 * the requested path.
 */
function readModes(modes: Map<string, string>, reader: JuteReader): void {
  for (const { type, record } of readMultiOps(reader) ?? [])
    if (type === OpCode.create || type === OpCode.create2 || type === OpCode.createContainer)
      modes.set(record.path ?? "", modeNames[record.flags]);
}
