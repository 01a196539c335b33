import { createHash } from "node:crypto";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { snappyCompress, snappyHeader } from "../../../../src/core/storage/snappy.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { runServer, type Server } from "../../../../src/server/server.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { MemoryStorage } from "../../../../src/core/storage/memoryStorage.ts";
import { ZabraError } from "../../../../src/core/zabraError.ts";
import { restoreLive } from "../../../../src/server/disk/liveRestore.ts";
import { badBackups, goodBackups } from "../../../support/badBackups.ts";
import { logTo } from "../../../support/logTo.ts";
import { createBody, int, RawClient, text } from "../../../support/rawClient.ts";

const ephemeral = 1;

/** Starts a server with its data in `folder`. */
async function startOn(folder: string, keys: Record<string, string> = {}): Promise<Server> {
  const overrides = { port: "0", host: "127.0.0.1", dataDir: folder };
  const { config } = loadConfig({ overrides, keys: { "admin.enableServer": "false", ...keys } });
  return runServer(config, { log: logTo([]) });
}

async function clientOf(server: Server): Promise<RawClient> {
  const client = await RawClient.open(server.address.port);
  await client.connect();
  return client;
}

async function create(client: RawClient, path: string, data = "", flags = 0): Promise<void> {
  const { err } = await client.ask(1, OpCode.create, createBody(path, Buffer.from(data), flags));
  expect(err, path).to.equal(0);
}

async function exists(client: RawClient, path: string): Promise<boolean> {
  const { err } = await client.ask(1, OpCode.exists, text(path), Buffer.from([0]));
  return err === ErrorCode.OK;
}

async function* streamOf(bytes: Uint8Array, pieceBytes = 100): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes);
}

async function snapshotOf(server: Server): Promise<{ zxid: bigint; content: Buffer<ArrayBuffer> }> {
  const { zxid, bytes, pieces } = await server.liveData.snapshot();
  const parts: Uint8Array[] = [];
  for await (const piece of pieces) parts.push(piece);
  const content = Buffer.concat(parts);
  expect(content.length).to.equal(bytes);
  return { zxid, content };
}

async function refusalOf(work: Promise<unknown>): Promise<Pick<ZabraError, "code" | "message">> {
  const error: unknown = await work.then(
    () => null,
    (thrown: unknown) => thrown,
  );
  if (!(error instanceof ZabraError)) throw new Error(`not refused: ${String(error)}`);
  return { code: error.code, message: error.message };
}

