import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../src/index.ts";
import { waitFor } from "../harness/poll.ts";
import { TestEnsemble } from "./testEnsemble.ts";
import { copyRunningServerDir } from "../harness/runningServerFiles.ts";

function deleteFiles(dataDir: string, prefix: string): void {
  const dir = join(dataDir, "version-2");
  for (const name of readdirSync(dir)) if (name.startsWith(prefix)) rmSync(join(dir, name));
}

/** Creates znodes from several sessions until `isDone`, and returns the names that were acknowledged. */
async function writeUntil(connectString: string, isDone: () => boolean): Promise<string[]> {
  const names: string[] = [];
  const write = async (): Promise<void> => {
    const zk = await connect(connectString);
    do names.push((await zk.create("/n", "", { mode: "persistent-sequential" })).slice(1));
    while (!isDone());
    await zk.close();
  };
  await Promise.all([write(), write(), write()]);
  return names;
}

/** Starts a standalone server on a copy of the files, as a crash at this moment would leave them. */
async function readCopy(dataDir: string): Promise<string[]> {
  const copyDir = mkdtempSync(join(tmpdir(), "zabra-deleted-"));
  copyRunningServerDir(join(dataDir, "version-2"), join(copyDir, "version-2"));
  rmSync(join(copyDir, "version-2", "historyId"), { force: true });
  const server = await startServer({ dataDir: copyDir });
  const zk = await connect(server.connectString);
  const children = await zk.children("/");
  await zk.close();
  await server.stop();
  rmSync(copyDir, { recursive: true });
  return children;
}

const hasFile = (dataDir: string, pattern: RegExp): boolean =>
  readdirSync(join(dataDir, "version-2")).some((name) => pattern.test(name));

describe("a running standalone server whose files are deleted", function () {
  this.timeout(60_000);
  let dataDir: string;
  let server: StartedServer;
  let errors: string[];

  beforeEach(async () => {
    dataDir = mkdtempSync(join(tmpdir(), "zabra-deleted-"));
    errors = [];
    const ignore = (): void => undefined;
    const error = (...args: unknown[]): void => void errors.push(args.map(String).join(" "));
    const log = { debug: ignore, info: ignore, warn: ignore, error };
    server = await startServer({ dataDir, config: { preAllocSize: 64 }, log });
  });
  afterEach(async () => {
    await server.stop();
    rmSync(dataDir, { recursive: true });
  });

  for (const prefix of ["log.", "snapshot."])
    it(`replaces ${prefix}* while clients write`, async () => {
      const names = await writeUntil(server.connectString, () => true);
      deleteFiles(dataDir, prefix);
      names.push(
        ...(await writeUntil(server.connectString, () => hasFile(dataDir, /^snapshot\.[1-9a-f][0-9a-f]*$/))),
      );
      expect(await readCopy(dataDir)).to.include.members(names);
    });

  for (const [title, damage] of [
    ["emptied", (log: string) => truncateSync(log)],
    [
      "replaced by a copy",
      (log: string) => (cpSync(log, `${dataDir}/copy`), renameSync(`${dataDir}/copy`, log)),
    ],
  ] as const)
    it(`keeps the writes around the moment at which its log is ${title}`, async () => {
      const names = await writeUntil(server.connectString, () => true);
      damage(join(dataDir, "version-2/log.1"));
      names.push(...(await writeUntil(server.connectString, () => true)));
      await server.stop();
      expect(await readCopy(dataDir)).to.include.members(names);
    });

  it("keeps its writes if its snapshot and its identity are emptied", async () => {
    const names = await writeUntil(server.connectString, () => true);
    for (const name of ["snapshot.0", "historyId"]) truncateSync(join(dataDir, "version-2", name));
    await server.stop();
    expect(statSync(join(dataDir, "version-2/historyId")).size).to.be.above(0);
    expect(await readCopy(dataDir)).to.include.members(names);
  });

  it("writes its identity again", async () => {
    deleteFiles(dataDir, "historyId");
    await server.stop();
    expect(hasFile(dataDir, /^historyId$/)).to.equal(true);
  });

  it("replaces its log when it is stopped at once", async () => {
    const names = await writeUntil(server.connectString, () => true);
    deleteFiles(dataDir, "log.");
    await server.stop();
    expect(await readCopy(dataDir)).to.include.members(names);
  });

  it("creates a deleted directory again", async () => {
    const names = await writeUntil(server.connectString, () => true);
    rmSync(join(dataDir, "version-2"), { recursive: true });
    await waitFor(
      "the snapshot",
      () => existsSync(join(dataDir, "version-2")) && hasFile(dataDir, /^snapshot\.\w+$/),
      {
        timeoutMs: 30_000,
        intervalMs: 20,
      },
    );
    names.push(...(await writeUntil(server.connectString, () => true)));
    expect(await readCopy(dataDir)).to.include.members(names);
  });

  for (const [title, snapCount] of [
    ["its first log", 100_000],
    ["a snapshot", 2],
  ] as const)
    it(`keeps its data if it must begin ${title} just after its directory is deleted`, async () => {
      const names = await writeUntil(server.connectString, () => true);
      await server.stop();
      server = await startServer({ dataDir, config: { preAllocSize: 64, snapCount } });
      if (snapCount === 2) names.push(...(await writeUntil(server.connectString, () => true)));
      renameSync(join(dataDir, "version-2"), join(dataDir, "deleted"));
      for (let i = 0; i < 2; i++) names.push(...(await writeUntil(server.connectString, () => true)));
      await server.stop();
      expect(await server.closed).to.deep.equal({ exitCode: 0 });
      expect(await readCopy(dataDir)).to.include.members(names);
    });

  it("exits with an error if it is stopped before it can replace the files", async () => {
    await writeUntil(server.connectString, () => true);
    const dir = join(dataDir, "version-2");
    rmSync(dir, { recursive: true });
    symlinkSync(join(dataDir, "disk"), dir);
    await server.stop();
    expect(await server.closed).to.deep.equal({ exitCode: 20 });
    expect(errors.join()).to.include("lack acknowledged writes");
  });

  it("names the cause if its directory is gone before its first write", async () => {
    rmSync(join(dataDir, "version-2"), { recursive: true });
    symlinkSync(join(dataDir, "disk"), join(dataDir, "version-2"));
    const connecting = connect(server.connectString, { signal: AbortSignal.timeout(2000) });
    await connecting.then((zk) => zk.close()).catch(() => undefined);
    await waitFor("the error", () => errors.length > 0, { timeoutMs: 30_000, intervalMs: 20 });
    expect(errors[0]).to.include("deleted").and.not.include("no acknowledged writes were lost");
  });

  it("keeps its data in memory until it can write to the directory again", async () => {
    const names = await writeUntil(server.connectString, () => true);
    const dir = join(dataDir, "version-2");
    rmSync(dir, { recursive: true });
    symlinkSync(join(dataDir, "disk"), dir);
    await waitFor(
      "the error",
      () => errors.some((text) => text.includes("cannot replace the deleted files")),
      { timeoutMs: 30_000, intervalMs: 20 },
    );
    rmSync(dir);
    await waitFor("the snapshot", () => existsSync(dir) && hasFile(dataDir, /^snapshot\.\w+$/), {
      timeoutMs: 30_000,
      intervalMs: 20,
    });
    names.push(...(await writeUntil(server.connectString, () => true)));
    expect(await readCopy(dataDir)).to.include.members(names);
  });
});

