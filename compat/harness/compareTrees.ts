import { dumpTree, type ZnodeDump } from "./dumpTree.ts";

/** Which of the two servers a value comes from. */
export type Side = 0 | 1;

export interface EndStateOptions {
  /** Names of the two servers in messages. Defaults to `first` and `second`. */
  readonly names?: readonly [string, string];
  /**
   * Compares children as sets, because after a restart their order depends on how the tree was loaded.
   * Defaults to false.
   */
  readonly childrenAsSets?: boolean;
  /** Selects paths to exclude, along with their descendants. */
  readonly exclude?: (path: string) => boolean;
  /**
   * Normalizes a zxid. By default, a zxid is replaced by its rank among the zxids of the znodes that exist on
   * both servers.
   */
  readonly zxid?: (side: Side, zxid: bigint) => string;
  /**
   * Normalizes an ephemeral owner's session ID. By default, the ID is replaced by the first path, in sort
   * order, that the session owns.
   */
  readonly session?: (side: Side, sessionId: bigint) => string;
  /** Compares timestamps exactly, for servers that share the same history. Defaults to false. */
  readonly exactTimes?: boolean;
  /** Normalizes znode data before comparison. By default, the data is compared unchanged. */
  readonly data?: (side: Side, path: string, data: Buffer | null) => Buffer | null;
}

/**
 * Options for two servers that applied the same transactions. Only the order of children is normalized, since
 * it depends on how the tree was loaded.
 */
export const sharedHistoryOptions: EndStateOptions = {
  childrenAsSets: true,
  exactTimes: true,
  zxid: (_, zxid) => `0x${zxid.toString(16)}`,
  session: (_, id) => `0x${BigInt.asUintN(64, id).toString(16)}`,
};

type ZnodeMap = ReadonlyMap<string, ZnodeDump>;

/**
 * Compares every client-visible field of two servers' subtrees at `root`. Returns one line per differing
 * field. Both servers must accept the `superUser` credentials and have the same `extendedTypesEnabled`
 * setting. Only values that inevitably differ are normalized: zxids, session IDs and timestamps. A timestamp
 * is reduced to whether it is zero and how mtime relates to ctime.
 */
export async function compareEndState(
  ports: readonly [number, number],
  root = "/",
  options: EndStateOptions = {},
): Promise<string[]> {
  const [left, right] = await Promise.all(ports.map((port) => dumpTree(port, root)));
  return compareNodes([left.nodes, right.nodes], options);
}

/** Like `compareEndState`, but for trees that have already been read. */
export function compareNodes(trees: readonly [ZnodeMap, ZnodeMap], options: EndStateOptions = {}): string[] {
  const [leftName, rightName] = options.names ?? ["first", "second"];
  const filteredTrees: [ZnodeMap, ZnodeMap] = [
    filterNodes(trees[0], options),
    filterNodes(trees[1], options),
  ];
  const differences: string[] = [];
  for (const path of [...new Set(filteredTrees.flatMap((nodes) => [...nodes.keys()]))].sort()) {
    if (!filteredTrees[0].has(path)) differences.push(`${path}: exists only on ${rightName}`);
    else if (!filteredTrees[1].has(path)) differences.push(`${path}: exists only on ${leftName}`);
  }
  const fieldsByPath = ([0, 1] as const).map((side) => formatFields(side, filteredTrees, options));
  for (const [path, fields] of fieldsByPath[0]) {
    for (const [field, text] of Object.entries(fields)) {
      const otherText = fieldsByPath[1].get(path)?.[field];
      if (text !== otherText)
        differences.push(`${path}: ${field} is ${text} at ${leftName}, ${otherText} at ${rightName}`);
    }
  }
  return differences;
}

function filterNodes(nodes: ZnodeMap, { exclude }: EndStateOptions): ZnodeMap {
  if (exclude === undefined) return nodes;
  const filteredNodes = new Map<string, ZnodeDump>();
  for (const [path, node] of nodes) {
    const parentPath = path.slice(0, path.lastIndexOf("/")) || "/";
    if (!exclude(path) && (path === "/" || !nodes.has(parentPath) || filteredNodes.has(parentPath)))
      filteredNodes.set(path, node);
  }
  return filteredNodes;
}

/** Formats each field as a normalized string for comparison. Skips nodes that only one server has. */
function formatFields(
  side: Side,
  trees: readonly [ZnodeMap, ZnodeMap],
  options: EndStateOptions,
): Map<string, Record<string, string>> {
  const commonNodes = [...trees[side]].filter(([path]) => trees[1 - side]?.has(path));
  const formatZxid = options.zxid ?? createZxidFormatter(commonNodes.map(([, node]) => node));
  const formatSession = options.session ?? createSessionFormatter(commonNodes);
  const exactTimes = options.exactTimes === true;
  const fieldsByPath = new Map<string, Record<string, string>>();
  for (const [path, { stat, bytes, acl, children }] of commonNodes) {
    const data = options.data === undefined ? bytes : options.data(side, path, bytes);
    const childNames = options.childrenAsSets === true ? children.toSorted() : children;
    fieldsByPath.set(path, {
      czxid: formatZxid(side, stat.czxid),
      mzxid: formatZxid(side, stat.mzxid),
      pzxid: formatZxid(side, stat.pzxid),
      ctime: exactTimes ? String(stat.ctime) : stat.ctime === 0n ? "0" : "set",
      mtime: exactTimes ? String(stat.mtime) : describeMtime(stat),
      version: String(stat.version),
      cversion: String(stat.cversion),
      aversion: String(stat.aversion),
      ephemeralOwner: stat.ephemeralOwner === 0n ? "0" : formatSession(side, stat.ephemeralOwner),
      // If the data was normalized, adjust its length to match.
      dataLength: String(stat.dataLength - (bytes?.length ?? 0) + (data?.length ?? 0)),
      numChildren: String(stat.numChildren),
      data: data === null ? "null" : JSON.stringify(data.toString("latin1")),
      acl: acl.toString("hex"),
      children: JSON.stringify(childNames),
    });
  }
  return fieldsByPath;
}

/**
 * Normalizes mtime relative to ctime. Equality with ctime is checked only for nodes that were never updated,
 * because an update may share the create's millisecond on one server but not on the other.
 */
function describeMtime({ ctime, mtime, version }: ZnodeDump["stat"]): string {
  if (mtime === 0n) return "0";
  if (mtime < ctime) return "before ctime";
  return version === 0 && mtime !== ctime ? "after ctime" : "set";
}

function createZxidFormatter(nodes: readonly ZnodeDump[]): (side: Side, zxid: bigint) => string {
  const zxids = new Set(nodes.flatMap(({ stat }) => [stat.czxid, stat.mzxid, stat.pzxid]));
  const sortedZxids = [...zxids].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  const rankByZxid = new Map(sortedZxids.map((zxid, rank) => [zxid, zxid === 0n ? "0" : `#${rank}`]));
  return (_, zxid) => rankByZxid.get(zxid) ?? `unknown ${zxid}`;
}

function createSessionFormatter(
  nodes: readonly (readonly [string, ZnodeDump])[],
): (side: Side, id: bigint) => string {
  const pathBySession = new Map<bigint, string>();
  for (const [path, { ephemeralOwner }] of nodes) {
    const smallestPath = pathBySession.get(ephemeralOwner);
    if (smallestPath === undefined || path < smallestPath) pathBySession.set(ephemeralOwner, path);
  }
  return (_, id) => `the session of ${pathBySession.get(id)}`;
}
