import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "chai";
import { LogFile, reopenLogFiles } from "../../../../src/server/log/rotatingFile.ts";
import { skipUnless } from "../../../harness/platform.ts";

describe("LogFile", () => {
  let dir: string;
  let path: string;
  let errorMessages: string[];
  let file: LogFile;
  let lineCount: number;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "log-file-"));
    path = join(dir, "server.log");
    errorMessages = [];
    lineCount = 0;
    file = new LogFile(path, { name: "the log", onError: (text) => void errorMessages.push(text) });
  });

  afterEach(async () => {
    await file.close();
    rmSync(dir, { recursive: true });
  });

  const readLines = (name: string): string[] => readFileSync(join(dir, name), "utf8").trimEnd().split("\n");

  /** Writes lines until `isDone` returns true. */
  async function writeUntil(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      file.write(`line ${++lineCount}\n`);
      await delay(1);
    }
  }

  const hasContent = (): boolean => existsSync(path) && readFileSync(path).length > 0;

  it("reopens its path after the file is moved, without losing lines", async () => {
    await writeUntil(hasContent);
    renameSync(path, join(dir, "moved"));
    await writeUntil(hasContent);
    await file.close();
    const allLines = [...readLines("moved"), ...readLines("server.log")];
    expect(allLines).to.deep.equal(Array.from({ length: lineCount }, (_, i) => `line ${i + 1}`));
    expect(errorMessages).to.deep.equal([]);
  });

  it("rotates according to maxFileBytes, maxRotatedFiles and getRotatedPath", async () => {
    await file.close();
    const getRotatedPath = (index: number): string => join(dir, `old.${index}`);
    for (let i = 1; i <= 5; i++) {
      const options = {
        name: "",
        onError: (): void => undefined,
        maxFileBytes: 6,
        maxRotatedFiles: 2,
        getRotatedPath,
      };
      const nextFile = new LogFile(path, options);
      nextFile.write(`line ${i}\n`);
      await nextFile.close();
    }
    expect(readdirSync(dir).toSorted()).to.deep.equal(["old.1", "old.2", "server.log"]);
    expect([...readLines("old.2"), ...readLines("old.1"), ...readLines("server.log")]).to.deep.equal([
      "line 3",
      "line 4",
      "line 5",
    ]);
  });

  for (const [umask, fileMode, directoryMode] of [
    [0o022, 0o640, 0o750],
    [0o002, 0o660, 0o770],
  ])
    it(`gives other users no access, and keeps the group access of umask 0${umask.toString(8)}`, async function () {
      skipUnless(this, "fileModes");
      const previousUmask = process.umask(umask);
      try {
        const options = { name: "", onError: (): void => undefined, maxFileBytes: 1 };
        const nextFile = new LogFile(join(dir, "new", "log"), options);
        for (const line of ["first\n", "second\n"]) nextFile.write(line);
        await nextFile.close();
      } finally {
        process.umask(previousUmask);
      }
      const modes = ["new", "new/log", "new/log.1"].map((name) => statSync(join(dir, name)).mode & 0o777);
      expect(modes).to.deep.equal([directoryMode, fileMode, fileMode]);
    });

  it("recreates the file after it is deleted", async function () {
    skipUnless(this, "posix");
    await writeUntil(hasContent);
    rmSync(path);
    await writeUntil(hasContent);
    await file.close();
    expect(readLines("server.log").at(-1)).to.equal(`line ${lineCount}`);
  });

  it("writes from offset 0 after the file is truncated externally", async () => {
    await writeUntil(hasContent);
    truncateSync(path);
    await writeUntil(hasContent);
    await file.close();
    expect(readFileSync(path, "utf8")).to.match(/^line \d+\n/);
  });

  it("reopens the file when reopenLogFiles() is called", async () => {
    await writeUntil(hasContent);
    renameSync(path, join(dir, "moved"));
    expect(reopenLogFiles()).to.equal(1);
    while (!existsSync(path)) await delay(1);
    file.write("the next line\n");
    await file.close();
    expect(readLines("server.log")).to.deep.equal(["the next line"]);
  });

  it("keeps writing to the moved file if reopening fails", async function () {
    skipUnless(this, "posix");
    await writeUntil(hasContent);
    renameSync(path, join(dir, "moved"));
    mkdirSync(path);
    await writeUntil(() => errorMessages.length > 0);
    await file.close();
    expect(readLines("moved")).to.have.length(lineCount);
    expect(errorMessages).to.have.length(1);
    expect(errorMessages[0]).to.match(
      /^the log: cannot be opened again: .*continuing to log to the moved file/,
    );
  });
});
