import {
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { ChangeDetector } from "../../../../src/server/disk/changeDetector.ts";

describe("ChangeDetector", () => {
  const names = [
    "log.9",
    "log.1a",
    "snapshot.0",
    "snapshot.19.gz",
    "historyId",
    "sessionSecret",
    "currentEpoch",
  ];
  let root: string;
  let dir: string;
  let zxid: bigint | undefined;
  let detector: ChangeDetector;

  async function collectAnswers(count: number): Promise<string> {
    let answers = "";
    while (answers.length < count) answers += (await detector.needsCheck()) ? "C" : "-";
    return answers;
  }

  beforeEach(async () => {
    root = mkdtempSync(join(tmpdir(), "zabra-changes-"));
    dir = join(root, "version-2");
    mkdirSync(dir);
    for (const name of names) writeFileSync(join(dir, name), "data");
    zxid = 0x1an;
    detector = new ChangeDetector([dir], () => zxid);
    expect(await collectAnswers(5)).to.equal("CCCC-");
  });

  afterEach(() => rmSync(root, { recursive: true }));

  it("requests every tenth check while nothing changes", async () => {
    expect(await collectAnswers(20)).to.equal("--------C---------C-");
  });

  const changes: Record<string, () => void> = {
    "a write": () => (zxid = 0x1bn),
    "an election": () => (zxid = undefined),
    "a failed check": () => detector.reset(),
    "a change to the directory": () => {
      // The directory's timestamp may be as recent as the clock's resolution allows.
      const { ctimeMs } = statSync(dir);
      do utimesSync(dir, 1, 1);
      while (statSync(dir).ctimeMs === ctimeMs);
    },
    "the directory has been renamed": () => renameSync(dir, `${dir}.old`),
    "the newest log has been deleted": () => rmSync(join(dir, "log.1a")),
  };
  for (const name of names.filter((name) => !["log.9", "snapshot.0"].includes(name)))
    changes[`${name} has been emptied`] = () => truncateSync(join(dir, name));
  for (const [title, change] of Object.entries(changes))
    it(`requests two checks after ${title}`, async () => {
      change();
      expect(await collectAnswers(2)).to.equal("CC");
    });

  it("follows a new log", async () => {
    writeFileSync(join(dir, "log.1b"), "data");
    zxid = 0x1bn;
    expect(await collectAnswers(5)).to.equal("CCCC-");
    truncateSync(join(dir, "log.1b"));
    expect(await collectAnswers(1)).to.equal("C");
  });
});
