import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import type { FileHandle } from "../../../../../src/core/storage/fileSystem.ts";
import {
  formatHealth,
  getHealthStatusCode,
  getLiveness,
  getReadiness,
} from "../../../../../src/server/admin/status/health.ts";
import { loadConfig } from "../../../../../src/server/config/loadConfig.ts";
import { createTimedFileSystem, OpenLogs } from "../../../../../src/server/disk/fsyncTiming.ts";
import { nodeFileSystem } from "../../../../../src/server/disk/nodeFileSystem.ts";
import { runServer } from "../../../../../src/server/server.ts";
import { createCertificate } from "../../../../harness/certificates.ts";
import { createRecordingLogger } from "../../../../harness/recordingLogger.ts";

describe("a running server", () => {
  it("reports readiness and liveness before, during and after shutdown", async () => {
    const { config } = loadConfig({ overrides: { port: "0", host: "127.0.0.1", memory: true } });
    const server = await runServer(config, { log: createRecordingLogger([]) });
    const { healthSources, address } = server;
    const ports = { clientPort: address.port, secureClientPort: -1 };
    const identity = { serverId: 0, ...ports, role: "standalone" };
    const readyReport = getReadiness(healthSources);
    expect(readyReport).to.deep.equal({ ready: true, reasons: [], codes: [], ...identity });
    expect(getHealthStatusCode(readyReport)).to.equal(200);
    expect(formatHealth(readyReport)).to.equal("ready\n");
    expect(getLiveness(healthSources)).to.deep.equal({ live: true, reasons: [], codes: [], ...identity });

    const stopPromise = server.stop();
    expect(getReadiness(healthSources)).to.deep.include({ ready: false, codes: ["stopping"] });
    expect(getHealthStatusCode(getLiveness(healthSources))).to.equal(200);
    await stopPromise;
    const stoppedReport = getReadiness(healthSources);
    expect(getHealthStatusCode(stoppedReport)).to.equal(503);
    expect(formatHealth(stoppedReport)).to.equal("not ready\nthe server has stopped\n");
    expect(formatHealth(getLiveness(healthSources))).to.equal("not live\nthe server has stopped\n");
  });
});

describe("a server with an expired certificate", () => {
  it("stays ready and reports the certificate_expired health code", async () => {
    const dir = await mkdtemp(join(tmpdir(), "zabra-expired-"));
    const keyStorePath = join(dir, "own.pem");
    await writeFile(keyStorePath, createCertificate({ notAfter: "2020" }).pem);
    const settings = {
      secureClientPort: "0",
      "ssl.keyStore.location": keyStorePath,
      "ssl.clientAuth": "none",
    };
    const { config } = loadConfig({
      keys: settings,
      overrides: { port: "0", host: "127.0.0.1", memory: true },
    });
    const server = await runServer(config, { log: createRecordingLogger([]) });
    const report = getReadiness(server.healthSources);
    expect(report).to.deep.include({ ready: true, codes: ["certificate_expired"] });
    expect(getHealthStatusCode(report)).to.equal(200);
    expect(formatHealth(report)).to.match(
      /^ready\nthe certificate presented to clients has expired, so .*\n$/,
    );
    expect(server.healthSources.getCertificateExpiries().clients).to.equal(Date.parse("2020") + 1000);
    await server.stop();
    await rm(dir, { recursive: true });
  });
});

describe("OpenLogs", () => {
  it("reports how long the current fsync has been running", async () => {
    let completeSync: (error: Error | null) => void = () => undefined;
    const file = {
      datasync: (done: typeof completeSync) => void (completeSync = done),
      close: async () => undefined,
    };
    const open = async (): Promise<FileHandle> => file as unknown as FileHandle;
    const openLogs = new OpenLogs();
    const syncDurationsMs: number[] = [];
    const timedFs = createTimedFileSystem(
      { ...nodeFileSystem, open },
      (ms) => syncDurationsMs.push(ms),
      openLogs,
    );
    const logFile = await timedFs.open("/data/log.1", "w");
    expect(openLogs.pendingSyncMs).to.equal(0);
    logFile.datasync(() => undefined);
    const initialPendingSyncMs = openLogs.pendingSyncMs;
    await new Promise((resolve) => setImmediate(resolve));
    expect(openLogs.pendingSyncMs).to.be.above(initialPendingSyncMs);
    completeSync(null);
    expect(openLogs.pendingSyncMs).to.equal(0);
    expect(syncDurationsMs).to.have.length(1);

    logFile.datasync(() => undefined);
    await logFile.close();
    expect(openLogs.pendingSyncMs).to.equal(0);
  });
});
