import { once } from "node:events";
import { request } from "node:http";
import { expect } from "chai";
import { sendHttpRequest, type HttpResponse } from "../harness/httpClient.ts";
import { waitFor } from "../harness/poll.ts";
import { encodeCreateBody, encodeString, RawClient } from "../harness/rawClient.ts";
import { TestEnsemble, waitForServing, waitForSync, type TestMember } from "./testEnsemble.ts";

const opCodes = { create: 1, exists: 3 };
const observerSid = 4;
const headers = { authorization: "digest operator:x" };

/** The response body of a restore request. */
interface RestoreResponse {
  readonly last_zxid?: number;
  readonly already_restored?: boolean;
  readonly error: string | null;
}

async function openSession(member: TestMember): Promise<RawClient> {
  const client = await RawClient.open(member.port);
  await client.connect();
  return client;
}

async function createZnodes(member: TestMember, ...paths: readonly string[]): Promise<void> {
  const client = await openSession(member);
  for (const path of paths)
    expect((await client.request(1, opCodes.create, encodeCreateBody(path))).err, path).to.equal(0);
  client.close();
}

async function hasZnode(member: TestMember, path: string): Promise<boolean> {
  const client = await openSession(member);
  const { err } = await client.request(1, opCodes.exists, encodeString(path), Buffer.of(0));
  client.close();
  return err === 0;
}

const fetchSnapshot = async (member: TestMember): Promise<Buffer> =>
  (await sendHttpRequest(member.adminPort, "/commands/snapshot", { headers })).bytes;

const restore = (member: TestMember, body: Buffer): Promise<HttpResponse> =>
  sendHttpRequest(member.adminPort, "/commands/restore?ensemble=true", { method: "POST", headers, body });

