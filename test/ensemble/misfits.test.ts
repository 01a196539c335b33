import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { connectClient } from "../client/nodeClient.ts";
import { freePorts } from "../support/freePorts.ts";
import { RawClient } from "../support/rawClient.ts";
import { serving, TestEnsemble, TestMember, tickKeys } from "./testEnsemble.ts";

/** Returns the number of elections that each member has started. */
const elections = ({ members }: TestEnsemble): number[] =>
  members.map(({ lines }) => lines.filter((line) => line.startsWith("LOOKING")).length);

const countOf = (member: TestMember, pattern: RegExp): number =>
  member.lines.filter((line) => pattern.test(line)).length;

describe("a misconfigured server", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let folder: string;
  let misfit: TestMember;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "zabra-misfit-"));
    ensemble = await TestEnsemble.make(3);
    await ensemble.start(ensemble.members.slice(0, 2));
    // Start server 3 last so that server 2 leads and the other two follow.
    await ensemble.start([ensemble.member(3)]);
    expect((await ensemble.leader()).sid).to.equal(2);
  });

  afterEach(async () => {
    await misfit.stop();
    await ensemble.end();
    await rm(folder, { recursive: true });
  });

  /** Creates a server with this ID that knows the other members but has its own addresses. */
  async function make(sid: number): Promise<TestMember> {
    const [quorumPort, electionPort] = await freePorts(2);
    const config: Record<string, string | number> = { ...tickKeys() };
    for (const member of ensemble.members) config[`server.${member.sid}`] = member.line;
    config[`server.${sid}`] = `127.0.0.1:${quorumPort}:${electionPort}`;
    misfit = new TestMember(sid, join(folder, String(sid)), config);
    return misfit;
  }

  async function isUndisturbed(before: readonly number[]): Promise<void> {
    for (const { connectString } of ensemble.members) {
      const client = await connectClient(connectString);
      await client.create("/still-", "", 2);
      await client.close();
    }
    expect(elections(ensemble)).to.deep.equal(before);
  }

  it("is rejected if it duplicates a higher ID, and both sides log this once", async () => {
    const before = elections(ensemble);
    const twin = await make(3);
    const leader = ensemble.member(2);
    const told = [
      leader.says(/^two servers have the id 3: /),
      twin.says(/^server 2 at .* turns this server away, 3 at /),
    ];
    await twin.start();
    await Promise.all(told);
    await isUndisturbed(before);
    expect(countOf(leader, /^two servers have the id 3/)).to.equal(1);
    expect(countOf(twin, /turns this server away/)).to.equal(1);
  });

  it("is not dialed back if it duplicates a lower ID, and both sides log this once", async () => {
    const before = elections(ensemble);
    const twin = await make(1);
    const told = [
      ensemble.member(2).says(/^server 1 calls from .* says that it listens at /),
      twin.says(/^server [23] at .* does not call this server back, 1 at /),
    ];
    await twin.start();
    await Promise.all(told);
    await isUndisturbed(before);
    expect(countOf(ensemble.member(2), /^server 1 calls from /)).to.equal(1);
  });

  it("follows the leader if its ID is unknown to the ensemble, and both sides log this once", async () => {
    const before = elections(ensemble);
    const unknown = await make(4);
    const served = serving(unknown);
    await unknown.start();
    await served;
    await isUndisturbed(before);
    expect(countOf(ensemble.member(2), /^server 4 at .* is in no line server.N here/)).to.equal(1);
    expect(
      countOf(unknown, /^the leader's configuration names the servers 1, 2, 3, .* 1, 2, 3, 4; server 4, /),
    ).to.equal(1);
  });

  it("backs off between attempts if it cannot join the leader", async () => {
    misfit = ensemble.member(3);
    await misfit.stop();
    await writeFile(join(misfit.folder, "version-2", "acceptedEpoch"), "50");
    const refuses = misfit.says(/is older than 50, which was accepted/);
    await misfit.start();
    await refuses;
    const before = countOf(misfit, /^FOLLOWING/);
    // Wait for as long as an inactive client's session takes to expire.
    const silent = await RawClient.open(ensemble.member(2).port);
    await silent.connect(2000);
    expect(await silent.nextFrame()).to.equal(null);
    // The wait lasts ten ticks or slightly more.
    expect(countOf(misfit, /^FOLLOWING/) - before).to.be.within(1, 50);
  });
});
