import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import type { FileHandle } from "../../../../src/core/storage/fileSystem.ts";
import { runServer } from "../../../../src/server/server.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { OpenLogs, timedFileSystem } from "../../../../src/server/disk/syncTimes.ts";
import { nodeFileSystem } from "../../../../src/server/disk/nodeFileSystem.ts";
import { healthStatus, healthText, liveness, readiness } from "../../../../src/server/views/healthAnswer.ts";
import { makeCertificate } from "../../../support/certificates.ts";
import { logTo } from "../../../support/logTo.ts";

describe("health of a running server", () => {
  it("reports readiness and liveness with the server's identity through shutdown", async () => {
    const { config } = loadConfig({ overrides: { port: "0", host: "127.0.0.1", memory: true } });
    const server = await runServer(config, { log: logTo([]) });
    const { health, address } = server;
    const ports = { clientPort: address.port, secureClientPort: -1 };
    const identity = { serverId: 0, ...ports, role: "standalone" };
    const ready = readiness(health);
    expect(ready).to.deep.equal({ ready: true, reasons: [], codes: [], ...identity });
    expect(healthStatus(ready)).to.equal(200);
    expect(healthText(ready)).to.equal("ready\n");
    expect(liveness(health)).to.deep.equal({ live: true, reasons: [], codes: [], ...identity });

    const stopped = server.stop();
    expect(readiness(health)).to.deep.include({ ready: false, codes: ["stopping"] });
    expect(healthStatus(liveness(health))).to.equal(200);
    await stopped;
    const ended = readiness(health);
    expect(healthStatus(ended)).to.equal(503);
    expect(healthText(ended)).to.equal("not ready\nthe server has ended\n");
    expect(healthText(liveness(health))).to.equal("not live\nthe server has ended\n");
  });
});

describe("health of a server with an expired certificate", () => {
  it("reports the expiration but stays ready, since other clients are still served", async () => {
    const folder = await mkdtemp(join(tmpdir(), "zabra-expired-"));
    const keyStore = join(folder, "own.pem");
    await writeFile(keyStore, makeCertificate({ until: "2020" }).pem);
    const keys = { secureClientPort: "0", "ssl.keyStore.location": keyStore, "ssl.clientAuth": "none" };
    const { config } = loadConfig({ keys, overrides: { port: "0", host: "127.0.0.1", memory: true } });
    const server = await runServer(config, { log: logTo([]) });
    const answer = readiness(server.health);
    expect(answer).to.deep.include({ ready: true, codes: ["certificate_expired"] });
    expect(healthStatus(answer)).to.equal(200);
    expect(healthText(answer)).to.match(/^ready\nthe certificate for clients has expired: .*\n$/);
    expect(server.health.certificateEnds().clients).to.equal(Date.parse("2020") + 1000);
    await server.stop();
    await rm(folder, { recursive: true });
  });
});

describe("OpenLogs", () => {
  it("reports how long the current fsync has been running", async () => {
    let finish: (error: Error | null) => void = () => undefined;
    const file = { datasync: (done: typeof finish) => void (finish = done), close: async () => undefined };
    const open = async (): Promise<FileHandle> => file as unknown as FileHandle;
    const logs = new OpenLogs();
    const syncs: number[] = [];
    const timed = timedFileSystem({ ...nodeFileSystem, open }, (ms) => syncs.push(ms), logs);
    const log = await timed.open("/data/log.1", "w");
    expect(logs.syncingMs).to.equal(0);
    log.datasync(() => undefined);
    const before = logs.syncingMs;
    await new Promise((resolve) => setImmediate(resolve));
    expect(logs.syncingMs).to.be.above(before);
    finish(null);
    expect(logs.syncingMs).to.equal(0);
    expect(syncs).to.have.length(1);

    log.datasync(() => undefined);
    await log.close();
    expect(logs.syncingMs).to.equal(0);
  });
});
