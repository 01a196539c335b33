import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "chai";
import { LogFile, reopenLogFiles } from "../../../../src/server/log/logFile.ts";
import { skipUnless } from "../../../support/platform.ts";

describe("LogFile", () => {
  let folder: string;
  let path: string;
  let reports: string[];
  let file: LogFile;
  let count: number;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "log-file-"));
    path = join(folder, "server.log");
    reports = [];
    count = 0;
    file = new LogFile(path, { name: "the log", report: (text) => void reports.push(text) });
  });

  afterEach(async () => {
    await file.close();
    rmSync(folder, { recursive: true });
  });

  const linesIn = (name: string): string[] => readFileSync(join(folder, name), "utf8").trimEnd().split("\n");

  /** Keeps writing lines until a condition holds. */
  async function writeUntil(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      file.write(`line ${++count}\n`);
      await delay(1);
    }
  }

  const isThere = (): boolean => existsSync(path) && readFileSync(path).length > 0;

  it("reopens its path after the file is moved, without losing lines", async () => {
    await writeUntil(isThere);
    renameSync(path, join(folder, "moved"));
    await writeUntil(isThere);
    await file.close();
    const all = [...linesIn("moved"), ...linesIn("server.log")];
    expect(all).to.deep.equal(Array.from({ length: count }, (_, i) => `line ${i + 1}`));
    expect(reports).to.deep.equal([]);
  });

  it("rotates with the configured size, file count and file names", async () => {
    await file.close();
    const olderPath = (index: number): string => join(folder, `old.${index}`);
    for (let i = 1; i <= 5; i++) {
      const options = {
        name: "",
        report: (): void => undefined,
        fileBytesMax: 6,
        olderFilesMax: 2,
        olderPath,
      };
      const next = new LogFile(path, options);
      next.write(`line ${i}\n`);
      await next.close();
    }
    expect(readdirSync(folder).toSorted()).to.deep.equal(["old.1", "old.2", "server.log"]);
    expect([...linesIn("old.2"), ...linesIn("old.1"), ...linesIn("server.log")]).to.deep.equal([
      "line 3",
      "line 4",
      "line 5",
    ]);
  });

  it("recreates the file after it is deleted", async function () {
    skipUnless(this, "posix");
    await writeUntil(isThere);
    rmSync(path);
    await writeUntil(isThere);
    await file.close();
    expect(linesIn("server.log").at(-1)).to.equal(`line ${count}`);
  });

  it("continues at the start of a truncated file", async () => {
    await writeUntil(isThere);
    truncateSync(path);
    await writeUntil(isThere);
    await file.close();
    expect(readFileSync(path, "utf8")).to.match(/^line \d+\n/);
  });

  it("reopens the file on request before writing the next line", async () => {
    await writeUntil(isThere);
    renameSync(path, join(folder, "moved"));
    expect(reopenLogFiles()).to.equal(1);
    while (!existsSync(path)) await delay(1);
    file.write("the next line\n");
    await file.close();
    expect(linesIn("server.log")).to.deep.equal(["the next line"]);
  });

  it("keeps writing to the moved file and reports it once if reopening fails", async function () {
    skipUnless(this, "posix");
    await writeUntil(isThere);
    renameSync(path, join(folder, "moved"));
    mkdirSync(path);
    await writeUntil(() => reports.length > 0);
    await file.close();
    expect(linesIn("moved")).to.have.length(count);
    expect(reports).to.have.length(1);
    expect(reports[0]).to.match(/^the log: cannot be opened again: .*the lines go on into the file/);
  });
});
