import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server } from "node:net";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { closeConnection } from "../../src/cli/transfer/interruption.ts";
import { connect as connectClient } from "../../src/client/node/nodeClient.ts";
import { startServer } from "../../src/index.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { getGoldenDiskPath } from "../harness/goldenDisk.ts";
import { skipUnless } from "../harness/platform.ts";
import { spawnCli } from "./cliProcess.ts";

const argsByStep: Record<string, (address: string) => string[]> = {
  "export connects": (address) => ["export", "--server", address],
  "export downloads": (address) => ["export", `http://${address}`],
  "import connects": (address) => ["import", "-", "--yes", "--server", address],
  "restore connects": (address) => ["restore", getGoldenDiskPath("snap_checked/data"), "--server", address],
  "restore downloads": (address) => ["restore", `http://${address}`, "--server", address],
};

describe("a command that waits for an unresponsive server", () => {
  let server: Server;

  beforeEach(async () => {
    server = createServer((socket) => socket.resume().on("error", () => {})).listen(0, "127.0.0.1");
    await once(server, "listening");
  });
  afterEach(() => void server.close());

  for (const [step, getArgs] of Object.entries(argsByStep))
    it(`stops at the first SIGINT while ${step}`, async function () {
      skipUnless(this, "signals");
      const child = spawnCli(...getArgs(`127.0.0.1:${(server.address() as AddressInfo).port}`));
      child.stdin.end('{"path":"/app"}\n');
      server.once("connection", () => child.kill("SIGINT"));
      const [stderr] = await Promise.all([text(child.stderr), once(child, "exit")]);
      expect(stderr).to.include("interrupted").and.not.include("Retrying");
      expect(child.exitCode).to.equal(1);
    });
});

describe("a command whose server stops responding", () => {
  for (const [step, args, lastRequestText, message] of [
    ["export reads", ["export", "--path", "/app"], "/", "the export is incomplete"],
    ["import reads", ["import", "-", "--yes"], "/", "no changes were made"],
    ["import writes", ["import", "-", "--yes"], "new value", "stopped before completion"],
  ] as const)
    it(`stops at the first SIGINT while ${step}`, async function () {
      skipUnless(this, "signals");
      const server = await startServer();
      let isFrozen = false;
      // Forwards requests until one contains the given text, and then interrupts the command.
      const proxy = createServer((socket) => {
        const upstream = connect(server.port, "127.0.0.1").on("error", () => {});
        upstream.pipe(socket);
        socket.on("error", () => {}).on("close", () => upstream.destroy());
        socket.on("data", (bytes: Buffer) => {
          if (isFrozen) return;
          isFrozen = bytes.includes(lastRequestText);
          if (isFrozen) child.kill("SIGINT");
          else upstream.write(bytes);
        });
      }).listen(0, "127.0.0.1");
      await once(proxy, "listening");
      const child = spawnCli(...args, "--server", `127.0.0.1:${(proxy.address() as AddressInfo).port}`);
      child.stdin.end('{"path":"/app","data":"new value"}\n');
      const [stderr] = await Promise.all([text(child.stderr), once(child, "exit")]);
      proxy.close();
      await server.stop();
      expect(stderr).to.include(message);
      expect(child.exitCode).to.equal(1);
    });
});

describe("closeConnection", () => {
  it("does not wait for the session timeout if the server is unresponsive", async () => {
    const server = await startTestServer({ config: { maxSessionTimeout: 3_600_000 } });
    const zk = await connectClient(server.connectString, { sessionTimeoutMs: 3_600_000 });
    await server.fault({ do: "silence" });
    await closeConnection(zk);
    const sessions = await server.sessions();
    await server.stop();
    expect(sessions, "the close request did not reach the server").to.have.length(1);
  });
});
