import { once } from "node:events";
import { request } from "node:http";
import { expect } from "chai";
import { askHttp, type HttpAnswer } from "../support/askHttp.ts";
import { createBody, RawClient, text } from "../support/rawClient.ts";
import { serving, synced, TestEnsemble, type TestMember } from "./testEnsemble.ts";

const type = { create: 1, exists: 3 };
const observerSid = 4;
const headers = { authorization: "digest operator:x" };

/** The response body of a restore request. */
interface Outcome {
  readonly last_zxid?: number;
  readonly already_restored?: boolean;
  readonly error: string | null;
}

async function connected(member: TestMember): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  await client.connect();
  return client;
}

async function create(member: TestMember, ...paths: readonly string[]): Promise<void> {
  const client = await connected(member);
  for (const path of paths)
    expect((await client.ask(1, type.create, createBody(path))).err, path).to.equal(0);
  client.close();
}

async function exists(member: TestMember, path: string): Promise<boolean> {
  const client = await connected(member);
  const { err } = await client.ask(1, type.exists, text(path), Buffer.of(0));
  client.close();
  return err === 0;
}

const snapshotOf = async (member: TestMember): Promise<Buffer> =>
  (await askHttp(member.adminPort, "/commands/snapshot", { headers })).bytes;

const restore = (member: TestMember, body: Buffer): Promise<HttpAnswer> =>
  askHttp(member.adminPort, "/commands/restore?ensemble=true", { method: "POST", headers, body });

describe("an ensemble restore", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  beforeEach(async () => {
    ensemble = await TestEnsemble.make(observerSid, [observerSid], {
      "admin.serverPort": 0,
      "admin.rateLimiterIntervalInMS": 0,
      clientPortAddress: "127.0.0.1",
    });
    await ensemble.start();
  });

  afterEach(() => ensemble.end());

  /** Creates `/old` and `/new` on all members, and returns a snapshot taken before `/new` was created. */
  async function scene(): Promise<Buffer> {
    const leader = await ensemble.leader();
    await create(leader, "/old");
    const snapshot = await snapshotOf(leader);
    await create(leader, "/new");
    for (const member of ensemble.members) await synced(member);
    return snapshot;
  }

  async function states(): Promise<string[]> {
    const found = [];
    for (const member of ensemble.members)
      found.push(`${await exists(member, "/old")} ${await exists(member, "/new")}`);
    return found;
  }

  for (const role of ["a follower", "an observer", "the leader"])
    it(`through ${role} is applied on every member before the response is sent`, async () => {
      const snapshot = await scene();
      const [follower] = await ensemble.followers();
      const member =
        role === "the leader"
          ? await ensemble.leader()
          : role === "a follower"
            ? follower
            : ensemble.member(observerSid);
      const { status, body } = await restore(member, snapshot);
      expect([status, (JSON.parse(body) as Outcome).error]).to.deep.equal([200, null]);
      expect(await states()).to.deep.equal(Array(observerSid).fill("true false"));
      await create(member, "/after");
    });

  it("is performed only by the leader unless ensemble=true is set", async () => {
    const snapshot = await scene();
    for (const member of await ensemble.followers()) {
      const question = { method: "POST", headers, body: snapshot };
      const { status, body } = await askHttp(member.adminPort, "/commands/restore", question);
      expect([status, /follows server \d, and nothing has changed/.test(body)]).to.deep.equal([202, true]);
    }
    expect(await states()).to.deep.equal(Array(observerSid).fill("true true"));
    const question = { method: "POST", headers, body: snapshot };
    const { status } = await askHttp((await ensemble.leader()).adminPort, "/commands/restore", question);
    expect(status).to.equal(200);
    expect(await states()).to.deep.equal(Array(observerSid).fill("true false"));
  });

  it("is applied only once when a script sends it to each member in turn", async () => {
    const snapshot = await scene();
    const leader = await ensemble.leader();
    const [first, ...others] = [...(await ensemble.followers()), leader];
    const tellsWhence = leader.says(new RegExp(`^server ${first.sid} passes on a snapshot`));
    expect((await restore(first, snapshot)).status).to.equal(200);
    await tellsWhence;
    const client = await connected(first);
    expect((await client.ask(1, type.create, createBody("/meanwhile"))).err).to.equal(0);
    for (const member of others) {
      const { status, body } = await restore(member, snapshot);
      expect([status, (JSON.parse(body) as Outcome).already_restored]).to.deep.equal([200, true]);
    }
    expect((await client.ask(2, type.exists, text("/meanwhile"), Buffer.of(0))).err).to.equal(0);
    client.close();
    // A second request to the same member is treated as a deliberate new restore.
    const { status, body } = await restore(first, snapshot);
    expect([status, (JSON.parse(body) as Outcome).already_restored]).to.deep.equal([200, undefined]);
    expect(await exists(first, "/meanwhile")).to.equal(false);
  });

  it("waits for the election triggered by an earlier restore", async () => {
    const snapshot = await scene();
    const [first, second] = await ensemble.followers();
    const looks = second.says(/^LOOKING/);
    const earlier = restore(first, snapshot);
    await looks;
    const { status, body } = await restore(second, snapshot);
    expect([status, (JSON.parse(body) as Outcome).already_restored]).to.deep.equal([200, true]);
    expect((await earlier).status).to.equal(200);
    expect(await states()).to.deep.equal(Array(observerSid).fill("true false"));
  });

  it("through a follower fails with the leader's error and changes nothing if the snapshot is invalid", async () => {
    const snapshot = await scene();
    const [follower] = await ensemble.followers();
    const { status, body } = await restore(follower, snapshot.subarray(0, snapshot.length - 9));
    expect([status, /its end.*Nothing has changed/.test(body)]).to.deep.equal([400, true]);
    const large = await restore(follower, Buffer.alloc(20_000_000));
    expect([large.status, /it has zeros/.test(large.body)]).to.deep.equal([400, true]);
    expect(await states()).to.deep.equal(Array(observerSid).fill("true true"));
  });

  it("fails if the client disconnects or the leader stops during the upload", async () => {
    const snapshot = await scene();
    const leader = await ensemble.leader();
    const [follower] = await ensemble.followers();
    /** Sends half of the snapshot and returns once the follower has started forwarding it to the leader. */
    const begun = async (): Promise<ReturnType<typeof request>> => {
      const taken = follower.says(/a snapshot to restore is passed on/);
      const path = "/commands/restore?ensemble=true";
      const length = { ...headers, "content-length": snapshot.length };
      const half = request({
        port: follower.adminPort,
        host: "127.0.0.1",
        method: "POST",
        path,
        headers: length,
      });
      half.on("error", () => undefined);
      half.write(snapshot.subarray(0, snapshot.length / 2));
      await taken;
      return half;
    };
    const failed = follower.says(/the command restore has failed: the stream has broken off/);
    (await begun()).destroy();
    await failed;
    expect(await states()).to.deep.equal(Array(observerSid).fill("true true"));

    const half = await begun();
    const answered = once(half, "response");
    const others = ensemble.members.filter((member) => member !== leader);
    const back = others.map(serving);
    await leader.stop();
    half.end(snapshot.subarray(snapshot.length / 2));
    const [{ statusCode }] = (await answered) as [{ statusCode: number }];
    await Promise.all(back);
    // The leader may stop before it has received any data. In that case, the next leader receives the whole
    // snapshot.
    expect([200, 500]).to.include(statusCode);
    for (const member of others) expect(await exists(member, "/new")).to.equal(statusCode === 500);
  });
});