describe("snapshot and restore of a running server", () => {
  let folder = "";
  let server: Server;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "zabra-live-"));
    server = await startOn(join(folder, "a"));
  });

  afterEach(async () => {
    await server.stop();
    await rm(folder, { recursive: true, force: true });
  });

  it("restores the old state under a higher zxid and keeps it across a restart", async () => {
    const before = await clientOf(server);
    await create(before, "/kept", "old");
    await create(before, "/owned", "", ephemeral);
    const { zxid, content } = await snapshotOf(server);
    await create(before, "/later");
    const changed = await before.ask(1, OpCode.setData, text("/kept"), int(3), Buffer.from("new"), int(-1));

    const restored = await server.liveData.restore(streamOf(content), content.length);
    expect(restored.zxid > changed.zxid && changed.zxid > zxid).to.equal(true);
    // The client sees its session expire, so it discards all cached state.
    expect(await before.next()).to.equal(null);
    const back = await RawClient.open(server.address.port);
    await back.connect(30_000, before.sessionId, before.password);
    expect(back.sessionId).to.equal(0n);

    const check = async (): Promise<bigint> => {
      const client = await clientOf(server);
      const found = [];
      for (const path of ["/kept", "/owned", "/later"]) found.push(await exists(client, path));
      expect(found).to.deep.equal([true, false, false]);
      const data = await client.ask(1, OpCode.getData, text("/kept"), Buffer.from([0]));
      expect(data.body.subarray(4, 7).toString()).to.equal("old");
      client.close();
      return data.zxid;
    };
    expect((await check()) >= restored.zxid).to.equal(true);
    const after = await clientOf(server);
    await create(after, "/after");
    after.close();
    await server.stop();
    server = await startOn(join(folder, "a"));
    expect((await check()) > restored.zxid).to.equal(true);
    const last = await clientOf(server);
    expect(await exists(last, "/after")).to.equal(true);
    last.close();
  });

  it("completes in-flight writes and supports repeated restores", async () => {
    const { content } = await snapshotOf(server);
    let last = 0n;
    for (let round = 0; round < 3; round++) {
      const client = await clientOf(server);
      const restoring = server.liveData.restore(streamOf(content));
      // The client writes until it is disconnected. Each reply confirms a write that reached the disk.
      let count = 0;
      for (; ; count++) {
        client.send(count, OpCode.create, createBody(`/n${count}`));
        const reply = await client.next();
        if (reply === null) break;
        expect(reply.err).to.equal(0);
      }
      const { zxid, nodeCount } = await restoring;
      expect(zxid > last).to.equal(true);
      expect(nodeCount).to.equal(5);
      last = zxid;
    }
  });

  it("accepts compressed streams", async () => {
    const client = await clientOf(server);
    await create(client, "/a");
    const { content } = await snapshotOf(server);
    const blocks: Uint8Array[] = [snappyHeader];
    for (let at = 0; at < content.length; at += 150) {
      const block = snappyCompress(content.subarray(at, at + 150));
      blocks.push(int(block.length), block);
    }
    for (const stream of [gzipSync(content), Buffer.concat(blocks)])
      expect((await server.liveData.restore(streamOf(stream))).nodeCount).to.equal(6);
    await server.stop();
    server = await startOn(join(folder, "a"), { "snapshot.compression.method": "gz" });
    expect(
      gunzipSync((await snapshotOf(server)).content)
        .subarray(0, 4)
        .toString(),
    ).to.equal("ZKSN");
  });

  it("rejects corrupt streams before changing anything", async () => {
    const client = await clientOf(server);
    await create(client, "/a", "x".repeat(100));
    const { content } = await snapshotOf(server);
    await create(client, "/b");
    const flipped = Buffer.from(content);
    flipped[content.indexOf("xxxx")] ^= 1;
    const streams = [
      Buffer.alloc(0),
      Buffer.from("Invalid snapshot data"),
      flipped,
      Buffer.concat([content.subarray(0, content.length - 100), Buffer.alloc(200_000)]),
      gzipSync(content).subarray(0, 100),
    ];
    for (let length = 1; length < content.length; length += 97) streams.push(content.subarray(0, length));
    for (const stream of streams) {
      const { code, message } = await refusalOf(server.liveData.restore(streamOf(stream)));
      expect(code, message).to.equal("BAD_SNAPSHOT");
    }
    expect(await exists(client, "/b")).to.equal(true);
    const files = await readdir(join(folder, "a", "version-2"));
    expect(files.filter((name) => name.endsWith(".tmp"))).to.deep.equal([]);
  });

  it("explains why a file is not a valid snapshot, and accepts ZooKeeper snapshots in every format", async () => {
    for (const { what, bytes, cause } of badBackups()) {
      const { code, message } = await refusalOf(server.liveData.restore(streamOf(bytes, 3000)));
      expect([what, code]).to.deep.equal([what, "BAD_SNAPSHOT"]);
      expect(message, what).to.match(cause);
    }
    for (const bytes of Object.values(goodBackups()))
      expect((await server.liveData.restore(streamOf(bytes, 3000))).nodeCount).to.be.greaterThan(5);
  });

  it("aborts if the stream is interrupted or the tree does not fit in memory", async () => {
    const { content } = await snapshotOf(server);
    async function* broken(): AsyncGenerator<Uint8Array> {
      yield content.subarray(0, 200);
      throw new Error("aborted");
    }
    const { code, message } = await refusalOf(server.liveData.restore(broken()));
    expect([code, message]).to.deep.equal([
      "BAD_SNAPSHOT",
      "the stream has broken off: aborted. Nothing has changed",
    ]);

    const host = {
      context: { ...server.health.context, log: logTo([]) },
      storage: new MemoryStorage({ onSynced: () => undefined }),
      emptyTree: () => new DataTree(server.health.context.config.tree, 1),
      mayBelong: () => false,
      before: () => null,
      restored: () => expect.fail("something was restored"),
      isShortOfMemory: () => true,
      replace: () => expect.fail("the state was replaced"),
    };
    const refusal = await refusalOf(restoreLive(host, streamOf(content), 0));
    expect(refusal.message).to.include("there is no memory for the restored tree");
    // Repeating the last restore's snapshot needs no memory. The snapshot is recognized once it has been read
    // completely.
    const wanted = createHash("sha256").update(content).digest("hex");
    const before = { zxid: 9n, nodeCount: 5 };
    const inSeries = {
      ...host,
      mayBelong: () => true,
      before: (digest: string) => (digest === wanted ? before : null),
    };
    expect(await restoreLive(inSeries, streamOf(content), 0)).to.deep.equal({ ...before, isRepeated: true });
    const other = Buffer.concat([content, content]);
    expect((await refusalOf(restoreLive(inSeries, streamOf(other), 0))).message).to.include("no memory");
  });

  it("rejects a concurrent second restore", async () => {
    const { content } = await snapshotOf(server);
    const first = server.liveData.restore(streamOf(content));
    expect((await refusalOf(server.liveData.restore(streamOf(content)))).code).to.equal("NOT_NOW");
    await first;
  });

  it("closes the file of a snapshot that is never read", async () => {
    const snapshot = await server.liveData.snapshot();
    await snapshot.close();
    await snapshot.close();
    const pieces = [];
    for await (const piece of snapshot.pieces) pieces.push(piece);
    expect(pieces).to.deep.equal([]);
  });
});
