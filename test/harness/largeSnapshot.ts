import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { writeSnapshot } from "../../src/core/storage/snapshotWriter.ts";
import type { SnapshotSource } from "../../src/core/storage/types.ts";
import { computeNodeDigest, DigestSum } from "../../src/core/tree/znode/nodeDigest.ts";
import { statBytes, StatOffset } from "../../src/core/tree/znode/statLayout.ts";
import { createGzipDeflater } from "../../src/server/disk/gzip.ts";
import { nodeFileSystem } from "../../src/server/disk/nodeFileSystem.ts";

const nodesPerParent = 1000;
const openAclId = -1n;

function* generatePaths(nodeCount: number): Generator<string, undefined> {
  yield* ["", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"];
  for (let index = 0; index < nodeCount; index++) {
    const parent = `/p${Math.floor(index / nodesPerParent)}`;
    yield index % nodesPerParent === 0 ? parent : `${parent}/n${index % nodesPerParent}`;
  }
}

/**
 * Writes a snapshot of `/p0`, `/p0/n1` and so on to a dataDir, without a server or a tree in memory. Resolves
 * with the path of the file.
 */
export async function writeLargeSnapshot(
  dataDir: string,
  nodeCount: number,
  valueBytes: number,
): Promise<string> {
  const paths = generatePaths(nodeCount);
  const value = Buffer.alloc(valueBytes, "d");
  const stat = Buffer.alloc(statBytes);
  const digest = new DigestSum();
  const zxid = BigInt(nodeCount);
  let createdCount = 0;
  const source: SnapshotSource = {
    zxid,
    writeSessions: (writer) => writer.writeInt(0),
    writeAcls: (writer) => writer.writeInt(0),
    writeNodes(writer, maxBytes) {
      const maxLength = writer.length + maxBytes;
      while (writer.length < maxLength) {
        const path = paths.next().value;
        if (path === undefined) return false;
        const data = path.startsWith("/p") ? value : new Uint8Array(0);
        if (data === value) createdCount++;
        for (const offset of [StatOffset.czxid, StatOffset.mzxid, StatOffset.pzxid])
          stat.writeUInt32BE(createdCount, offset + 4);
        digest.add(computeNodeDigest(path, data, stat, 0));
        writer.writeString(path);
        writer.writeBuffer(data);
        writer.writeLong(openAclId);
        writer.writeBytes(stat);
      }
      return true;
    },
    end: () => undefined,
    getFinalDigest: () => ({ zxid, digest: digest.toBigInt() }),
  };
  const dir = join(dataDir, "version-2");
  await mkdir(dir, { recursive: true });
  const options = { compression: "none", includeDigest: true, includeLastZxid: true } as const;
  const { name } = await writeSnapshot(
    nodeFileSystem,
    dir,
    source,
    options,
    async () => 0,
    createGzipDeflater,
  );
  return join(dir, name);
}
