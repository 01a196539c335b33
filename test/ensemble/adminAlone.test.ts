import { expect } from "chai";
import { recordedAnswer, recordedCommands, recordedStatuses, shapeOf } from "../support/adminGolden.ts";
import { askHttp } from "../support/askHttp.ts";
import { TestEnsemble } from "./testEnsemble.ts";

/**
 * Commands that perform an action. Their HTTP status reports that the action was not performed, whereas
 * ZooKeeper returns 200.
 */
const actions = new Set([
  "connection_stat_reset",
  "observer_connection_stat_reset",
  "restore",
  "snapshot",
  "stat_reset",
]);

/**
 * `system_properties` lists different properties than a JVM does. The other commands do not exist in
 * ZooKeeper 3.9.
 */
const comparedElsewhere = /^(system_properties|shed_connections)$/;

describe("AdminServer without a quorum", function () {
  this.timeout(30_000);
  let ensemble: TestEnsemble;

  before(async () => {
    // A restore waits for the server to have a role for as long as a learner is allowed to sync, so keep
    // `initLimit` low.
    ensemble = await TestEnsemble.make(3, [], { "admin.serverPort": 0, initLimit: 2 });
    await ensemble.member(1).start();
  });

  after(() => ensemble.end());

  it("matches the recorded ZooKeeper responses, except that actions return 503", async () => {
    const { adminPort } = ensemble.member(1);
    const statuses = recordedStatuses("not-serving");
    for (const command of recordedCommands("not-serving").filter((name) => !comparedElsewhere.test(name))) {
      const { status, body } = await askHttp(adminPort, `/commands/${command}?traceMask=127`);
      const [recorded] = statuses.get(`GET ${command}`) ?? [200];
      expect(status, command).to.equal(actions.has(command) ? 503 : recorded);
      expect(shapeOf(body), command).to.deep.equal(shapeOf(recordedAnswer("not-serving", command)));
    }
  });

  it("returns 503 for every action command, regardless of credentials", async () => {
    const asked = Array.from(actions, (name) => [name === "restore" ? "POST" : "GET", name] as const);
    const posted = ["shed_connections", "log_level?level=debug"].map((name) => ["POST", name] as const);
    for (const [method, name] of [...asked, ...posted]) {
      const headers = { authorization: "digest super:secret" };
      const answer = await askHttp(ensemble.member(1).adminPort, `/commands/${name}`, { method, headers });
      const { error } = JSON.parse(answer.body) as { readonly error: unknown };
      expect([answer.status, error], name).to.deep.equal([
        503,
        "This ZooKeeper instance is not currently serving requests",
      ]);
    }
  });

  it("returns the usual not-serving error for monitor, where ZooKeeper returns a stack trace", async () => {
    const { status, body } = await askHttp(ensemble.member(1).adminPort, "/commands/monitor");
    expect([status, JSON.parse(body)]).to.deep.equal([
      200,
      { command: "monitor", error: "This ZooKeeper instance is not currently serving requests" },
    ]);
  });

  it("reports that the server is live but not ready", async () => {
    const { adminPort } = ensemble.member(1);
    expect((await askHttp(adminPort, "/livez")).status).to.equal(200);
    expect((await askHttp(adminPort, "/readyz")).status).to.equal(503);
  });
});
