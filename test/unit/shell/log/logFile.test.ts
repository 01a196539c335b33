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
import { LogFile, reopenLogFiles } from "../../../../src/shell/log/logFile.ts";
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

  /** Writes one line after the other until a condition holds. */
  async function writeUntil(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      file.write(`line ${++count}\n`);
      await delay(1);
    }
  }

  const isThere = (): boolean => existsSync(path) && readFileSync(path).length > 0;

  it("goes on under its path after the file was moved, and loses no line", async () => {
    await writeUntil(isThere);
    renameSync(path, join(folder, "moved"));
    await writeUntil(isThere);
    await file.close();
    const all = [...linesIn("moved"), ...linesIn("server.log")];
    expect(all).to.deep.equal(Array.from({ length: count }, (_, i) => `line ${i + 1}`));
    expect(reports).to.deep.equal([]);
  });

  it("rolls as it is told: size, number and names of older files", async () => {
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

  it("creates the file again after somebody has removed it", async function () {
    skipUnless(this, "posix");
    await writeUntil(isThere);
    rmSync(path);
    await writeUntil(isThere);
    await file.close();
    expect(linesIn("server.log").at(-1)).to.equal(`line ${count}`);
  });

  it("goes on at the beginning of a file that was emptied", async () => {
    await writeUntil(isThere);
    truncateSync(path);
    await writeUntil(isThere);
    await file.close();
    expect(readFileSync(path, "utf8")).to.match(/^line \d+\n/);
  });

  it("opens the file again when it is told to, before any further line", async () => {
    await writeUntil(isThere);
    renameSync(path, join(folder, "moved"));
    expect(reopenLogFiles()).to.equal(1);
    while (!existsSync(path)) await delay(1);
    file.write("the next line\n");
    await file.close();
    expect(linesIn("server.log")).to.deep.equal(["the next line"]);
  });

  it("goes on in the moved file, and says so once, if it cannot open another one", async function () {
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
