import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { AuditFile, ServerAuditLog } from "../../../../src/server/log/auditLog.ts";
import { createLog } from "../../../../src/server/log/logger.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { createRecordingLogger } from "../../../harness/recordingLogger.ts";

describe("ServerAuditLog", () => {
  for (const level of ["warn", "error"] as const)
    it(`reports that the log level ${level} hides successful writes`, () => {
      const lines: string[] = [];
      const destination = { write: (line: string) => void lines.push(line) };
      const log = createLog({ level, terminal: false, destination });
      new ServerAuditLog({ enabled: true, file: null, appender: null }, log).write("n=0", false);
      expect(lines).to.have.length(1);
      expect(lines[0]).to.include(`log level ${level} suppresses audit entries`);
    });
});

describe("AuditFile", () => {
  let dir: string;
  let file: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "audit-"));
    file = join(dir, "audit.log");
  });

  afterEach(() => rmSync(dir, { recursive: true }));

  const readSequenceNumbers = (name: string): number[] =>
    [...readFileSync(join(dir, name), "utf8").matchAll(/: n=(\d+)$/gm)].map(([, n]) => Number(n));

  it("rotates at maxFileBytes and retains 50 rotated files", async () => {
    const warnings: string[] = [];
    for (let i = 0; i < 55; i++) {
      // Each batch of lines fills a file.
      const auditFile = new AuditFile(file, createRecordingLogger(warnings), { maxFileBytes: 100 });
      auditFile.write("INFO", `n=${i * 2}`);
      auditFile.write("ERROR", `n=${i * 2 + 1}`);
      await auditFile.close();
    }
    const rotatedFiles = Array.from({ length: 50 }, (_, i) => `audit.log.${i + 1}`);
    expect(readdirSync(dir).toSorted()).to.deep.equal(["audit.log", ...rotatedFiles].toSorted());
    const allNumbers = [...rotatedFiles.toReversed(), "audit.log"].flatMap(readSequenceNumbers);
    expect(allNumbers).to.deep.equal(
      Array.from({ length: allNumbers.length }, (_, i) => 110 - allNumbers.length + i),
    );
    expect(warnings).to.deep.equal([]);
  });

  it("keeps writing to the current file if rotation fails", async () => {
    const warnings: string[] = [];
    // Make the oldest rotated file a non-empty directory, so that it cannot be removed.
    mkdirSync(join(dir, "audit.log.50", "full"), { recursive: true });
    const auditFile = new AuditFile(file, createRecordingLogger(warnings), { maxFileBytes: 1 });
    for (let i = 0; i < 3; i++) auditFile.write("INFO", `n=${i}`);
    await auditFile.close();
    expect(readSequenceNumbers("audit.log")).to.deep.equal([0, 1, 2]);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.match(/no new file can be begun/);
  });

  it("reports how many lines were dropped because the queue was full", async () => {
    let lostCount = 0;
    const warnings: string[] = [];
    const auditFile = new AuditFile(file, createRecordingLogger(warnings), {
      maxBufferedBytes: 200,
      onLinesDropped: (count) => (lostCount += count),
    });
    for (let i = 0; i < 50; i++) auditFile.write("INFO", `n=${i}`);
    await auditFile.close();
    const writtenNumbers = readSequenceNumbers("audit.log");
    expect(writtenNumbers.length).to.be.within(1, 10);
    expect(lostCount).to.equal(50 - writtenNumbers.length);
    expect(warnings).to.deep.equal([
      `audit.file ${file}: ${50 - writtenNumbers.length} lines were lost because the disk was too slow`,
    ]);
  });

  it("stores a burst of entries that exceeds the buffer of the server log", async () => {
    const auditFile = new AuditFile(file, createRecordingLogger([]));
    const count = 30_000;
    for (let i = 0; i < count; i++) auditFile.write("INFO", `${"x".repeat(1000)}: n=${i}`);
    await auditFile.close();
    const names = readdirSync(dir).toSorted().toReversed();
    expect(names.flatMap(readSequenceNumbers)).to.deep.equal(Array.from({ length: count }, (_, i) => i));
    for (const name of names) expect(statSync(join(dir, name)).size).to.be.below(10.1 * 1024 * 1024);
  });

  it("does not blame a slow disk for lines that a full disk rejected", async function () {
    skipUnless(this, "linux");
    const warnings: string[] = [];
    const auditFile = new AuditFile("/dev/full", createRecordingLogger(warnings));
    auditFile.write("INFO", "n=0");
    await auditFile.close();
    expect(warnings[0]).to.include("ENOSPC");
    expect(warnings.at(-1)).to.include("1 lines were lost because they could not be written");
  });

  it("counts the entries of a hung disk as lost at shutdown, and lets the process exit", function () {
    skipUnless(this, "linux");
    this.timeout(90_000);
    execFileSync("mkfifo", [file]);
    const toUrl = (path: string): string =>
      JSON.stringify(new URL(`../../../../src/${path}`, import.meta.url));
    const script = `
      import { openSync } from "node:fs";
      import { exitProcess } from ${toUrl("node/forceExit.ts")};
      import { AuditFile } from ${toUrl("server/log/auditLog.ts")};
      openSync(${JSON.stringify(file)}, "r+");
      const file = new AuditFile(${JSON.stringify(file)}, console);
      file.write("INFO", "x".repeat(4_000_000));
      await file.close();
      exitProcess(7);`;
    const args = ["--import=tsx", "--input-type=module", "--eval", script];
    const options = { encoding: "utf8", timeout: 60_000, killSignal: "SIGKILL" } as const;
    const { status, stderr } = spawnSync(process.execPath, args, options);
    expect(status).to.equal(7);
    expect(stderr).to.include("1 lines were lost");
  });

  it("flushes pending lines when the process exits abruptly", () => {
    const moduleUrl = new URL("../../../../src/server/log/auditLog.ts", import.meta.url).href;
    const script = `
      import(${JSON.stringify(moduleUrl)}).then(({ AuditFile }) => {
        const file = new AuditFile(${JSON.stringify(file)}, console);
        for (let i = 0; i < 5000; i++) file.write("INFO", "n=" + i);
        process.exit(7);
      });`;
    const { status } = spawnSync(process.execPath, ["--import", "tsx", "--eval", script], {
      encoding: "utf8",
    });
    expect(status).to.equal(7);
    expect(readSequenceNumbers("audit.log")).to.deep.equal(Array.from({ length: 5000 }, (_, i) => i));
  });
});
