import { OpCode } from "../../../protocol/opcodes.ts";

/**
 * Maps the operation names used in faults and events to opcodes. All variants of an operation share one name.
 */
const codesByName = {
  create: [OpCode.create, OpCode.create2, OpCode.createContainer, OpCode.createTTL],
  delete: [OpCode.delete, OpCode.deleteContainer],
  set: [OpCode.setData],
  get: [OpCode.getData],
  exists: [OpCode.exists],
  children: [OpCode.getChildren, OpCode.getChildren2, OpCode.getAllChildrenNumber],
  multi: [OpCode.multi, OpCode.multiRead],
  connect: [OpCode.createSession],
  ping: [OpCode.ping],
  close: [OpCode.closeSession],
  sync: [OpCode.sync],
  "get-acl": [OpCode.getACL],
  "set-acl": [OpCode.setACL],
  watch: [OpCode.addWatch, OpCode.setWatches, OpCode.setWatches2],
  unwatch: [OpCode.removeWatches, OpCode.checkWatches],
  auth: [OpCode.auth, OpCode.sasl],
  ephemerals: [OpCode.getEphemerals],
  reconfig: [OpCode.reconfig],
  "who-am-i": [OpCode.whoAmI],
} as const;

export type OpName = keyof typeof codesByName;

const isOpName = (text: string): text is OpName => Object.hasOwn(codesByName, text);
export const opNames = Object.keys(codesByName).filter(isOpName);
const nameByCode = new Map(
  opNames.flatMap((name) => codesByName[name].map((code): [number, OpName] => [code, name])),
);

/** Returns the operation name for an opcode, or null for an unknown opcode. */
export function opNameOf(code: number): OpName | null {
  return nameByCode.get(code) ?? null;
}

/** Parses a user-supplied operation name, such as `get` or `getData`. Returns null for an unknown name. */
export function readOpName(text: string): OpName | null {
  if (isOpName(text)) return text;
  // Also accept ZooKeeper's opcode names.
  const code = Object.entries(OpCode).find(([name]) => name === text)?.[1];
  return code === undefined ? null : opNameOf(code);
}