describe("an ensemble restore", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  beforeEach(async () => {
    ensemble = await TestEnsemble.create(observerSid, [observerSid], {
      "admin.serverPort": 0,
      "admin.rateLimiterIntervalInMS": 0,
      clientPortAddress: "127.0.0.1",
    });
    await ensemble.start();
  });

  afterEach(() => ensemble.close());

  /** Creates `/old` and `/new` on all members, and returns a snapshot taken before `/new` was created. */
  async function prepareSnapshot(): Promise<Buffer> {
    const leader = await ensemble.getLeader();
    await createZnodes(leader, "/old");
    const snapshot = await fetchSnapshot(leader);
    await createZnodes(leader, "/new");
    for (const member of ensemble.members) await waitForSync(member);
    return snapshot;
  }

  async function getMemberStates(): Promise<string[]> {
    const results = [];
    for (const member of ensemble.members)
      results.push(`${await hasZnode(member, "/old")} ${await hasZnode(member, "/new")}`);
    return results;
  }

  for (const role of ["a follower", "an observer", "the leader"])
    it(`is applied on every member when sent to ${role}`, async () => {
      const snapshot = await prepareSnapshot();
      const [follower] = await ensemble.getFollowers();
      const member =
        role === "the leader"
          ? await ensemble.getLeader()
          : role === "a follower"
            ? follower
            : ensemble.member(observerSid);
      const { status, body } = await restore(member, snapshot);
      expect([status, (JSON.parse(body) as RestoreResponse).error]).to.deep.equal([200, null]);
      expect(await getMemberStates()).to.deep.equal(Array(observerSid).fill("true false"));
      await createZnodes(member, "/after");
    });

  it("is accepted only by the leader unless ensemble=true is set", async () => {
    const snapshot = await prepareSnapshot();
    for (const member of await ensemble.getFollowers()) {
      const requestOptions = { method: "POST", headers, body: snapshot };
      const { status, body } = await sendHttpRequest(member.adminPort, "/commands/restore", requestOptions);
      expect([status, /nothing was changed because .* server \d follows server \d/.test(body)]).to.deep.equal(
        [202, true],
      );
    }
    expect(await getMemberStates()).to.deep.equal(Array(observerSid).fill("true true"));
    const requestOptions = { method: "POST", headers, body: snapshot };
    const { status } = await sendHttpRequest(
      (await ensemble.getLeader()).adminPort,
      "/commands/restore",
      requestOptions,
    );
    expect(status).to.equal(200);
    expect(await getMemberStates()).to.deep.equal(Array(observerSid).fill("true false"));
  });

  it("is applied only once when a script sends it to each member in turn", async () => {
    const snapshot = await prepareSnapshot();
    const leader = await ensemble.getLeader();
    const [firstFollower, ...otherMembers] = [...(await ensemble.getFollowers()), leader];
    const forwardLine = leader.waitForLog(
      new RegExp(`^server ${firstFollower.sid} is forwarding a snapshot`),
    );
    expect((await restore(firstFollower, snapshot)).status).to.equal(200);
    await forwardLine;
    const client = await openSession(firstFollower);
    expect((await client.request(1, opCodes.create, encodeCreateBody("/meanwhile"))).err).to.equal(0);
    for (const member of otherMembers) {
      const { status, body } = await restore(member, snapshot);
      expect([status, (JSON.parse(body) as RestoreResponse).already_restored]).to.deep.equal([200, true]);
    }
    expect((await client.request(2, opCodes.exists, encodeString("/meanwhile"), Buffer.of(0))).err).to.equal(
      0,
    );
    client.close();
    // A second request to the same member is treated as a new restore rather than a duplicate.
    const { status, body } = await restore(firstFollower, snapshot);
    expect([status, (JSON.parse(body) as RestoreResponse).already_restored]).to.deep.equal([200, undefined]);
    expect(await hasZnode(firstFollower, "/meanwhile")).to.equal(false);
  });

  it("waits for the election triggered by an earlier restore to finish", async () => {
    const snapshot = await prepareSnapshot();
    const [firstFollower, secondFollower] = await ensemble.getFollowers();
    const electionStartLine = secondFollower.waitForLog(/^LOOKING/);
    const earlierRestore = restore(firstFollower, snapshot);
    await electionStartLine;
    const { status, body } = await restore(secondFollower, snapshot);
    expect([status, (JSON.parse(body) as RestoreResponse).already_restored]).to.deep.equal([200, true]);
    expect((await earlierRestore).status).to.equal(200);
    expect(await getMemberStates()).to.deep.equal(Array(observerSid).fill("true false"));
  });

  it("leaves the data unchanged if the snapshot is invalid", async () => {
    const snapshot = await prepareSnapshot();
    const [follower] = await ensemble.getFollowers();
    const { status, body } = await restore(follower, snapshot.subarray(0, snapshot.length - 9));
    expect([status, /the end of the file is corrupt.*No data was changed/.test(body)]).to.deep.equal([
      400,
      true,
    ]);
    const oversizedResponse = await restore(follower, Buffer.alloc(20_000_000));
    expect([
      oversizedResponse.status,
      /the file starts with zeros/.test(oversizedResponse.body),
    ]).to.deep.equal([400, true]);
    expect(await getMemberStates()).to.deep.equal(Array(observerSid).fill("true true"));
  });

  it("fails if the client disconnects or the leader stops during the upload", async () => {
    const snapshot = await prepareSnapshot();
    const leader = await ensemble.getLeader();
    const [follower] = await ensemble.getFollowers();
    /** Sends half of the snapshot and returns once the follower has started forwarding it to the leader. */
    const startPartialUpload = async (): Promise<ReturnType<typeof request>> => {
      const forwardingLine = follower.waitForLog(/a snapshot to restore is passed on/);
      const path = "/commands/restore?ensemble=true";
      const uploadHeaders = { ...headers, "content-length": snapshot.length };
      const upload = request({
        port: follower.adminPort,
        host: "127.0.0.1",
        method: "POST",
        path,
        headers: uploadHeaders,
      });
      upload.on("error", () => undefined);
      upload.write(snapshot.subarray(0, snapshot.length / 2));
      await forwardingLine;
      return upload;
    };
    const failureLine = follower.waitForLog(/restore command failed: the snapshot stream was interrupted/);
    (await startPartialUpload()).destroy();
    await failureLine;
    expect(await getMemberStates()).to.deep.equal(Array(observerSid).fill("true true"));

    const upload = await startPartialUpload();
    const responsePromise = once(upload, "response");
    const otherMembers = ensemble.members.filter((member) => member !== leader);
    const servingPromises = otherMembers.map(waitForServing);
    await leader.stop();
    upload.end(snapshot.subarray(snapshot.length / 2));
    const [{ statusCode }] = (await responsePromise) as [{ statusCode: number }];
    await Promise.all(servingPromises);
    // The leader may stop before it has received any data. In that case, the next leader receives the whole
    // snapshot.
    expect([200, 500]).to.include(statusCode);
    for (const member of otherMembers) {
      // A restore causes a second election, and does not wait for a member that had not rejoined by then.
      const { exists } = await waitFor(
        "the member to accept a session",
        () =>
          hasZnode(member, "/new").then(
            (hasNew) => ({ exists: hasNew }),
            () => undefined,
          ),
        { timeoutMs: Infinity, intervalMs: 50 },
      );
      expect(exists).to.equal(statusCode === 500);
    }
  });
});
