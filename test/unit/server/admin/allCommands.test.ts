import { expect } from "chai";
import { adminCommands } from "../../../../src/server/admin/commandRoutes.ts";
import {
  listRecordedCommands,
  parseShape,
  readRecordedResponse,
  readRecordedStatuses,
} from "../../../harness/adminGolden.ts";
import { readGoldenText } from "../../../harness/golden.ts";
import { encodeCreateBody, encodeString, RawClient } from "../../../harness/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const opCodes = { create: 1, exists: 3 };

/** Commands to skip because no ZooKeeper release has them or because other tests compare their output. */
const skippedCommandPattern = /^(hash|monitor|restore|shed_connections|snapshot|system_properties)$/;

/**
 * DIFFERS: Zabra's expected responses where ZooKeeper does not support the request yet or responds with a
 * stack trace.
 */
const statusOverrides: Readonly<Record<string, readonly [status: number, type: string]>> = {
  "POST ruok": [405, "application/json"],
  "GET shed": [401, "application/json"],
  "GET shed_connections": [401, "application/json"],
  "POST shed_connections": [401, "application/json"],
};

describe("the AdminServer on a standalone server", () => {
  let server: AdminTestServer;
  let client: RawClient;

  before(async () => {
    server = await AdminTestServer.start(["ssl.keyStore.password=planted-secret"]);
    client = await RawClient.open(server.port);
    await client.connect();
    await client.request(1, opCodes.create, encodeCreateBody("/rec"));
    await client.request(2, opCodes.create, encodeCreateBody("/rec/s0"));
    await client.request(3, opCodes.create, encodeCreateBody("/rec/s0/eph", Buffer.alloc(0), 1));
    await client.request(4, opCodes.exists, encodeString("/rec/s0/a"), Buffer.from([1]));
    await client.request(5, opCodes.exists, encodeString("/rec/s0/none"), Buffer.from([1]));
  });

  after(async () => {
    client.close();
    await server.stop();
  });

  it("returns the same fields as ZooKeeper for each command", async () => {
    for (const command of listRecordedCommands("standalone").filter(
      (name) => !skippedCommandPattern.test(name),
    )) {
      const { status, body } = await server.request(`/commands/${command}?traceMask=127`);
      expect(status, command).to.equal(200);
      const [actual, recorded] = [parseShape(body), parseShape(readRecordedResponse("standalone", command))];
      // The recording used a different zoo.cfg.
      if (command === "initial_configuration") continue;
      // ZooKeeper returns these fields in a different order on each run.
      if (command.startsWith("stat") || command === "server_stats")
        expect(sortFields(actual), command).to.deep.equal(sortFields(recorded));
      else expect(actual, command).to.deep.equal(recorded);
    }
  });

  it("matches ZooKeeper's status codes for every command name, alias and HTTP method", async () => {
    for (const [requestLine, recorded] of readRecordedStatuses("standalone")) {
      if (requestLine === "(list)") continue;
      const [method = "", command = "", , , ...authorization] = requestLine.split(" ");
      const authHeaders = authorization.length > 0 ? { authorization: authorization.join(" ") } : {};
      const { status, headers, body } = await server.request(`/commands/${command}`, {
        method,
        headers: authHeaders,
      });
      const [expectedStatus, expectedType] = statusOverrides[requestLine] ?? recorded;
      expect(status, requestLine).to.equal(expectedStatus);
      if (expectedType !== null) expect(headers["content-type"], requestLine).to.equal(expectedType);
      const recordedCommand = recorded[2];
      if (
        statusOverrides[requestLine] !== undefined ||
        recordedCommand === undefined ||
        recordedCommand === ""
      )
        continue;
      if (recordedCommand.startsWith("{")) expect(body, requestLine).to.equal(recordedCommand);
      else expect(JSON.parse(body), requestLine).to.include({ command: recordedCommand });
    }
  });

  it("lists the commands at /commands in the same HTML format as ZooKeeper", async () => {
    const recorded = readGoldenText("admin/standalone/_list.html");
    const { body, headers } = await server.request("/commands");
    const addedLinks = adminCommands
      .map(({ names: [name] }) => `<a href="/commands/${name}">${name}</a>`)
      .filter((link) => !recorded.includes(link));
    expect(body.split("\n")).to.include.members(addedLinks);
    const actual = body.split("\n").filter((line) => !addedLinks.includes(line));
    const recordedLines = recorded.split("\n");
    expect(actual.filter((line) => line !== "<br/>")).to.deep.equal(
      recordedLines.filter((line) => line !== "<br/>"),
    );
    expect(headers["x-content-type-options"]).to.equal("nosniff");
  });
});

/** Sorts fields recursively. */
function sortFields(shape: unknown): unknown {
  if (!Array.isArray(shape)) return shape;
  return shape.map(sortFields).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
}
