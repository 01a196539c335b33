import { Code, RawClient, requests } from "../../test/harness/rawClient.ts";
import { superUser } from "./server.ts";

const statSizeBytes = 68;

/** The fields of a Stat, as sent by the server. */
export interface ZnodeStat {
  readonly czxid: bigint;
  readonly mzxid: bigint;
  readonly ctime: bigint;
  readonly mtime: bigint;
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  readonly ephemeralOwner: bigint;
  readonly dataLength: number;
  readonly numChildren: number;
  readonly pzxid: bigint;
}

/** A znode as read by the superuser. */
export interface ZnodeDump {
  readonly data: string;
  /** The raw data. Null data is distinct from empty data. */
  readonly bytes: Buffer | null;
  /** The serialized ACL vector. */
  readonly acl: Buffer;
  readonly stat: ZnodeStat;
  /** Child names, in the order in which the server returned them. */
  readonly children: readonly string[];
  readonly ephemeralOwner: bigint;
}

export interface TreeDump {
  /** The latest zxid that the server returned in a reply. */
  readonly zxid: bigint;
  readonly nodes: ReadonlyMap<string, ZnodeDump>;
}

/** Returns the data, Stat, ACL and children of every znode in the subtree at `root`, keyed by path. */
export async function dumpTree(port: number, root = "/", credentials = superUser): Promise<TreeDump> {
  const client = await RawClient.openSession(port, 600_000);
  try {
    await client.addAuth("digest", credentials);
    const nodes = await readNodesWithRetry(client, root);
    const { zxid } = await client.call(requests.closeSession());
    return { zxid, nodes };
  } finally {
    client.close();
  }
}

/**
 * Reads the tree, and retries if the server deletes a znode during the read (container cleanup, TTL or
 * session expiry).
 */
async function readNodesWithRetry(client: RawClient, root: string): Promise<Map<string, ZnodeDump>> {
  for (let attempt = 0; attempt < 5; attempt++) {
    const nodes = await readNodes(client, root);
    if (nodes !== null) return nodes;
  }
  throw new Error("the tree kept changing during the dump");
}

async function readNodes(client: RawClient, root: string): Promise<Map<string, ZnodeDump> | null> {
  const nodes = new Map<string, ZnodeDump>();
  let isConsistent = true;
  let pendingPaths = [root];
  while (pendingPaths.length > 0) {
    const paths = pendingPaths.splice(0, 500);
    for (const path of paths) {
      client.submit(requests.getData(path));
      client.submit(requests.getACL(path));
      client.submit(requests.getChildren(path));
    }
    for (const path of paths) {
      const [dataReply, aclReply, childrenReply] = [
        await client.next(),
        await client.next(),
        await client.next(),
      ];
      if (dataReply === null || aclReply === null || childrenReply === null)
        throw new Error("connection lost during the dump");
      const err = dataReply.err || aclReply.err || childrenReply.err;
      if (err === Code.noNode && path !== root) {
        isConsistent = false;
        continue;
      }
      if (err !== 0) throw new Error(`reading ${path} for the dump failed with error ${err}`);
      const node = parseZnode(dataReply.body, aclReply.body, parseChildNames(childrenReply.body));
      // Skip the config znode, which each server writes locally.
      if (path !== "/zookeeper/config") nodes.set(path, node);
      pendingPaths = pendingPaths.concat(
        node.children.map((name) => (path === "/" ? `/${name}` : `${path}/${name}`)),
      );
    }
  }
  return isConsistent ? nodes : null;
}

function parseZnode(data: Buffer, acl: Buffer, children: readonly string[]): ZnodeDump {
  const length = data.readInt32BE(0);
  const statOffset = 4 + Math.max(0, length);
  const stat = parseStat(data.subarray(statOffset));
  return {
    data: data.subarray(4, statOffset).toString(),
    bytes: length < 0 ? null : Buffer.from(data.subarray(4, statOffset)),
    acl: Buffer.from(acl.subarray(0, acl.length - statSizeBytes)),
    stat,
    children,
    ephemeralOwner: stat.ephemeralOwner,
  };
}

function parseStat(bytes: Buffer): ZnodeStat {
  return {
    czxid: bytes.readBigInt64BE(0),
    mzxid: bytes.readBigInt64BE(8),
    ctime: bytes.readBigInt64BE(16),
    mtime: bytes.readBigInt64BE(24),
    version: bytes.readInt32BE(32),
    cversion: bytes.readInt32BE(36),
    aversion: bytes.readInt32BE(40),
    ephemeralOwner: bytes.readBigInt64BE(44),
    dataLength: bytes.readInt32BE(52),
    numChildren: bytes.readInt32BE(56),
    pzxid: bytes.readBigInt64BE(60),
  };
}

function parseChildNames(body: Buffer): string[] {
  const names: string[] = [];
  let offset = 4;
  for (let i = 0; i < body.readInt32BE(0); i++) {
    const length = body.readInt32BE(offset);
    names.push(body.subarray(offset + 4, offset + 4 + length).toString());
    offset += 4 + length;
  }
  return names;
}
