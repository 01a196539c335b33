import { expect } from "chai";
import type { EngineMember } from "../../../src/testing/cluster/engineMember.ts";
import type { TestEngine } from "../../../src/testing/cluster/testEngine.ts";
import { createBody } from "../../support/rawClient.ts";
import { EngineClient, Op, withEngine } from "./engineClient.ts";

const leaderOf = (engine: TestEngine): EngineMember => {
  const leader = engine.members.find(({ isLeader }) => isLeader);
  if (leader === undefined) throw new Error("nobody leads");
  return leader;
};

/** Resolves when a member other than `before` becomes the leader. */
const nextLeader = (engine: TestEngine, before: EngineMember): Promise<number> =>
  new Promise((resolve) => {
    const stop = engine.listen(({ what, server = 0 }) => {
      if (what !== "leader" || server === before.id) return;
      stop();
      resolve(server);
    });
  });

/** Creates a znode through a member, retrying until that member is serving. */
const written = async ({ connectString }: EngineMember, path: string): Promise<void> => {
  for (;;) {
    const client = await EngineClient.open(connectString);
    const reply = (await client.raw.connect()) ? await client.create(path) : null;
    client.close();
    if (reply === null) continue;
    expect(reply.err).to.equal(0);
    return;
  }
};

describe("three servers in one process", () => {
  it(
    "elect a new leader when the leader is stopped, and resync it after a restart",
    withEngine({ servers: 3 }, async (engine) => {
      const leader = leaderOf(engine);
      const next = nextLeader(engine, leader);
      await leader.stop();
      expect(leader.isServing).to.equal(false);
      const other = engine.members[(await next) - 1];
      await written(other, "/without");
      await leader.start();
      const client = await EngineClient.connect(leader.connectString);
      expect(await client.has("/without")).to.equal(true);
      client.close();
    }),
  );

  it(
    "keep serving without an isolated leader, which is reachable but rejects clients",
    withEngine({ servers: 3 }, async (engine) => {
      const leader = leaderOf(engine);
      const next = nextLeader(engine, leader);
      leader.isolate();
      const other = engine.members[(await next) - 1];
      await written(other, "/without");
      const client = await EngineClient.open(leader.connectString);
      expect(await client.raw.connect()).to.equal(false);
      await engine.healAll();
      await written(leader, "/with");
      const reader = await EngineClient.connect(leader.connectString);
      expect(await reader.has("/without")).to.equal(true);
      reader.close();
    }),
  );

  it(
    "hold requests while paused and answer them after resuming",
    withEngine({ servers: 3 }, async (engine) => {
      const follower = engine.members.find(({ isLeader }) => !isLeader) ?? engine.members[0];
      const client = await EngineClient.connect(follower.connectString);
      follower.pause();
      let isAnswered = false;
      client.send(Op.create, createBody("/paused"));
      const reply = client.raw.next().then((answer) => {
        isAnswered = true;
        return answer;
      });
      await written(leaderOf(engine), "/others");
      expect(isAnswered).to.equal(false);
      follower.resume();
      expect((await reply)?.err).to.equal(0);
      client.close();
    }),
  );

  it(
    "keep their data when all are stopped and restarted one by one",
    withEngine({ servers: 3 }, async (engine) => {
      await written(engine.members[0], "/kept");
      for (const member of engine.members) await member.stop();
      for (const member of engine.members) await member.start();
      for (const { connectString } of engine.members) {
        const client = await EngineClient.connect(connectString);
        expect(await client.has("/kept")).to.equal(true);
        client.close();
      }
    }),
  );
});
