import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { findEndOfLife } from "../../../scripts/nodeBinary.mjs";
import { hashFile, verifyChecksums, writeChecksums } from "../../../scripts/release/checksums.mjs";
import { describeRelease } from "../../../scripts/release/tag.mjs";
import { buildSbom, toNodeComponent, writeSbom } from "../../../scripts/sbom.mjs";

const repoRoot = fileURLToPath(new URL("../../..", import.meta.url));

describe("the release scripts", () => {
  let tempDir: string;
  let root: string;

  function git(...args: string[]): string {
    const env = { PATH: process.env["PATH"], GIT_CONFIG_NOSYSTEM: "1" };
    const options = ["-c", "user.name=a", "-c", "user.email=a@example.com"];
    return execFileSync("git", [...options, ...args], { cwd: root, env, encoding: "utf8", stdio: "pipe" });
  }

  function commit(changelog: string, tag?: string): void {
    writeFileSync(join(root, "CHANGELOG.md"), `# Changelog\n\n${changelog}\n`);
    git("add", ".");
    git("commit", "--allow-empty", "--message=change");
    if (tag !== undefined) git("tag", "--message=release", tag);
  }

  function runStep(name: string, tag: string): { status: number | null; stderr: string } {
    const env = { ...process.env, GITHUB_REF_NAME: tag };
    const script = join(repoRoot, "scripts", "release", `${name}.mjs`);
    return spawnSync(process.execPath, [script], { cwd: root, env, encoding: "utf8" });
  }

  /** Writes what `npm run release -- file` leaves for the last job, and returns its directory. */
  function writeJobOutput(platform: string, nodeVersion: string, version = "1.2.3"): string {
    const directory = join(root, "dist", "platforms", platform);
    mkdirSync(directory, { recursive: true });
    const files = [`zabra-1.2.3-${platform}`, "licences.txt"].map((name, index) => {
      writeFileSync(join(directory, name), `${name} of ${platform}`);
      const components = index === 0 ? [toNodeComponent(nodeVersion)] : [];
      return { name, components, sha256: hashFile(join(directory, name)) };
    });
    writeSbom(join(directory, "sbom.cdx.json"), buildSbom({ name: "zabra", version }, files));
    writeChecksums(directory, readdirSync(directory));
    return directory;
  }

  before(function () {
    if (spawnSync("git", ["--version"]).status === 0) return;
    process.stdout.write("skipped: git is not installed\n");
    this.skip();
  });

  beforeEach(() => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-release-"));
    root = join(tempDir, "checkout");
    mkdirSync(join(root, "src"), { recursive: true });
    cpSync(join(repoRoot, ".gitattributes"), join(root, ".gitattributes"));
    writeFileSync(join(root, "src", "gitArchive.txt"), "$Format:%H$\n$Format:%D$\n");
    writeFileSync(join(root, "package.json"), JSON.stringify({ name: "zabra", version: "1.2.3" }));
    git("init");
  });

  afterEach(() => rmSync(tempDir, { recursive: true, force: true }));

  it("accepts a tag that matches package.json and the changelog", () => {
    commit("## Next\n\n## 1.2.3\n\n- New.\n\n## 1.2.2\n\n- Old.", "v1.2.3");
    writeFileSync(join(root, "untracked.txt"), "");
    const notes = "# Zabra 1.2.3\n\n- New.\n";
    assert.deepEqual(describeRelease(root), { version: "1.2.3", buildVersion: "1.2.3", notes });
    assert.equal(runStep("verify", "v1.2.3").status, 0);
  });

  for (const [title, changelog, tag, message] of [
    ["for another version", "## 1.2.3\n\n- New.", "v1.2.4", /"v1.2.4" does not match the version 1.2.3/],
    ["without release notes", "## 1.2.30\n\n- New.", "v1.2.3", /has no text below "## 1.2.3"/],
    ["with changes under Next", "## Next\n\n- New.\n\n## 1.2.3\n\n- Old.", "v1.2.3", /below "## Next"/],
  ] as const)
    it(`rejects a tag ${title}`, () => {
      commit(changelog, tag);
      assert.throws(() => describeRelease(root), message);
      const { status, stderr } = runStep("verify", tag);
      assert.match(stderr, message);
      assert.equal(status, 1);
    });

  it("marks a commit after the tag as a development build, which the workflow rejects", () => {
    commit("## 1.2.3\n\n- Old.", "v1.2.3");
    commit("## Next\n\n- New.\n\n## 1.2.3\n\n- Old.");
    const { buildVersion, notes } = describeRelease(root);
    assert.equal(buildVersion, `1.2.3+dev.${git("rev-parse", "HEAD").slice(0, 8)}`);
    assert.match(notes, /development build.*\n\n- New\.\n$/);
    assert.match(runStep("verify", "v1.2.3").stderr, /is not checked out/);
  });

  it("marks a modified checkout of the tag as a development build, which the workflow rejects", () => {
    commit("## 1.2.3\n\n- New.", "v1.2.3");
    appendFileSync(join(root, "package.json"), "\n");
    assert.match(describeRelease(root).buildVersion, /^1\.2\.3\+dev\.[0-9a-f]{8}\.dirty$/);
    assert.match(runStep("verify", "v1.2.3").stderr, /differs from the tag/);
  });

  it("recognizes a release in a Git archive, but not in a plain copy of the files", () => {
    commit("## 1.2.3\n\n- New.", "v1.2.3");
    git("archive", "--prefix=archive/", "--output=../archive.tar", "HEAD");
    execFileSync("tar", ["-xf", "archive.tar"], { cwd: tempDir });
    assert.equal(describeRelease(join(tempDir, "archive")).buildVersion, "1.2.3");
    rmSync(join(root, ".git"), { recursive: true });
    assert.equal(describeRelease(root).buildVersion, "1.2.3+dev");
  });

  it("combines the jobs' artifacts, and writes a separate SBOM for each executable", () => {
    commit("## 1.2.3\n\n- New.", "v1.2.3");
    writeJobOutput("linux-x64", "24.1.0");
    writeJobOutput("darwin-arm64", "24.2.0");
    assert.equal(runStep("collect", "v1.2.3").stderr, "");
    const releaseDir = join(root, "dist", "release");
    assert.deepEqual(verifyChecksums(releaseDir), [
      "NOTES.md",
      "licences-darwin-arm64.txt",
      "licences-linux-x64.txt",
      "sbom.cdx.json",
      "zabra-1.2.3-darwin-arm64",
      "zabra-1.2.3-darwin-arm64.cdx.json",
      "zabra-1.2.3-linux-x64",
      "zabra-1.2.3-linux-x64.cdx.json",
    ]);
    const listNodeVersions = (name: string): string[] | null =>
      readFileSync(join(releaseDir, name), "utf8").match(/(?<=nodejs:node\.js:)[\d.]+/g);
    assert.deepEqual(listNodeVersions("zabra-1.2.3-linux-x64.cdx.json"), ["24.1.0"]);
    assert.deepEqual(listNodeVersions("sbom.cdx.json")?.toSorted(), ["24.1.0", "24.2.0"]);
  });

  it("rejects a job's artifact that does not match its checksum", () => {
    commit("## 1.2.3\n\n- New.", "v1.2.3");
    appendFileSync(join(writeJobOutput("linux-x64", "24.1.0"), "zabra-1.2.3-linux-x64"), "corrupt");
    assert.match(runStep("collect", "v1.2.3").stderr, /linux-x64 is missing or does not match SHA256SUMS/);
  });

  it("rejects a job that produced a development build", () => {
    commit("## 1.2.3\n\n- New.", "v1.2.3");
    writeJobOutput("linux-x64", "24.1.0", "1.2.3+dev");
    assert.match(runStep("collect", "v1.2.3").stderr, /contains version 1\.2\.3\+dev, not 1\.2\.3/);
  });
});

describe("the release workflow", () => {
  it("has no expression in a shell command", () => {
    const { jobs }: { jobs: Record<string, { steps: { run?: string }[] }> } = parse(
      readFileSync(join(repoRoot, ".github", "workflows", "release.yml"), "utf8"),
    );
    const commands = Object.values(jobs).flatMap(({ steps }) => steps.flatMap(({ run }) => run ?? []));
    assert.notEqual(commands.length, 0);
    assert.deepEqual(
      commands.filter((command) => command.includes("${{")),
      [],
    );
  });
});

describe("findEndOfLife", () => {
  it("returns the date once a Node version receives no more fixes", () => {
    assert.equal(findEndOfLife("20.20.2", new Date("2026-04-30T12:00Z")), null);
    assert.equal(findEndOfLife("20.20.2", new Date("2026-05-01T12:00Z")), "2026-04-30");
    assert.equal(findEndOfLife("99.0.0", new Date("2026-05-01T12:00Z")), null);
  });
});
