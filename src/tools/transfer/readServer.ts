import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL, Stat } from "../../../protocol/records/client.ts";
import type { AskedType, RecordOf, ReplyOf } from "../../client/call.ts";
import { sessionOf, type ZooKeeper } from "../../client/zooKeeper.ts";
import { NoNodeError, UnimplementedError } from "../../client/zooKeeperErrors.ts";
import { isOwn, isQuota } from "../../core/changes/ownPaths.ts";
import { createdOf, isHiddenAcl, parentPath } from "../../core/changes/znodeWalk.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { explainRefusal, superLogin } from "./explainRefusal.ts";
import { countText, sayProgress } from "./progressLine.ts";
import { newTree } from "./storedState.ts";

/** Znodes that are asked for at the same time. */
const lanesMax = 1000;

/** Sends a request as it is: the methods of the client make no difference between no data and empty data. */
export async function ask<Type extends AskedType>(
  zk: ZooKeeper,
  type: Type,
  path: string,
  record: RecordOf<Type>,
): Promise<ReplyOf<Type>> {
  return (await sessionOf(zk).ask(type, path, record).answer).body;
}

/** Tells whether ACLs do not count for a session. False if the server is too old to tell. */
export async function isSuperUser(zk: ZooKeeper): Promise<boolean> {
  return (await readSchemes(zk)).includes("super");
}

/** Returns the schemes of a session's identities. Empty if the server is too old to report them. */
export async function readSchemes(zk: ZooKeeper): Promise<string[]> {
  try {
    return (await zk.whoAmI()).map(({ scheme }) => scheme);
  } catch (error) {
    if (error instanceof UnimplementedError) return [];
    throw error;
  }
}

/** Returns the names of the children that are wanted of a znode. Null: all of them. */
export type WantedChildren = (path: string) => readonly string[] | null;

/** Wants some znodes with all that is below them, and those above them. */
export function wantBelow(roots: readonly string[]): WantedChildren {
  return (path) => {
    if (roots.some((root) => root === "/" || path === root || path.startsWith(`${root}/`))) return null;
    const prefix = path === "/" ? "/" : `${path}/`;
    const below = roots.filter((root) => root.startsWith(prefix));
    return [...new Set(below.map((root) => root.slice(prefix.length).split("/")[0]))];
  };
}

/**
 * Reads znodes over the client port, one after the other: clients may change them meanwhile. Containers and
 * TTLs look like plain znodes there. Rejects with a `ZabraError` if the server does not show everything.
 *
 * @param roots Where the reading begins. Znodes above them are in the tree, but empty.
 */
export async function readServer(
  zk: ZooKeeper,
  wanted: WantedChildren,
  signal?: AbortSignal,
  roots: readonly string[] = ["/"],
): Promise<Tree> {
  const tree = newTree(false);
  const waiting = [...roots];
  let [count, busy] = [0, 0];
  /** A znode whose ACL has an x in place of a password's hash. */
  let hidden: string | null = null;
  const goOn = (resolve: () => void, reject: (reason: unknown) => void): void => {
    if (signal?.aborted === true) return reject(signal.reason);
    // Requests that leave together cost less than those that leave one by one.
    if (busy > lanesMax / 2) return;
    while (busy < lanesMax) {
      const path = waiting.pop();
      if (path === undefined) break;
      busy++;
      readZnode(zk, tree, path, wanted(path)).then(({ children, isHidden }) => {
        busy--;
        if (isHidden) hidden ??= path;
        // The tree counts what is below a quota. With quotas as the last ones, it does so once.
        for (const child of children)
          if (isQuota(child)) waiting.unshift(child);
          else if (!isOwn(child)) waiting.push(child);
        if (++count % 1000 === 0) sayProgress(`${countText(count)} znodes read from the server`);
        goOn(resolve, reject);
      }, reject);
    }
    if (busy === 0) resolve();
  };
  try {
    await new Promise<void>(goOn);
    // Everybody who may not change an ACL sees it so. Written back, it would lock its owners out. To a super
    // user it is what somebody has written.
    if (hidden === null || (await isSuperUser(zk))) return tree;
  } catch (error) {
    throw explainRefusal(error);
  }
  throw new ZabraError(`${String(hidden)}: the server hides a part of the ACL`, superLogin, {
    code: "FAILED",
  });
}

/**
 * Reads a znode into the tree, unless it is gone. Resolves with the paths of its wanted children, and with
 * true if the server hides a part of its ACL.
 */
async function readZnode(
  zk: ZooKeeper,
  tree: Tree,
  path: string,
  wanted: readonly string[] | null,
): Promise<{ readonly children: readonly string[]; readonly isHidden: boolean }> {
  try {
    const [{ data, stat }, { acl }] = await Promise.all([
      ask(zk, OpCode.getData, path, { path, watch: false }),
      ask(zk, OpCode.getACL, path, { path }),
    ]);
    addZnode(tree, path, data, acl ?? [], stat);
    const isHidden = isHiddenAcl(acl ?? []);
    if (stat.numChildren === 0) return { children: [], isHidden };
    const listed = await childrenToRead(zk, path, stat, wanted);
    // Clients may have created some of them since the first answer. The next number is above theirs.
    takeCounter(tree, path, listed.stat);
    const prefix = path === "/" ? "/" : `${path}/`;
    return { children: listed.names.map((name) => prefix + name), isHidden };
  } catch (error) {
    if (!(error instanceof NoNodeError)) throw error;
    return { children: [], isHidden: false };
  }
}

/** A list of children is not asked for if it is longer than this, and ten times as long as what is wanted. */
const listMax = 1000;

async function childrenToRead(
  zk: ZooKeeper,
  path: string,
  stat: Stat,
  wanted: readonly string[] | null,
): Promise<{ readonly names: readonly string[]; readonly stat: Stat }> {
  const count = stat.numChildren;
  if (wanted !== null && count > listMax && count > 10 * wanted.length) return { names: wanted, stat };
  const answer = await ask(zk, OpCode.getChildren2, path, { path, watch: false });
  const names = (answer.children ?? []).map((name) => name ?? "");
  const known = new Set(names);
  return { names: wanted === null ? names : wanted.filter((name) => known.has(name)), stat: answer.stat };
}

function addZnode(tree: Tree, path: string, data: Uint8Array | null, acl: ACL[], stat: Stat): void {
  const { version, aversion, ephemeralOwner, mzxid, mtime } = stat;
  const inTree = path === "/" ? "" : path;
  if (tree.find(inTree) === noNode) {
    makeWay(tree, parentPath(path));
    tree.create(inTree, data, acl, ephemeralOwner, 0, mzxid, mtime);
  }
  tree.setData(inTree, data, version, mzxid, mtime);
  tree.setAcl(inTree, acl, aversion);
  takeCounter(tree, path, stat);
}

function takeCounter(tree: Tree, path: string, stat: Stat): void {
  tree.raiseCVersion(path === "/" ? "" : path, createdOf(stat), stat.mzxid);
}

/** Creates a znode and those above it, unless they are there. */
export function makeWay(tree: Tree, path: string): void {
  if (path === "/" || tree.find(path) !== noNode) return;
  makeWay(tree, parentPath(path));
  tree.create(path, null, null, 0n, 0, 0n, 0n);
}
