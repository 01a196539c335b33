import { EventEmitter, once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { createDelegatingLog } from "../../src/server/log/embeddedLogger.ts";
import { runServer, type Server } from "../../src/server/server.ts";
import { findFreePorts } from "../harness/freePorts.ts";
import { join } from "../harness/portablePaths.ts";

describe("ZooKeeper-compatible startup logging", () => {
  const logEvents = new EventEmitter();
  let messages: string[];
  let servers: Server[];
  let tempDir: string;
  const log = createDelegatingLog((_level, fieldsOrMessage, message) => {
    messages.push(typeof fieldsOrMessage === "string" ? fieldsOrMessage : (message ?? ""));
    logEvents.emit("line");
  }, null);

  beforeEach(() => {
    [messages, servers] = [[], []];
    tempDir = mkdtempSync(join(tmpdir(), "zabra-log-lines-"));
  });
  afterEach(async () => {
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(tempDir, { recursive: true });
  });

  async function startWithConfig(id: number, configLines: readonly string[]): Promise<Server> {
    const dataDir = join(tempDir, String(id));
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, "myid"), String(id));
    const file = join(tempDir, `${id}.cfg`);
    writeFileSync(file, [`dataDir=${dataDir}`, "admin.serverPort=0", ...configLines].join("\n"));
    const server = await runServer(loadConfig({ file }).config, { log });
    servers.push(server);
    return server;
  }

  it("logs the ports of a standalone server", async () => {
    const server = await startWithConfig(1, ["clientPort=0"]);
    const adminPort = await server.getAdminPort();
    expect(messages).to.include.members([
      `binding to port 0.0.0.0/0.0.0.0:${server.address.port}`,
      `Started AdminServer on address 127.0.0.1, port ${adminPort} and command URL /commands`,
      "ZooKeeper audit is disabled.",
      "PrepRequestProcessor (sid:0) started, reconfigEnabled=false",
    ]);
  });

  it("logs an ensemble member's port at startup and its role after the election", async () => {
    const ports = await findFreePorts(6);
    const serverLines = [0, 1].map(
      (i) => `server.${i + 1}=127.0.0.1:${ports[i]}:${ports[i + 2]};${ports[i + 4]}`,
    );
    const configLines = ["initLimit=10", "syncLimit=5", ...serverLines];
    const getRoleLines = (): string[] => messages.filter((text) => /ELECTION TOOK|^Peer state/.test(text));
    await startWithConfig(1, configLines);
    expect(messages).to.include(`binding to port /0.0.0.0:${ports[4]}`);
    expect(getRoleLines()).to.deep.equal([]);
    await startWithConfig(2, configLines);
    while (getRoleLines().length < 4) await once(logEvents, "line");
    expect(getRoleLines().map((text) => text.replace(/\d+ MS$/, "n MS"))).to.have.members([
      "LEADING - LEADER ELECTION TOOK - n MS",
      "FOLLOWING - LEADER ELECTION TOOK - n MS",
      "Peer state changed: leading - broadcast",
      "Peer state changed: following - broadcast",
    ]);
  });

  it("is disabled in an embedded server", async () => {
    await (await startServer({ log })).stop();
    expect(messages.join()).to.include("ready: serving").and.not.include("binding to port");
  });
});
