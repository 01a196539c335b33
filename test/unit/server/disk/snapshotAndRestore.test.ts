import { createHash } from "node:crypto";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { MemoryStorage } from "../../../../src/core/storage/memoryStorage.ts";
import { snappyCompress, snappyHeader } from "../../../../src/core/storage/snappy.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { restoreSnapshot } from "../../../../src/server/disk/snapshotAndRestore.ts";
import { runServer, type Server } from "../../../../src/server/server.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { createInvalidBackups, loadValidBackups } from "../../../harness/backupFixtures.ts";
import { encodeCreateBody, encodeInt, encodeString, RawClient } from "../../../harness/rawClient.ts";
import { createRecordingLogger } from "../../../harness/recordingLogger.ts";

const ephemeralFlag = 1;

/** Starts a server with its data in `dir`. */
async function startServerIn(dir: string, settings: Record<string, string> = {}): Promise<Server> {
  const overrides = { port: "0", host: "127.0.0.1", dataDir: dir };
  const { config } = loadConfig({ overrides, keys: { "admin.enableServer": "false", ...settings } });
  return runServer(config, { log: createRecordingLogger([]) });
}

async function connectClient(server: Server): Promise<RawClient> {
  const client = await RawClient.open(server.address.port);
  await client.connect();
  return client;
}

async function create(client: RawClient, path: string, data = "", flags = 0): Promise<void> {
  const { err } = await client.request(1, OpCode.create, encodeCreateBody(path, Buffer.from(data), flags));
  expect(err, path).to.equal(0);
}

async function exists(client: RawClient, path: string): Promise<boolean> {
  const { err } = await client.request(1, OpCode.exists, encodeString(path), Buffer.from([0]));
  return err === ErrorCode.OK;
}

async function* toStream(bytes: Uint8Array, chunkBytes = 100): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < bytes.length; offset += chunkBytes)
    yield bytes.subarray(offset, offset + chunkBytes);
}

async function takeSnapshot(server: Server): Promise<{ zxid: bigint; content: Buffer<ArrayBuffer> }> {
  const { zxid, sizeBytes, chunks } = await server.snapshotRestore.takeSnapshot();
  const collectedChunks: Uint8Array[] = [];
  for await (const chunk of chunks) collectedChunks.push(chunk);
  const content = Buffer.concat(collectedChunks);
  expect(content.length).to.equal(sizeBytes);
  return { zxid, content };
}

async function expectRejection(promise: Promise<unknown>): Promise<Pick<ZabraError, "code" | "message">> {
  const error: unknown = await promise.then(
    () => null,
    (reason: unknown) => reason,
  );
  if (!(error instanceof ZabraError)) throw new Error(`expected a ZabraError, got ${String(error)}`);
  return { code: error.code, message: error.message };
}

