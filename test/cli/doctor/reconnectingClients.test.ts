import { expect } from "chai";
import { createDefaultConnectionArgs } from "../../../src/cli/connection/options.ts";
import { checkHealthConditions } from "../../../src/cli/doctor/healthChecks.ts";
import { diagnoseServers } from "../../../src/cli/doctor/remoteServerChecks.ts";
import { formatVerdict, needsAction } from "../../../src/cli/doctor/reportFormat.ts";
import { parseHealthResponse } from "../../../src/cli/health/healthcheckCommand.ts";
import { withProgress } from "../../../src/cli/terminal/progress.ts";
import { createWaiter } from "../../harness/poll.ts";
import { encodeAcl, RawClient, requests, type RawRequest } from "../../harness/rawClient.ts";
import { AdminTestServer } from "../../unit/server/admin/adminServer.ts";
import { getSingleFinding } from "./testHelpers.ts";

const waitUntil = createWaiter({ timeoutMs: 20_000, intervalMs: 5 });
const oversizedData = Buffer.alloc(1_300_000);

describe("clients that keep reconnecting", function () {
  this.timeout(60_000);
  let server: AdminTestServer;
  beforeEach(async () => {
    server = await AdminTestServer.start(["maxClientCnxns=0"]);
  });
  afterEach(() => server.stop());

  const readJson = async (path: string) => JSON.parse((await server.request(path)).body);
  const waitForCount = (reason: string, count: number): Promise<boolean> =>
    waitUntil(reason, async () => (await readJson("/commands/top_clients")).disconnects[reason] === count);

  async function getWarningText(): Promise<string> {
    const { ready, warnings } = await readJson("/readyz?format=json");
    expect([ready, warnings.length, warnings[0].code]).to.deep.equal([true, 1, "client_reconnecting"]);
    return warnings[0].text;
  }

  /** Connects five times with one session. Each time, sends the request and then drops the connection. */
  async function loop(request: RawRequest, reason: string): Promise<void> {
    let previous: RawClient | undefined;
    for (let count = 1; count <= 5; count++) {
      const client = await RawClient.open(server.port);
      await client.connect(30_000, previous?.sessionId, previous?.password);
      client.submit(request);
      await client.nextFrame();
      client.close();
      await waitForCount(reason, count);
      previous = client;
    }
  }

  async function execute(...setup: readonly RawRequest[]): Promise<void> {
    const client = await RawClient.openSession(server.port);
    for (const request of setup) await client.execute(request);
    await client.closeSession();
  }

  it("names the address, operation and path of an oversized request", async () => {
    await execute(requests.create("/app", ""));
    await loop(requests.setData("/app", oversizedData), "oversized_request");
    expect(await getWarningText()).to.match(
      /^a client at 127\.0\.0\.1 .* setData request for \/app has 1300024 bytes.* jute\.maxbuffer of 1048575$/,
    );
    expect(server.records.find(({ msg }) => msg.startsWith("frame length"))).to.include({
      operation: "setData",
      path: "/app",
    });
    expect(server.warnings).to.have.length(2);
  });

  it("shows the doctor a note, without the address or path on the client port", async () => {
    await execute(requests.create("/app", ""));
    await loop(requests.setData("/app", oversizedData), "oversized_request");
    const args = { ...createDefaultConnectionArgs(), server: `127.0.0.1:${server.port}` };
    const diagnosis = await withProgress("", () => diagnoseServers(args));
    const { cause, next } = getSingleFinding(diagnosis.findings, "client");
    expect(cause).to.match(/: a client keeps reconnecting .* its setData request has 1300024 bytes/);
    expect(next).to.include("raise jute.maxbuffer");
    expect(formatVerdict(diagnosis)).to.include("but a client keeps reconnecting");
    expect(needsAction(diagnosis)).to.equal(false);
  });

  it("shows a path that is not publicly listable only in the log", async () => {
    const writeOnlyAcl = encodeAcl([6, "world", "anyone"]);
    await execute(requests.create("/app", "", 0, writeOnlyAcl), requests.create("/app/secret", ""));
    await loop(requests.setData("/app/secret", oversizedData), "oversized_request");
    expect(await getWarningText()).to.include("request for a znode under /app has");
    expect(server.warnings.at(-1)).to.match(/keeps reconnecting.* \/app\/secret /);
  });

  it("names an oversized listing, which the server defers", async () => {
    const creates = ["a", "b", "c"].map((name) => requests.create(`/big/${name.repeat(400_000)}`, ""));
    await execute(requests.create("/big", ""), ...creates);
    await loop(requests.getChildren2("/big"), "oversized_reply");
    expect(await getWarningText()).to.include("getChildren request for /big, which has 1200100 bytes");
  });

  it("names a znode whose data fits in a request, but not in a reply", async () => {
    await execute(requests.create("/near", Buffer.alloc(1_048_500)));
    await loop(requests.getData("/near"), "oversized_reply");
    expect(await getWarningText()).to.include("getData request for /near, which has 1048588 bytes");
  });

  it("says that the cause is unknown if the client drops its connections", async () => {
    await loop(requests.getData("/"), "client_dropped");
    expect(await getWarningText()).to.include("the cause is unknown");
  });

  it("does not warn about probes, four-letter commands or short-lived clients", async () => {
    for (let count = 0; count < 10; count++) {
      (await RawClient.open(server.port)).close();
      for (const text of ["srvr", "GET / HTTP/1.0\r\n\r\n"]) {
        const probe = await RawClient.open(server.port);
        probe.socket.write(text);
        await probe.nextFrame();
      }
      await execute();
      const impatientClient = await RawClient.openSession(server.port);
      impatientClient.submit(requests.closeSession());
      impatientClient.socket.end();
      (await RawClient.openSession(server.port)).close();
    }
    await waitForCount("no_session", 30);
    await waitForCount("session_ended", 20);
    await waitForCount("client_dropped", 10);
    expect(await readJson("/readyz?format=json")).not.to.have.property("warnings");
  });
});

describe("zabra doctor with a warning of a later release", () => {
  it("prints a note, and does not guess the consequences", () => {
    const response = { ready: true, reasons: [], serverId: 0, warnings: [{ code: "new", text: "text" }] };
    const [finding] = checkHealthConditions(parseHealthResponse(JSON.stringify(response))?.conditions);
    expect(finding).to.include({ weight: "note", loss: "unknown", cause: "text" });
  });
});
