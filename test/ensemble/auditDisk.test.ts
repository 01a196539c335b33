import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { constants, mkdtempSync, openSync, rmSync } from "node:fs";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { skipUnless } from "../harness/platform.ts";
import { createWaiter } from "../harness/poll.ts";
import { Code, CreateFlags, RawClient, requests, Xid } from "../harness/rawClient.ts";
import { runFourLetterCommand, TestEnsemble, waitForServing } from "./testEnsemble.ts";

const waitFor = createWaiter({ timeoutMs: 60_000, intervalMs: 10 });
const path = `/${"x".repeat(1000)}`;
const opCount = 100;
/** These multis have 30 MB of audit entries, which is more than a failing file buffers. */
const multiCount = 250;
const multi = requests.multi(Array.from({ length: opCount }, () => requests.setData(path, "")));

describe("the disk of the audit file", function () {
  this.timeout(120_000);
  const cleanups: (() => unknown)[] = [];

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
  });

  async function connect(port: number): Promise<RawClient> {
    const client = await RawClient.openSession(port);
    cleanups.push(() => client.close());
    return client;
  }

  /** Creates a FIFO that blocks its writer until `read` is called, which returns the content. */
  function createSlowFile(): { file: string; read(): Promise<string> } {
    const dir = mkdtempSync(join(tmpdir(), "audit-"));
    const file = join(dir, "audit.log");
    execFileSync("mkfifo", [file]);
    const fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    let content: Promise<string> | null = null;
    const readAll = async (): Promise<string> => {
      const chunks: Buffer[] = [];
      const reader = new Socket({ fd, writable: false });
      await once(
        reader.on("data", (chunk: Buffer) => chunks.push(chunk)),
        "end",
      );
      return Buffer.concat(chunks).toString();
    };
    const read = (): Promise<string> => (content ??= readAll());
    cleanups.push(() => {
      void read();
      rmSync(dir, { recursive: true });
    });
    return { file, read };
  }

  const waitForWarning = (port: number, code: string): Promise<unknown> =>
    waitFor(code, async () => (await runFourLetterCommand(port, "hlth")).includes(`"${code}"`));

  it("delays only a member's own writes while it is slow, through an election, and loses no entry", async function () {
    skipUnless(this, "linux");
    // A short session timeout would end the wait for the election.
    const ensemble = await TestEnsemble.create(4, [4], {
      minSessionTimeout: 30_000,
      maxSessionTimeout: 30_000,
    });
    cleanups.push(() => ensemble.close());
    await ensemble.start(ensemble.members.slice(0, 3));
    const leader = await ensemble.getLeader();
    const member = ensemble.member(4);
    const { file, read } = createSlowFile();
    await member.start({ "audit.enable": true, "audit.file": file });
    await waitForServing(member);
    const [bulkWriter, lockHolder] = [await connect(member.port), await connect(member.port)];
    await lockHolder.create(path, "", CreateFlags.ephemeral);
    let ackedCount = 0;
    const bulkLoad = (async () => {
      for (; ackedCount < multiCount; ackedCount++) await bulkWriter.execute(multi);
    })();
    await waitForWarning(member.port, "audit_slow");
    // The ping's reply comes first only if the write is delayed.
    const xid = await waitFor("a delayed write", async () => {
      const writeXid = lockHolder.submit(requests.setData("/missing", ""));
      if ((await lockHolder.call(requests.ping())).xid === Xid.ping) return writeXid;
      await lockHolder.next();
      return undefined;
    });

    await (await connect(leader.port)).create("/replicated");
    const reader = await connect(member.port);
    await reader.sync();
    expect(await reader.exists("/replicated")).to.equal(true);
    await leader.stop();
    await reader.sync();
    expect(await reader.exists(path)).to.equal(true);
    expect(ackedCount).to.be.below(multiCount / 2);

    const content = read();
    expect(await lockHolder.next()).to.include({ xid, err: Code.noNode });
    await bulkLoad;
    await member.stop();
    expect((await content).split(`operation=setData\tznode=${path}`)).to.have.length(
      multiCount * opCount + 1,
    );
  });

  it("does not delay writes while it is full, and counts the lost entries", async function () {
    skipUnless(this, "linux");
    const config = { "audit.enable": true, "audit.file": "/dev/full", "4lw.commands.whitelist": "*" };
    const server = await startServer({ config });
    cleanups.push(() => server.stop());
    const client = await connect(server.port);
    await client.create(path);
    await waitForWarning(server.port, "audit_incomplete");
    for (let i = 0; i < multiCount; i++) await client.execute(multi);
    const [, count] =
      /^zk_audit_entries_lost\t(\d+)$/m.exec(await runFourLetterCommand(server.port, "mntr")) ?? [];
    expect(Number(count)).to.be.within(10_000, 12_000);
  });
});
