import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { startServer } from "../../../src/index.ts";
import { skipUnless } from "../../harness/platform.ts";
import { zabraArgs } from "../../harness/zabraCommand.ts";
import { runCli } from "../cliProcess.ts";

describe("zabra backup messages", function () {
  this.timeout(20_000);
  let tempDir = "";
  let dataDir = "";
  let backupsDir = "";

  beforeEach(async () => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-backup-messages-"));
    dataDir = join(tempDir, "data");
    backupsDir = join(tempDir, "backups");
    const server = await startServer({ dataDir });
    const zk = await connect(server.connectString);
    await zk.create("/large", "x".repeat(900_000));
    await zk.close();
    await server.stop();
  });
  afterEach(() => rmSync(tempDir, { recursive: true, force: true }));

  it("rejects --server, which would not select the source", async () => {
    const { code, stderr } = await runCli("backup", backupsDir, "--from", dataDir, "--server", "zk1:2181");
    expect(code).to.equal(2);
    expect(stderr).to.include("unknown option --server").and.include("--from");
  });

  it("does not print the password in an AdminServer URL", async () => {
    await using server = createServer((_request, response) => response.writeHead(401).end());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const urls = `http://bob:hunter2@${address},http://eve:hunter2@${address}`;
    for (const args of [
      ["backup", backupsDir, "--from", urls],
      ["export", urls],
      ["restore", urls, "--logs", dataDir],
    ])
      expect((await runCli(...args)).stderr)
        .to.include(`http://${address}`)
        .and.not.include("hunter2");
  });

  it("names the destination if a write fails", function () {
    skipUnless(this, "posix");
    // With --gzip, the snapshots stay below the file size limit, so the copy of the log exceeds it.
    const command = [process.execPath, ...zabraArgs, "backup", backupsDir, "--from", dataDir, "--gzip"];
    const { status, stderr } = spawnSync("/bin/sh", ["-c", 'ulimit -f 512; exec "$@"', "sh", ...command], {
      encoding: "utf8",
    });
    expect(status).to.equal(1);
    expect(stderr).to.include(`cannot write the backup in ${backupsDir}: EFBIG`);
    expect(readdirSync(backupsDir)).to.deep.equal([]);
  });
});
