import { expect } from "chai";
import type { ClusterMember } from "../../../src/testing/cluster/clusterMember.ts";
import { startCluster, type TestCluster } from "../../../src/testing/cluster/testCluster.ts";
import { encodeCreateBody } from "../../harness/rawClient.ts";
import { ClusterClient, Op, withCluster } from "./clusterClient.ts";

const getLeader = (cluster: TestCluster): ClusterMember => {
  const leader = cluster.members.find(({ isLeader }) => isLeader);
  if (leader === undefined) throw new Error("the cluster has no leader");
  return leader;
};

/** Resolves when a member other than `oldLeader` becomes the leader. */
const waitForNewLeader = (cluster: TestCluster, oldLeader: ClusterMember): Promise<number> =>
  new Promise((resolve) => {
    const unsubscribe = cluster.subscribe(({ what, server = 0 }) => {
      if (what !== "leader" || server === oldLeader.id) return;
      unsubscribe();
      resolve(server);
    });
  });

/** Creates a znode through a member, retrying until that member is serving. */
const createWithRetry = async ({ connectString }: ClusterMember, path: string): Promise<void> => {
  for (;;) {
    const client = await ClusterClient.open(connectString);
    const reply = (await client.raw.connect()) ? await client.create(path) : null;
    client.close();
    if (reply === null) continue;
    expect(reply.err).to.equal(0);
    return;
  }
};

describe("a three-server test cluster", () => {
  it("logs no disconnect warning when a server is stopped on request", async () => {
    const warnings: string[] = [];
    const record = (message: string): void => void warnings.push(message);
    const cluster = await startCluster({
      servers: 3,
      log: { info: () => undefined, warn: record, error: record },
    });
    try {
      for (const member of cluster.members) {
        await member.stop();
        await member.start();
      }
    } finally {
      await cluster.stop();
    }
    expect(warnings.filter((text) => /is gone: closed|role is over: closed/.test(text))).to.deep.equal([]);
  });

  it(
    "elects a new leader when the leader is stopped",
    withCluster({ servers: 3 }, async (cluster) => {
      const leader = getLeader(cluster);
      const newLeaderIdPromise = waitForNewLeader(cluster, leader);
      await leader.stop();
      expect(leader.isServing).to.equal(false);
      const newLeader = cluster.members[(await newLeaderIdPromise) - 1];
      await createWithRetry(newLeader, "/without");
      await leader.start();
      const client = await ClusterClient.connect(leader.connectString);
      expect(await client.exists("/without")).to.equal(true);
      client.close();
    }),
  );

  it(
    "keeps serving when the leader is isolated",
    withCluster({ servers: 3 }, async (cluster) => {
      const leader = getLeader(cluster);
      const newLeaderIdPromise = waitForNewLeader(cluster, leader);
      leader.isolate();
      const newLeader = cluster.members[(await newLeaderIdPromise) - 1];
      await createWithRetry(newLeader, "/without");
      const client = await ClusterClient.open(leader.connectString);
      expect(await client.raw.connect()).to.equal(false);
      await cluster.healAll();
      await createWithRetry(leader, "/with");
      const reader = await ClusterClient.connect(leader.connectString);
      expect(await reader.exists("/without")).to.equal(true);
      reader.close();
    }),
  );

  it(
    "holds a paused member's requests until the member resumes",
    withCluster({ servers: 3 }, async (cluster) => {
      const follower = cluster.members.find(({ isLeader }) => !isLeader) ?? cluster.members[0];
      const client = await ClusterClient.connect(follower.connectString);
      follower.pause();
      let hasReplied = false;
      client.send(Op.create, encodeCreateBody("/paused"));
      const reply = client.raw.next().then((response) => {
        hasReplied = true;
        return response;
      });
      await createWithRetry(getLeader(cluster), "/others");
      expect(hasReplied).to.equal(false);
      follower.resume();
      expect((await reply)?.err).to.equal(0);
      client.close();
    }),
  );

  it(
    "keeps its data when all members are stopped and restarted",
    withCluster({ servers: 3 }, async (cluster) => {
      await createWithRetry(cluster.members[0], "/kept");
      for (const member of cluster.members) await member.stop();
      for (const member of cluster.members) await member.start();
      for (const { connectString } of cluster.members) {
        const client = await ClusterClient.connect(connectString);
        expect(await client.exists("/kept")).to.equal(true);
        client.close();
      }
    }),
  );
});
