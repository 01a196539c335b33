import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect } from "chai";
import { programChecksum } from "../../../src/cli/launch/bundleLoader.ts";

const execFileAsync = promisify(execFile);
const programPath = fileURLToPath(new URL("../../../dist/bin/zabra.js", import.meta.url));
const binDir = dirname(programPath);
const goldenDir = fileURLToPath(new URL("../../golden/disk/all_txns/data/version-2/", import.meta.url));

/** Checks that the bundle built by `npm ci` includes everything that the CLI needs. */
describe("the bundled CLI", () => {
  before(() => {
    if (!existsSync(programPath)) throw new Error("dist/bin/zabra.js is missing: run npm run build");
  });

  it("runs the txnlog and snapshot commands", async () => {
    const txnlogResult = await execFileAsync(process.execPath, [
      programPath,
      "txnlog",
      "--json",
      `${goldenDir}log.1`,
    ]);
    expect(txnlogResult.stdout).to.include('"type":"createTTL"');
    const snapshotResult = await execFileAsync(process.execPath, [
      programPath,
      "snapshot",
      `${goldenDir}snapshot.0`,
    ]);
    expect(snapshotResult.stdout).to.include("/zookeeper/quota");
  });

  it("ships with a code cache that V8 accepts", async function () {
    if (programChecksum(new Uint8Array(0)) === null) {
      process.stdout.write("skipped: verifying the code cache requires Node 20.15 or later\n");
      return this.skip();
    }
    // Use a separate process. The code cache depends on V8 flags, which other tests may have changed in this
    // process.
    const script = `
      const { readFileSync } = require("node:fs");
      const { Script } = require("node:vm");
      import("../src/cli/launch/bundleLoader.js").then(({ programChecksum }) => {
        for (const name of ["program", "tools"]) {
          const source = readFileSync(name + ".js");
          const kept = readFileSync(name + ".cache");
          const { cachedDataRejected } = new Script(source.toString("latin1"), { cachedData: kept.subarray(0, -4) });
          console.log(name, kept.readUInt32BE(kept.length - 4) === programChecksum(source), cachedDataRejected);
        }
      });`;
    const { stdout } = await execFileAsync(process.execPath, ["-e", script], { cwd: binDir });
    expect(stdout, "run npm run build if the Node version has changed since the last build").to.equal(
      "program true false\ntools true false\n",
    );
  });

  it("runs zabra shell without loading the server bundle", async () => {
    const copyDir = mkdtempSync(join(tmpdir(), "zabra-bundle-"));
    try {
      cpSync(binDir, copyDir, { recursive: true });
      rmSync(join(copyDir, "program.js"));
      const { stdout } = await execFileAsync(process.execPath, [
        join(copyDir, "zabra.js"),
        "-Da=b",
        "shell",
        "--help",
      ]);
      expect(stdout).to.include("Usage: zabra shell");
    } finally {
      rmSync(copyDir, { recursive: true });
    }
  });

  it("runs a command although a file has its name", async () => {
    const cwd = mkdtempSync(join(tmpdir(), "zabra-bundle-"));
    const run = (...args: string[]) => execFileAsync(process.execPath, [programPath, ...args], { cwd });
    try {
      for (const name of ["tree", "completion", "help"]) writeFileSync(join(cwd, name), "hi\n");
      for (const line of ["tree -h", "completion bash", "help ls", "help"])
        expect((await run(...line.split(" "))).stdout, line).to.include("zabra");
    } finally {
      rmSync(cwd, { recursive: true });
    }
  });

  it("exits with a clear error on an unsupported Node version", async () => {
    const oldNodeScript = `Object.defineProperty(process.versions, "node", { value: "18.19.0" }); require("./zabra.js");`;
    const failure: unknown = await execFileAsync(process.execPath, ["-e", oldNodeScript], {
      cwd: binDir,
    }).catch((error: unknown) => error);
    expect(failure).to.include({
      code: 1,
      stderr: "Zabra requires Node 20.8 or later, but found Node 18.19.0\n",
    });
    expect(readFileSync(programPath, "utf8")).to.not.match(/\?\?|\?\.[\w[(]|require\("node:|\s#\w/);
  });

  it("throws a clear error if the package is imported on an unsupported Node version", async () => {
    const oldNodeScript = `Object.defineProperty(process.versions, "node", { value: "18.19.0" });
      import("../package/index.js").catch((error) => console.log(error.message));`;
    const { stdout } = await execFileAsync(process.execPath, ["-e", oldNodeScript], { cwd: binDir });
    expect(stdout).to.equal("Zabra requires Node 20.8 or later, but found Node 18.19.0\n");
  });

  it("ignores a code cache from another Node version", () => {
    const source = new Uint8Array([1, 2, 3]);
    const currentChecksum = programChecksum(source);
    const { version } = process;
    Object.defineProperty(process, "version", { value: "v20.20.1", configurable: true });
    try {
      expect(programChecksum(source)).to.not.equal(currentChecksum);
    } finally {
      Object.defineProperty(process, "version", { value: version, configurable: true });
    }
  });

  it("ignores a stale code cache even if the source has the same length", async () => {
    const copyDir = mkdtempSync(join(tmpdir(), "zabra-bundle-"));
    try {
      cpSync(binDir, copyDir, { recursive: true });
      const bundlePath = join(copyDir, "program.js");
      const text = readFileSync(bundlePath, "latin1");
      writeFileSync(
        bundlePath,
        text.replaceAll("A server compatible with", "A surfer compatible with"),
        "latin1",
      );
      const readHelp = async (): Promise<string> =>
        (await execFileAsync(process.execPath, [join(copyDir, "zabra.js"), "--help"])).stdout;
      expect(await readHelp()).to.include("A surfer compatible with");
      rmSync(join(copyDir, "program.cache"));
      expect(await readHelp()).to.include("A surfer compatible with");
    } finally {
      rmSync(copyDir, { recursive: true });
    }
  });

  it("reports its version", async () => {
    const { stdout } = await execFileAsync(process.execPath, [programPath, "--version"]);
    expect(stdout).to.match(/^zabra \d+\.\d+\.\d+ /);
  });
});
