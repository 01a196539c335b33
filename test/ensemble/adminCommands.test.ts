import { expect } from "chai";
import { recordedAnswer, recordedCommands, shapeOf } from "../support/adminGolden.ts";
import { askHttp } from "../support/askHttp.ts";
import { createBody, RawClient, text } from "../support/rawClient.ts";
import { synced, TestEnsemble, type TestMember } from "./testEnsemble.ts";

const type = { create: 1, exists: 3 };
const ephemeral = 1;
const watch = Buffer.from([1]);
const observerSid = 4;
/** Number of transactions between the tree digests that every server records. */
const digestInterval = 128;

/** Per-namespace and per-learner metrics, which appear only after their first sample. */
const isCountedLater = /_per_namespace$|_learner_handler_qp_/;

/** Commands whose fields are machine-dependent or are compared in other tests. */
const comparedElsewhere = new Set([
  "initial_configuration",
  "monitor",
  "restore",
  "shed_connections",
  "snapshot",
  "system_properties",
]);

describe("AdminServer in an ensemble", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  const clients: RawClient[] = [];

  before(async () => {
    ensemble = await TestEnsemble.make(observerSid, [observerSid], {
      "admin.serverPort": 0,
      clientPortAddress: "127.0.0.1",
    });
    await ensemble.start();
    for (const member of ensemble.members) clients.push(await recordedSession(member));
    const [client] = clients;
    const creates = Array.from({ length: digestInterval }, (_, i) =>
      client.ask(100 + i, type.create, createBody(`/rec/n${i}`)),
    );
    await Promise.all(creates);
    for (const member of ensemble.members) await synced(member);
  });

  after(async () => {
    for (const client of clients) client.close();
    await ensemble.end();
  });

  /**
   * Repeats the workload of the ZooKeeper recording on one server: a session with an ephemeral node and two
   * watches.
   */
  async function recordedSession(member: TestMember): Promise<RawClient> {
    await synced(member);
    const client = await RawClient.open(member.port);
    await client.connect();
    const folder = `/rec/s${member.sid - 1}`;
    await client.ask(1, type.create, createBody("/rec"));
    await client.ask(2, type.create, createBody(folder));
    await client.ask(3, type.create, createBody(`${folder}/a`));
    await client.ask(4, type.create, createBody(`${folder}/eph`, Buffer.alloc(0), ephemeral));
    await client.ask(5, type.exists, text(`${folder}/a`), watch);
    await client.ask(6, type.exists, text(`${folder}/none`), watch);
    return client;
  }

  async function memberOf(role: string): Promise<TestMember> {
    if (role === "leader") return ensemble.leader();
    if (role === "observer") return ensemble.member(observerSid);
    return (await ensemble.followers())[0];
  }

  for (const role of ["leader", "follower", "observer"]) {
    it(`returns the fields recorded from ZooKeeper on the ${role}`, async () => {
      const member = await memberOf(role);
      for (const command of recordedCommands(role).filter((name) => !comparedElsewhere.has(name))) {
        const { status, body } = await askHttp(member.adminPort, `/commands/${command}?traceMask=127`);
        expect(status, command).to.equal(200);
        expect(shapeOf(body), command).to.deep.equal(shapeOf(recordedAnswer(role, command)));
      }
    });

    it(`reports the metrics recorded from ZooKeeper on the ${role}`, async () => {
      const { body } = await askHttp((await memberOf(role)).adminPort, "/commands/monitor");
      const names = Object.keys(JSON.parse(body) as object);
      const recorded = Object.keys(JSON.parse(recordedAnswer(role, "monitor")) as object);
      const missing = recorded.filter((name) => !names.includes(name) && !isCountedLater.test(name));
      expect(missing).to.deep.equal([]);
    });
  }
});
