import { readdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { connectClient } from "../client/nodeClient.ts";
import { askHttp } from "../support/askHttp.ts";
import { serving, synced, TestEnsemble, type TestMember } from "./testEnsemble.ts";

const abstains = /is empty or has lost data, so it does not vote/;

async function hasWrite(member: TestMember): Promise<boolean> {
  await synced(member);
  const client = await connectClient(member.connectString);
  const stat = await client.exists("/acknowledged");
  await client.close();
  return stat !== null;
}

describe("a member that has lost its disk", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let leader: TestMember;
  let emptied: TestMember;
  let behind: TestMember;

  const keysOf = (member: TestMember): Record<string, string | number> => ({
    dataLogDir: join(member.folder, "logs"),
    "admin.serverPort": 0,
  });

  async function start(...members: TestMember[]): Promise<void> {
    await Promise.all(members.map((member) => member.start(keysOf(member))));
  }

  /**
   * Starts the lagging member and the wiped member. Resolves with the log line that shows whether the wiped
   * member abstains or serves.
   */
  async function startWithoutLeader(): Promise<string> {
    const outcome = Promise.race([emptied.says(abstains), serving(emptied)]);
    await start(behind, emptied);
    return outcome;
  }

  // Only `leader` and `emptied` have the write, and all members are down.
  beforeEach(async () => {
    ensemble = await TestEnsemble.make(3, [], { preAllocSize: 16 });
    await Promise.all([...ensemble.members.map(serving), start(...ensemble.members)]);
    leader = await ensemble.leader();
    [emptied, behind] = await ensemble.followers();
    await behind.stop();
    const client = await connectClient(leader.connectString);
    await client.create("/acknowledged", "");
    await client.close();
    await Promise.all([leader.stop(), emptied.stop()]);
  });

  afterEach(() => ensemble.end());

  const remove = (...names: string[]): Promise<void> =>
    rm(join(emptied.folder, ...names), { recursive: true });
  const losses: [what: string, lose: () => Promise<void>][] = [
    ["all its data", () => remove()],
    ["only its dataLogDir", () => remove("logs")],
    [
      "everything but its epoch files",
      async () => {
        for (const directory of ["version-2", "logs/version-2"])
          for (const name of await readdir(join(emptied.folder, directory)))
            if (!name.endsWith("Epoch")) await remove(directory, name);
      },
    ],
  ];
  for (const [what, lose] of losses)
    it(`waits for the only copy of a write after losing ${what}, even across a restart`, async () => {
      await lose();
      await start(emptied);
      await emptied.stop();
      expect(await startWithoutLeader())
        .to.match(abstains)
        .and.include(`only on server ${leader.sid}.`);
      expect((await askHttp(emptied.adminPort, "/readyz")).body).to.match(abstains);
      await Promise.all([...ensemble.members.map(serving), start(leader)]);
      for (const member of ensemble.members) expect(await hasWrite(member)).to.equal(true);
    });

  it("preserves a write when each server that has it was started before dataLogDir was mounted", async () => {
    for (const member of [leader, emptied]) {
      const logs = join(member.folder, "logs");
      await rename(logs, `${logs}.volume`);
      await start(member);
      await member.stop();
      await rm(logs, { recursive: true });
      await rename(`${logs}.volume`, logs);
    }
    await Promise.all([...ensemble.members.map(serving), start(...ensemble.members)]);
    for (const member of ensemble.members) expect(await hasWrite(member)).to.equal(true);
  });

  it("elects no leader while a quorum runs without its log volumes", async () => {
    const holders = [leader, emptied];
    const logsOf = (member: TestMember): string => join(member.folder, "logs");
    for (const member of holders) await rename(logsOf(member), `${logsOf(member)}.volume`);
    const outcomes = holders.map((member) =>
      Promise.race([member.says(/so it does not vote/), serving(member)]),
    );
    await start(...ensemble.members);
    for (const outcome of outcomes) expect(await outcome).to.include("so it does not vote");
    await Promise.all(holders.map((member) => member.stop()));
    for (const member of holders) {
      await rm(logsOf(member), { recursive: true });
      await rename(`${logsOf(member)}.volume`, logsOf(member));
    }
    await Promise.all([...ensemble.members.map(serving), start(...holders)]);
    for (const member of ensemble.members) expect(await hasWrite(member)).to.equal(true);
  });

  it("votes if the operator has created the initialize file", async () => {
    await remove("version-2");
    await remove("logs");
    await writeFile(join(emptied.folder, "initialize"), "");
    expect(await startWithoutLeader()).to.match(/^ready/);
    expect(await hasWrite(emptied)).to.equal(false);
  });
});