describe("snapshot and restore of a running server", () => {
  let dir = "";
  let server: Server;

  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), "zabra-live-"));
    server = await startServerIn(join(dir, "a"));
  });

  afterEach(async () => {
    await server.stop();
    await rm(dir, { recursive: true, force: true });
  });

  it("restores the old state under a higher zxid and keeps it across a restart", async () => {
    const originalClient = await connectClient(server);
    await create(originalClient, "/kept", "old");
    await create(originalClient, "/owned", "", ephemeralFlag);
    const { zxid, content } = await takeSnapshot(server);
    await create(originalClient, "/later");
    const setDataReply = await originalClient.request(
      1,
      OpCode.setData,
      encodeString("/kept"),
      encodeInt(3),
      Buffer.from("new"),
      encodeInt(-1),
    );

    const restoreResult = await server.snapshotRestore.restore(toStream(content), content.length);
    expect(restoreResult.zxid > setDataReply.zxid && setDataReply.zxid > zxid).to.equal(true);
    // The client's session expires, which forces the client to discard its cached state.
    expect(await originalClient.next()).to.equal(null);
    const reconnectedClient = await RawClient.open(server.address.port);
    await reconnectedClient.connect(30_000, originalClient.sessionId, originalClient.password);
    expect(reconnectedClient.sessionId).to.equal(0n);

    const verifyRestoredState = async (): Promise<bigint> => {
      const client = await connectClient(server);
      const existsResults = [];
      for (const path of ["/kept", "/owned", "/later"]) existsResults.push(await exists(client, path));
      expect(existsResults).to.deep.equal([true, false, false]);
      const getDataReply = await client.request(1, OpCode.getData, encodeString("/kept"), Buffer.from([0]));
      expect(getDataReply.body.subarray(4, 7).toString()).to.equal("old");
      client.close();
      return getDataReply.zxid;
    };
    expect((await verifyRestoredState()) >= restoreResult.zxid).to.equal(true);
    const postRestoreClient = await connectClient(server);
    await create(postRestoreClient, "/after");
    postRestoreClient.close();
    await server.stop();
    server = await startServerIn(join(dir, "a"));
    expect((await verifyRestoredState()) > restoreResult.zxid).to.equal(true);
    const postRestartClient = await connectClient(server);
    expect(await exists(postRestartClient, "/after")).to.equal(true);
    postRestartClient.close();
  });

  it("restores a snapshot repeatedly while a client is writing", async () => {
    const { content } = await takeSnapshot(server);
    let lastZxid = 0n;
    for (let round = 0; round < 3; round++) {
      const client = await connectClient(server);
      const restorePromise = server.snapshotRestore.restore(toStream(content));
      // The client writes until it is disconnected. Each reply confirms a write that reached the disk.
      let count = 0;
      for (; ; count++) {
        client.send(count, OpCode.create, encodeCreateBody(`/n${count}`));
        const reply = await client.next();
        if (reply === null) break;
        expect(reply.err).to.equal(0);
      }
      const { zxid, nodeCount } = await restorePromise;
      expect(zxid > lastZxid).to.equal(true);
      expect(nodeCount).to.equal(5);
      lastZxid = zxid;
    }
  });

  it("accepts gzip and Snappy compressed snapshots", async () => {
    const client = await connectClient(server);
    await create(client, "/a");
    const { content } = await takeSnapshot(server);
    const blocks: Uint8Array[] = [snappyHeader];
    for (let offset = 0; offset < content.length; offset += 150) {
      const block = snappyCompress(content.subarray(offset, offset + 150));
      blocks.push(encodeInt(block.length), block);
    }
    for (const stream of [gzipSync(content), Buffer.concat(blocks)])
      expect((await server.snapshotRestore.restore(toStream(stream))).nodeCount).to.equal(6);
    await server.stop();
    server = await startServerIn(join(dir, "a"), { "snapshot.compression.method": "gz" });
    expect(
      gunzipSync((await takeSnapshot(server)).content)
        .subarray(0, 4)
        .toString(),
    ).to.equal("ZKSN");
  });

  it("rejects a corrupt or truncated snapshot without changing any data", async () => {
    const client = await connectClient(server);
    await create(client, "/a", "x".repeat(100));
    const { content } = await takeSnapshot(server);
    await create(client, "/b");
    const corruptSnapshot = Buffer.from(content);
    corruptSnapshot[content.indexOf("xxxx")] ^= 1;
    const streams = [
      Buffer.alloc(0),
      Buffer.from("Invalid snapshot data"),
      corruptSnapshot,
      Buffer.concat([content.subarray(0, content.length - 100), Buffer.alloc(200_000)]),
      gzipSync(content).subarray(0, 100),
    ];
    for (let length = 1; length < content.length; length += 97) streams.push(content.subarray(0, length));
    for (const stream of streams) {
      const { code, message } = await expectRejection(server.snapshotRestore.restore(toStream(stream)));
      expect(code, message).to.equal("BAD_SNAPSHOT");
    }
    expect(await exists(client, "/b")).to.equal(true);
    const files = await readdir(join(dir, "a", "version-2"));
    expect(files.filter((name) => name.endsWith(".tmp"))).to.deep.equal([]);
  });

  it("reports the specific reason why a file is not a valid snapshot", async () => {
    for (const { description, bytes, expectedError } of createInvalidBackups()) {
      const { code, message } = await expectRejection(server.snapshotRestore.restore(toStream(bytes, 3000)));
      expect([description, code]).to.deep.equal([description, "BAD_SNAPSHOT"]);
      expect(message, description).to.match(expectedError);
    }
    for (const bytes of Object.values(loadValidBackups()))
      expect((await server.snapshotRestore.restore(toStream(bytes, 3000))).nodeCount).to.be.greaterThan(5);
  });

  it("aborts a restore if the stream is interrupted or memory is low", async () => {
    const { content } = await takeSnapshot(server);
    async function* createBrokenStream(): AsyncGenerator<Uint8Array> {
      yield content.subarray(0, 200);
      throw new Error("aborted");
    }
    const { code, message } = await expectRejection(server.snapshotRestore.restore(createBrokenStream()));
    expect([code, message]).to.deep.equal([
      "BAD_SNAPSHOT",
      "the snapshot stream was interrupted: aborted. No data was changed",
    ]);

    const deps = {
      context: { ...server.healthSources.context, log: createRecordingLogger([]) },
      storage: new MemoryStorage({ onSynced: () => undefined }),
      createEmptyTree: () => new DataTree(server.healthSources.context.config.tree, 1),
      canBeDuplicate: () => false,
      findPreviousRestore: () => null,
      onRestored: () => expect.fail("restored should not be called"),
      isMemoryLow: () => true,
      replaceState: () => expect.fail("the state should not be replaced"),
    };
    const rejection = await expectRejection(restoreSnapshot(deps, toStream(content), 0));
    expect(rejection.message).to.include("not enough memory to hold the restored tree");
    // Restoring the same snapshot again succeeds even when memory is low, because a duplicate is detected by
    // its SHA-256 digest and no new tree is built.
    const expectedDigest = createHash("sha256").update(content).digest("hex");
    const previousRestore = { zxid: 9n, nodeCount: 5 };
    const duplicateRestoreDeps = {
      ...deps,
      canBeDuplicate: () => true,
      findPreviousRestore: (digest: string) => (digest === expectedDigest ? previousRestore : null),
    };
    expect(await restoreSnapshot(duplicateRestoreDeps, toStream(content), 0)).to.deep.equal({
      ...previousRestore,
      isRepeated: true,
    });
    const differentSnapshot = Buffer.concat([content, content]);
    expect(
      (await expectRejection(restoreSnapshot(duplicateRestoreDeps, toStream(differentSnapshot), 0))).message,
    ).to.include("not enough memory");
  });

  it("rejects a restore while another restore is in progress", async () => {
    const { content } = await takeSnapshot(server);
    const firstRestore = server.snapshotRestore.restore(toStream(content));
    expect((await expectRejection(server.snapshotRestore.restore(toStream(content)))).code).to.equal(
      "NOT_NOW",
    );
    await firstRestore;
  });

  it("allows closing a snapshot that was never read", async () => {
    const snapshot = await server.snapshotRestore.takeSnapshot();
    await snapshot.close();
    await snapshot.close();
    const chunks = [];
    for await (const chunk of snapshot.chunks) chunks.push(chunk);
    expect(chunks).to.deep.equal([]);
  });
});
