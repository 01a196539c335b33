import { EventEmitter, once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { logBy } from "../../src/server/log/serverLog.ts";
import { runServer, type Server } from "../../src/server/server.ts";
import { freePorts } from "../support/freePorts.ts";
import { join } from "../support/portablePaths.ts";

describe("ZooKeeper log lines that scripts wait for", () => {
  const logged = new EventEmitter();
  let messages: string[];
  let servers: Server[];
  let directory: string;
  const log = logBy((_level, first, message) => {
    messages.push(typeof first === "string" ? first : (message ?? ""));
    logged.emit("line");
  }, null);

  beforeEach(() => {
    [messages, servers] = [[], []];
    directory = mkdtempSync(join(tmpdir(), "zabra-log-lines-"));
  });
  afterEach(async () => {
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(directory, { recursive: true });
  });

  async function start(id: number, lines: readonly string[]): Promise<Server> {
    const dataDir = join(directory, String(id));
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, "myid"), String(id));
    const file = join(directory, `${id}.cfg`);
    writeFileSync(file, [`dataDir=${dataDir}`, "admin.serverPort=0", ...lines].join("\n"));
    const server = await runServer(loadConfig({ file }).config, { log });
    servers.push(server);
    return server;
  }

  it("announce the ports of a standalone server", async () => {
    const server = await start(1, ["clientPort=0"]);
    const adminPort = await server.adminPort();
    expect(messages).to.include.members([
      `binding to port 0.0.0.0/0.0.0.0:${server.address.port}`,
      `Started AdminServer on address 127.0.0.1, port ${adminPort} and command URL /commands`,
      "ZooKeeper audit is disabled.",
    ]);
  });

  it("announce a member's port before it has a quorum, and its role afterward", async () => {
    const ports = await freePorts(6);
    const members = [0, 1].map(
      (i) => `server.${i + 1}=127.0.0.1:${ports[i]}:${ports[i + 2]};${ports[i + 4]}`,
    );
    const lines = ["initLimit=10", "syncLimit=5", ...members];
    const roleLines = (): string[] => messages.filter((text) => /ELECTION TOOK|^Peer state/.test(text));
    await start(1, lines);
    expect(messages).to.include(`binding to port /0.0.0.0:${ports[4]}`);
    expect(roleLines()).to.deep.equal([]);
    await start(2, lines);
    while (roleLines().length < 4) await once(logged, "line");
    expect(roleLines().map((text) => text.replace(/\d+ MS$/, "n MS"))).to.have.members([
      "LEADING - LEADER ELECTION TOOK - n MS",
      "FOLLOWING - LEADER ELECTION TOOK - n MS",
      "Peer state changed: leading - broadcast",
      "Peer state changed: following - broadcast",
    ]);
  });

  it("are not logged by an embedded server", async () => {
    await (await startServer({ log })).stop();
    expect(messages.join()).to.include("ready: serving").and.not.include("binding to port");
  });
});
