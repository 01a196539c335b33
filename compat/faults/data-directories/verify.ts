import type { ZnodeDump } from "./dumpTree.ts";
import type { ExpectedZnode, Writer } from "./writer.ts";

/**
 * Verifies a tree against a writer's acknowledged writes: no acknowledged write may be lost or rolled back,
 * and the tree may not contain anything that was never requested. Requests that were in flight during the
 * crash may or may not have been applied, so the writer's expected state for those paths is updated from the
 * tree.
 */
export function verifyWriter(writer: Writer, tree: ReadonlyMap<string, ZnodeDump>, zxid: bigint): void {
  if (zxid < writer.lastZxid)
    throw new Error(`the tree is at zxid ${zxid}, but ${writer.lastZxid} was acknowledged`);
  for (const [path, expected] of writer.expectedZnodes) {
    if (!writer.uncertainPaths.has(path)) verifyNode(writer, path, expected, tree.get(path));
  }
  for (const [path, actual] of tree) {
    if (
      !path.startsWith(`/${writer.name}/`) ||
      path === writer.counterPath ||
      writer.expectedZnodes.has(path)
    )
      continue;
    if (!writer.uncertainPaths.has(path))
      throw new Error(`${path} exists with data ${actual.data}, but was deleted or never created`);
  }
  reconcileUncertainWrites(writer, tree);
  const counter = Number(tree.get(writer.counterPath)?.data);
  if (!(counter >= writer.counter && counter <= writer.sentCounter)) {
    throw new Error(`${writer.counterPath} is ${counter}, but ${writer.counter} was acknowledged`);
  }
  writer.counter = counter;
}

function verifyNode(
  writer: Writer,
  path: string,
  expected: ExpectedZnode,
  actual: ZnodeDump | undefined,
): void {
  if (actual === undefined)
    throw new Error(`${path} was acknowledged with data ${expected.data}, but is missing`);
  if (actual.data !== expected.data)
    throw new Error(`${path} was acknowledged with data ${expected.data}, but has data ${actual.data}`);
  if (!actual.acl.equals(expected.acl))
    throw new Error(`${path} has lost its ACL: ${actual.acl.toString("latin1")}`);
  const expectedOwner = expected.isEphemeral ? writer.sessionId : 0n;
  if (actual.ephemeralOwner !== expectedOwner) {
    throw new Error(
      `${path} belongs to session 0x${actual.ephemeralOwner.toString(16)}, expected 0x${expectedOwner.toString(16)}`,
    );
  }
}

function reconcileUncertainWrites(writer: Writer, tree: ReadonlyMap<string, ZnodeDump>): void {
  for (const path of writer.uncertainPaths) {
    const actual = tree.get(path);
    if (path === writer.counterPath) continue;
    if (actual === undefined) writer.expectedZnodes.delete(path);
    else {
      const previous = writer.expectedZnodes.get(path);
      const acl = previous !== undefined && previous.acl.equals(actual.acl) ? previous.acl : actual.acl;
      writer.expectedZnodes.set(path, { data: actual.data, acl, isEphemeral: actual.ephemeralOwner !== 0n });
    }
  }
  writer.uncertainPaths.clear();
}
