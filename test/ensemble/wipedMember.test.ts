import { readdir, rename, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { logHeaderBytes } from "../../src/core/storage/logFormat.ts";
import { connectClient } from "../client/nodeClient.ts";
import { sendHttpRequest } from "../harness/httpClient.ts";
import { waitFor } from "../harness/poll.ts";
import { TestEnsemble, waitForServing, waitForSync, type TestMember } from "./testEnsemble.ts";

const abstentionPattern = /is empty or has lost data, so it does not vote/;

async function hasAcknowledgedWrite(member: TestMember): Promise<boolean> {
  await waitForSync(member);
  const client = await connectClient(member.connectString);
  const stat = await client.exists("/acknowledged");
  await client.close();
  return stat !== null;
}

describe("a member that has lost its disk", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let leader: TestMember;
  let wipedMember: TestMember;
  let laggingMember: TestMember;

  const getSettings = (member: TestMember): Record<string, string | number> => ({
    dataLogDir: join(member.dir, "logs"),
    "admin.serverPort": 0,
  });

  async function startMembers(...members: TestMember[]): Promise<void> {
    await Promise.all(members.map((member) => member.start(getSettings(member))));
  }

  /**
   * Starts the lagging member and the wiped member. Resolves with the log line that shows whether the wiped
   * member abstains or serves.
   */
  async function startWithoutLeader(): Promise<string> {
    const outcome = Promise.race([wipedMember.waitForLog(abstentionPattern), waitForServing(wipedMember)]);
    await startMembers(laggingMember, wipedMember);
    return outcome;
  }

  // Commit a write on `leader` and `wipedMember` only, then leave all members stopped.
  beforeEach(async () => {
    ensemble = await TestEnsemble.create(3, [], { preAllocSize: 16 });
    await Promise.all([...ensemble.members.map(waitForServing), startMembers(...ensemble.members)]);
    leader = await ensemble.getLeader();
    [wipedMember, laggingMember] = await ensemble.getFollowers();
    await laggingMember.stop();
    const client = await connectClient(leader.connectString);
    await client.create("/acknowledged", "");
    await client.close();
    await Promise.all([leader.stop(), wipedMember.stop()]);
  });

  afterEach(() => ensemble.close());

  const removeFromWipedMember = (...pathSegments: string[]): Promise<void> =>
    rm(join(wipedMember.dir, ...pathSegments), { recursive: true });
  /** Deletes the snapshot of the member's shutdown, which a crash or a large tree does not leave. */
  async function forgetShutdown({ dir }: TestMember): Promise<void> {
    for (const name of await readdir(join(dir, "version-2")))
      if (name.startsWith("finalSnapshot.")) await rm(join(dir, "version-2", name));
  }
  /** Leaves what a copy of log.* from before the write would hold. */
  async function keepStaleLogCopy(): Promise<void> {
    const logDir = join(wipedMember.dir, "logs", "version-2");
    await rm(join(logDir, "directoryId"));
    for (const name of await readdir(logDir)) await truncate(join(logDir, name), logHeaderBytes);
  }
  const dataLossCases: [description: string, loseData: () => Promise<void>][] = [
    ["all its data", () => removeFromWipedMember()],
    ["only its dataLogDir", () => forgetShutdown(wipedMember).then(() => removeFromWipedMember("logs"))],
    [
      "the logs that another program wrote after the last shutdown",
      async () => {
        const epochPath = join(wipedMember.dir, "version-2", "currentEpoch");
        await rm(`${epochPath}.tmp`);
        await removeFromWipedMember("logs");
      },
    ],
    ["the end of a moved log", keepStaleLogCopy],
    [
      "everything but its epoch files",
      async () => {
        for (const directory of ["version-2", "logs/version-2"])
          for (const name of await readdir(join(wipedMember.dir, directory)))
            if (!name.endsWith("Epoch")) await removeFromWipedMember(directory, name);
      },
    ],
  ];
  for (const [description, wipeData] of dataLossCases)
    it(`does not vote for a lagging peer after losing ${description}`, async () => {
      await wipeData();
      await startMembers(wipedMember);
      await wipedMember.stop();
      // Until the lagging member has answered, the message names it as well.
      expect(await startWithoutLeader())
        .to.match(abstentionPattern)
        .and.match(new RegExp(`only on server (\\d or )?${leader.sid}\\b`));
      const readHealth = async (): Promise<string> =>
        (await sendHttpRequest(wipedMember.adminPort, "/readyz")).body;
      await waitFor(
        "/readyz names only the leader",
        async () => (await readHealth()).includes(`only on server ${leader.sid}.`),
        { timeoutMs: 30_000, intervalMs: 20 },
      );
      expect(await readHealth()).to.match(abstentionPattern);
      await Promise.all([...ensemble.members.map(waitForServing), startMembers(leader)]);
      for (const member of ensemble.members) expect(await hasAcknowledgedWrite(member)).to.equal(true);
    });

  it("loses no writes if it was briefly started before dataLogDir was mounted", async () => {
    for (const member of [leader, wipedMember]) {
      const logDir = join(member.dir, "logs");
      if (member === leader) await forgetShutdown(member);
      await rename(logDir, `${logDir}.volume`);
      await startMembers(member);
      await member.stop();
      await rm(logDir, { recursive: true });
      await rename(`${logDir}.volume`, logDir);
    }
    await Promise.all([...ensemble.members.map(waitForServing), startMembers(...ensemble.members)]);
    for (const member of ensemble.members) expect(await hasAcknowledgedWrite(member)).to.equal(true);
  });

  it("does not vote while dataLogDir is unmounted, even if that prevents a quorum", async () => {
    const membersWithWrite = [leader, wipedMember];
    await Promise.all(membersWithWrite.map(forgetShutdown));
    const getLogDir = (member: TestMember): string => join(member.dir, "logs");
    for (const member of membersWithWrite) await rename(getLogDir(member), `${getLogDir(member)}.volume`);
    const outcomes = membersWithWrite.map((member) =>
      Promise.race([member.waitForLog(/so it does not vote/), waitForServing(member)]),
    );
    await startMembers(...ensemble.members);
    for (const outcome of outcomes) expect(await outcome).to.include("so it does not vote");
    await Promise.all(membersWithWrite.map((member) => member.stop()));
    for (const member of membersWithWrite) {
      await rm(getLogDir(member), { recursive: true });
      await rename(`${getLogDir(member)}.volume`, getLogDir(member));
    }
    await Promise.all([...ensemble.members.map(waitForServing), startMembers(...membersWithWrite)]);
    for (const member of ensemble.members) expect(await hasAcknowledgedWrite(member)).to.equal(true);
  });

  it("loses no writes if all members lose dataLogDir after a graceful shutdown", async () => {
    const { members } = ensemble;
    const startAll = () => Promise.all([...members.map(waitForServing), startMembers(...members)]);
    for (const { dir } of members) await rename(join(dir, "logs"), join(dir, "stale"));
    await startAll();
    for (const member of members) expect(await hasAcknowledgedWrite(member)).to.equal(true);

    // The old volumes return, and lack the latest write.
    const client = await connectClient(leader.connectString);
    await client.remove("/acknowledged");
    await client.close();
    await Promise.all(members.map((member) => member.stop()));
    for (const { dir } of members) {
      await rm(join(dir, "logs"), { recursive: true });
      await rename(join(dir, "stale"), join(dir, "logs"));
    }
    await startAll();
    for (const member of members) expect(await hasAcknowledgedWrite(member)).to.equal(false);
  });

  for (const prefix of ["log.", ""])
    it(`replaces the files ${prefix}* of dataLogDir with a snapshot if they are deleted at runtime`, async () => {
      const { members } = ensemble;
      const startAll = () => Promise.all([...members.map(waitForServing), startMembers(...members)]);
      await startAll();
      const oldLeader = await ensemble.getLeader();
      const followers = await ensemble.getFollowers();
      for (const { dir } of members)
        for (const name of await readdir(join(dir, "logs", "version-2")))
          if (name.startsWith(prefix)) await rm(join(dir, "logs", "version-2", name));
      await Promise.all([...followers.map(waitForServing), oldLeader.stop()]);
      await Promise.all(followers.map((member) => member.stop()));
      await Promise.all(members.map(forgetShutdown));
      await startAll();
      for (const member of members) expect(await hasAcknowledgedWrite(member)).to.equal(true);
    });

  it('returns to the last regular snapshot if the logs are removed and "initialize" exists', async () => {
    await removeFromWipedMember("logs");
    await writeFile(join(wipedMember.dir, "initialize"), "");
    expect(await startWithoutLeader()).to.match(/^ready/);
    expect(await hasAcknowledgedWrite(wipedMember)).to.equal(false);
  });

  it("warns and keeps the snapshot of its shutdown if only the log files were removed", async () => {
    for (const name of await readdir(join(wipedMember.dir, "logs", "version-2")))
      if (name.startsWith("log.")) await removeFromWipedMember("logs", "version-2", name);
    await Promise.all([wipedMember.waitForLog(/had transactions up to/), startMembers(wipedMember)]);
    expect((await readdir(join(wipedMember.dir, "version-2"))).join()).to.include("unused-snapshot.");
  });

  it("keeps the snapshot of a shutdown only until the next start", async () => {
    const listFiles = async () => (await readdir(join(wipedMember.dir, "version-2"))).join();
    expect(await listFiles()).to.include("finalSnapshot.");
    await startMembers(wipedMember);
    expect(await listFiles()).not.to.include("finalSnapshot.");
  });

  it('votes if the operator has created the "initialize" file', async () => {
    await removeFromWipedMember("version-2");
    await removeFromWipedMember("logs");
    await writeFile(join(wipedMember.dir, "initialize"), "");
    expect(await startWithoutLeader()).to.match(/^ready/);
    expect(await hasAcknowledgedWrite(wipedMember)).to.equal(false);
  });
});
