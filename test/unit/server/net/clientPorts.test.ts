import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { expect } from "chai";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { FileReserve } from "../../../../src/server/limits/fileReserve.ts";
import { ClientPorts } from "../../../../src/server/net/clientPorts.ts";
import { makeCertificate } from "../../../support/certificates.ts";
import { logTo } from "../../../support/logTo.ts";

describe("ClientPorts", () => {
  it("keeps listening after an accept error", async () => {
    const { config } = loadConfig({ keys: {}, overrides: { port: "0", memory: true } });
    const warnings: string[] = [];
    const none = (): void => undefined;
    const log = logTo(warnings);
    const files = new FileReserve(log, false);
    const listening: Server[] = [];
    const { listen } = Server.prototype;
    Server.prototype.listen = function (this: Server, ...words: unknown[]): Server {
      listening.push(this);
      return Reflect.apply(listen, this, words) as Server;
    };
    const ports = new ClientPorts(
      config,
      log,
      { refused: none, extraBytes: () => 0, answer: () => null },
      none,
      none,
      files,
    );
    try {
      await ports.listen();
    } finally {
      Server.prototype.listen = listen;
    }
    for (let time = 0; time < 2; time++) listening[0].emit("error", new Error("accept ENOBUFS"));
    expect(warnings, "one line in a while, however many connections are lost").to.have.length(1);
    expect(warnings[0]).to.include("ENOBUFS");
    await ports.close();
  });

  it("drops TLS clients before the handshake while not serving, if configured to do so", async () => {
    const folder = mkdtempSync(join(tmpdir(), "zabra-early-"));
    writeFileSync(join(folder, "own.pem"), makeCertificate().pem);
    const keys = {
      secureClientPort: "0",
      "ssl.keyStore.location": join(folder, "own.pem"),
      "ssl.clientAuth": "none",
      "netty.server.earlyDropSecureConnectionHandshakes": "true",
    };
    const { config } = loadConfig({ keys, overrides: { port: "0", memory: true } });
    const log = logTo([]);
    let refused = 0;
    const host = { refused: () => void refused++, extraBytes: () => 0, answer: () => null };
    const none = (): void => undefined;
    const ports = new ClientPorts(config, log, host, none, none, new FileReserve(log, false));
    await ports.listen();
    const { securePort } = ports.address;
    try {
      const early = connect(securePort, "127.0.0.1").resume();
      await once(early, "close");
      expect(refused).to.equal(1);
      ports.open();
      const served = connectTls({ port: securePort, host: "127.0.0.1", rejectUnauthorized: false });
      await once(served, "secureConnect");
      served.destroy();
      expect(refused).to.equal(1);
    } finally {
      await ports.close();
      rmSync(folder, { recursive: true });
    }
  });
});