describe("a running ensemble whose logs are all deleted", function () {
  this.timeout(60_000);

  it("needs no log once an idle member's log directory exists again", async () => {
    const ensemble = await TestEnsemble.create(3, [], { preAllocSize: 64 });
    const [member, ...others] = ensemble.members;
    const logDir = join(member.dir, "logs/version-2");
    const options = { timeoutMs: 30_000, intervalMs: 20 };
    try {
      await Promise.all([member.start({ dataLogDir: join(member.dir, "logs") }), ensemble.start(others)]);
      await writeUntil(member.connectString, () => true);
      const readRecord = (): string => readFileSync(join(member.dir, "version-2/newestLog"), "utf8");
      await waitFor("the record", () => readRecord().startsWith("log."), options);
      rmSync(logDir, { recursive: true });
      await waitFor("the snapshot", () => hasFile(member.dir, /^snapshot\.\w{8}[1-9a-f]$/), options);
      mkdirSync(logDir);
      await waitFor("the records", () => readRecord().startsWith("none"), options);
      expect(readdirSync(logDir)).to.include("directoryId");
    } finally {
      await ensemble.close();
    }
  });

  it("replaces them on every member while clients write", async () => {
    const ensemble = await TestEnsemble.create(3, [], { preAllocSize: 64 });
    try {
      await ensemble.start();
      const { members } = ensemble;
      const address = members[0].server?.connectString ?? "";
      const names = await writeUntil(address, () => true);
      for (const { dir } of members) deleteFiles(dir, "log.");
      names.push(...(await writeUntil(address, () => members.every(({ dir }) => hasFile(dir, /^log\./)))));
      await Promise.all(members.map((member) => member.stop()));
      const copies: string[][] = [];
      for (const { dir } of members) copies.push(await readCopy(dir));
      // One follower may lag.
      const completeCopies = copies.filter((children) => names.every((name) => children.includes(name)));
      expect(completeCopies.length).to.be.at.least(2);
    } finally {
      await ensemble.close();
    }
  });
});
