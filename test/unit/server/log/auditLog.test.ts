import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { AuditFile } from "../../../../src/server/log/auditLog.ts";
import { logTo } from "../../../support/logTo.ts";

describe("AuditFile", () => {
  let folder: string;
  let file: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "audit-"));
    file = join(folder, "audit.log");
  });

  afterEach(() => rmSync(folder, { recursive: true }));

  const numbersIn = (name: string): number[] =>
    [...readFileSync(join(folder, name), "utf8").matchAll(/: n=(\d+)$/gm)].map(([, n]) => Number(n));

  it("rotates a full file and keeps ten older files", async () => {
    const troubles: string[] = [];
    for (let i = 0; i < 15; i++) {
      // Each batch of lines fills a file.
      const audit = new AuditFile(file, logTo(troubles), { fileBytesMax: 100 });
      audit.write("INFO", `n=${i * 2}`);
      audit.write("ERROR", `n=${i * 2 + 1}`);
      await audit.close();
    }
    const older = Array.from({ length: 10 }, (_, i) => `audit.log.${i + 1}`);
    expect(readdirSync(folder).toSorted()).to.deep.equal(["audit.log", ...older].toSorted());
    const all = [...older.toReversed(), "audit.log"].flatMap(numbersIn);
    expect(all).to.deep.equal(Array.from({ length: all.length }, (_, i) => 30 - all.length + i));
    expect(troubles).to.deep.equal([]);
  });

  it("keeps writing to the full file if rotation fails", async () => {
    const troubles: string[] = [];
    // The oldest file is a directory, so it cannot be removed.
    mkdirSync(join(folder, "audit.log.10", "full"), { recursive: true });
    const audit = new AuditFile(file, logTo(troubles), { fileBytesMax: 1 });
    for (let i = 0; i < 3; i++) audit.write("INFO", `n=${i}`);
    await audit.close();
    expect(numbersIn("audit.log")).to.deep.equal([0, 1, 2]);
    expect(troubles).to.have.length(1);
    expect(troubles[0]).to.match(/no new file can be begun/);
  });

  it("reports how many lines were dropped because the queue was full", async () => {
    const troubles: string[] = [];
    const audit = new AuditFile(file, logTo(troubles), { waitingUnitsMax: 200 });
    for (let i = 0; i < 50; i++) audit.write("INFO", `n=${i}`);
    await audit.close();
    const written = numbersIn("audit.log");
    expect(written.length).to.be.within(1, 10);
    expect(troubles).to.deep.equal([
      `audit.file ${file}: ${50 - written.length} lines were lost, because the disk took too long`,
    ]);
  });

  it("flushes pending lines when the process exits abruptly", () => {
    const module = new URL("../../../../src/server/log/auditLog.ts", import.meta.url).href;
    const program = `
      import(${JSON.stringify(module)}).then(({ AuditFile }) => {
        const file = new AuditFile(${JSON.stringify(file)}, console);
        for (let i = 0; i < 5000; i++) file.write("INFO", "n=" + i);
        process.exit(7);
      });`;
    const { status } = spawnSync(process.execPath, ["--import", "tsx", "--eval", program], {
      encoding: "utf8",
    });
    expect(status).to.equal(7);
    expect(numbersIn("audit.log")).to.deep.equal(Array.from({ length: 5000 }, (_, i) => i));
  });
});
