import { expect } from "chai";
import { createBody, RawClient, text } from "../support/rawClient.ts";
import { synced, TestEnsemble, type TestMember } from "./testEnsemble.ts";

const createType = 1;
const getDataType = 4;
const bytes = 3_000_000;
const larger = { "jute.maxbuffer": 10_000_000 };

describe("servers with different jute.maxbuffer values", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  beforeEach(async () => {
    ensemble = await TestEnsemble.make(3);
  });
  afterEach(() => ensemble.end());

  /**
   * Starts all servers, 1 and 3 first. They need each other for a quorum, so server 3, with the higher ID,
   * becomes leader.
   */
  async function start(sidWithLarger: number): Promise<void> {
    for (const sids of [[1, 3], [2]]) {
      const members = sids.map((sid) => ensemble.member(sid));
      const serving = members.map((member) => member.says(/^ready: serving clients/));
      for (const member of members) await member.start(member.sid === sidWithLarger ? larger : {});
      await Promise.all(serving);
    }
  }

  async function writeMuch(member: TestMember): Promise<number | null> {
    const client = await RawClient.open(member.port);
    await client.connect();
    client.send(1, createType, createBody("/much", Buffer.alloc(bytes)));
    const reply = await client.next();
    client.close();
    return reply?.err ?? null;
  }

  it("accept and log an oversized write from a leader with a higher limit, and restart with it", async () => {
    await start(3);
    const leader = await ensemble.leader();
    expect(leader.sid).to.equal(3);
    const followers = await ensemble.followers();
    const said = followers.map((member) => member.says(/jute\.maxbuffer/));
    expect(await writeMuch(leader)).to.equal(0);
    for (const line of await Promise.all(said))
      expect(line).to.match(/the leader has sent \d+ bytes at once/);
    const [first] = followers;
    await first.stop();
    const isBack = first.says(/^ready: serving clients/);
    await first.start();
    await isBack;
    await synced(first);
    const client = await RawClient.open(first.port);
    await client.connect();
    expect((await client.ask(1, getDataType, text("/much"), Buffer.of(0))).body.length).to.be.above(bytes);
    client.close();
  });

  it("accept an oversized write from a follower with a higher limit without disconnecting it", async () => {
    await start(1);
    const follower = ensemble.member(1);
    expect((await ensemble.leader()).sid).to.equal(3);
    const other = await RawClient.open(follower.port);
    await other.connect();
    const said = ensemble.member(3).says(/^server 1 has sent \d+ bytes at once.*jute\.maxbuffer/);
    expect(await writeMuch(follower)).to.equal(0);
    await said;
    expect((await other.ask(1, createType, createBody("/little"))).err).to.equal(0);
    other.close();
  });
});
