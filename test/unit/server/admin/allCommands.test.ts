import { expect } from "chai";
import { recordedAnswer, recordedCommands, recordedStatuses, shapeOf } from "../../../support/adminGolden.ts";
import { goldenText } from "../../../support/golden.ts";
import { createBody, RawClient, text } from "../../../support/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const type = { create: 1, exists: 3 };

/** Commands that are not in any ZooKeeper release, or that are compared in other tests. */
const comparedElsewhere = /^(hash|monitor|restore|shed_connections|snapshot|system_properties)$/;

/** Commands that ZooKeeper 3.9 does not have. */
const ownCommands = /hot_paths|log_level|shed_connections|top_clients/;

/** DIFFERS: requests that ZooKeeper responds to with a stack trace, or does not support yet. */
const better: Readonly<Record<string, readonly [status: number, type: string]>> = {
  "POST ruok": [405, "application/json"],
  "GET shed": [401, "application/json"],
  "GET shed_connections": [401, "application/json"],
  "POST shed_connections": [401, "application/json"],
};

describe("standalone AdminServer commands", () => {
  let server: AdminTestServer;
  let client: RawClient;

  before(async () => {
    server = await AdminTestServer.start(["ssl.keyStore.password=planted-secret"]);
    client = await RawClient.open(server.port);
    await client.connect();
    await client.ask(1, type.create, createBody("/rec"));
    await client.ask(2, type.create, createBody("/rec/s0"));
    await client.ask(3, type.create, createBody("/rec/s0/eph", Buffer.alloc(0), 1));
    await client.ask(4, type.exists, text("/rec/s0/a"), Buffer.from([1]));
    await client.ask(5, type.exists, text("/rec/s0/none"), Buffer.from([1]));
  });

  after(async () => {
    client.close();
    await server.stop();
  });

  it("return the recorded fields", async () => {
    for (const command of recordedCommands("standalone").filter((name) => !comparedElsewhere.test(name))) {
      const { status, body } = await server.ask(`/commands/${command}?traceMask=127`);
      expect(status, command).to.equal(200);
      const [ours, recorded] = [shapeOf(body), shapeOf(recordedAnswer("standalone", command))];
      // The recording used a different zoo.cfg.
      if (command === "initial_configuration") continue;
      // ZooKeeper's order of these fields varies between runs.
      if (command.startsWith("stat") || command === "server_stats")
        expect(sorted(ours), command).to.deep.equal(sorted(recorded));
      else expect(ours, command).to.deep.equal(recorded);
    }
  });

  it("have the recorded names, aliases, methods and status codes", async () => {
    for (const [question, recorded] of recordedStatuses("standalone")) {
      if (question === "(list)") continue;
      const [method = "", command = "", , , ...authorization] = question.split(" ");
      const login = authorization.length > 0 ? { authorization: authorization.join(" ") } : {};
      const { status, headers, body } = await server.ask(`/commands/${command}`, { method, headers: login });
      const [wantedStatus, wantedType] = better[question] ?? recorded;
      expect(status, question).to.equal(wantedStatus);
      if (wantedType !== null) expect(headers["content-type"], question).to.equal(wantedType);
      const named = recorded[2];
      if (better[question] !== undefined || named === undefined || named === "") continue;
      if (named.startsWith("{")) expect(body, question).to.equal(named);
      else expect(JSON.parse(body), question).to.include({ command: named });
    }
  });

  it("are listed with links, as recorded", async () => {
    const recorded = goldenText("admin/standalone/_list.html");
    const { body, headers } = await server.ask("/commands");
    const ours = body.split("\n").filter((line) => !ownCommands.test(line));
    const lines = recorded.split("\n");
    expect(ours.filter((line) => line !== "<br/>")).to.deep.equal(lines.filter((line) => line !== "<br/>"));
    expect(headers["x-content-type-options"]).to.equal("nosniff");
  });
});

/** Sorts fields recursively. */
function sorted(shape: unknown): unknown {
  if (!Array.isArray(shape)) return shape;
  return shape.map(sorted).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
}
