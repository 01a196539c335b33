import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect } from "chai";
import { programChecksum } from "../../../src/cli/launch/builtProgram.ts";

const run = promisify(execFile);
const program = fileURLToPath(new URL("../../../dist/bin/zabra.js", import.meta.url));
const folder = dirname(program);
const golden = fileURLToPath(new URL("../../golden/disk/all_txns/data/version-2/", import.meta.url));

/** Tests the program as built by `npm ci`. It is bundled into a single file, which must be complete. */
describe("the built program", () => {
  before(() => {
    if (!existsSync(program)) throw new Error("dist/bin/zabra.js is missing: run npm run build");
  });

  it("prints logs and snapshots", async () => {
    const log = await run(process.execPath, [program, "txnlog", "--json", `${golden}log.1`]);
    expect(log.stdout).to.include('"type":"createTTL"');
    const snapshot = await run(process.execPath, [program, "snapshot", `${golden}snapshot.0`]);
    expect(snapshot.stdout).to.include("/zookeeper/quota");
  });

  it("starts with the V8 code cache from the build", async function () {
    if (programChecksum(new Uint8Array(0)) === null) {
      process.stdout.write("skipped: only Node 20.15 and later tell whose the compiled code is\n");
      return this.skip();
    }
    // Use a separate process. The code cache depends on V8 flags, which other tests may have changed in this
    // one.
    const look = `
      const { readFileSync } = require("node:fs");
      const { Script } = require("node:vm");
      import("../src/cli/launch/builtProgram.js").then(({ programChecksum }) => {
        for (const name of ["program", "tools"]) {
          const source = readFileSync(name + ".js");
          const kept = readFileSync(name + ".cache");
          const { cachedDataRejected } = new Script(source.toString("latin1"), { cachedData: kept.subarray(0, -4) });
          console.log(name, kept.readUInt32BE(kept.length - 4) === programChecksum(source), cachedDataRejected);
        }
      });`;
    const { stdout } = await run(process.execPath, ["-e", look], { cwd: folder });
    expect(stdout, "if Node was changed since: run npm run build").to.equal(
      "program true false\ntools true false\n",
    );
  });

  it("runs a CLI tool without the server bundle, even after -D arguments", async () => {
    const copy = mkdtempSync(join(tmpdir(), "zabra-bundle-"));
    try {
      cpSync(folder, copy, { recursive: true });
      rmSync(join(copy, "program.js"));
      const { stdout } = await run(process.execPath, [join(copy, "zabra.js"), "-Da=b", "shell", "--help"]);
      expect(stdout).to.include("Usage: zabra shell");
    } finally {
      rmSync(copy, { recursive: true });
    }
  });

  it("reports an unsupported Node version, using only syntax that Node 12 can parse", async () => {
    const old = `Object.defineProperty(process.versions, "node", { value: "18.19.0" }); require("./zabra.js");`;
    const failure: unknown = await run(process.execPath, ["-e", old], { cwd: folder }).catch(
      (error: unknown) => error,
    );
    expect(failure).to.include({ code: 1, stderr: "Zabra needs Node 20 or later; this is Node 18.19.0\n" });
    expect(readFileSync(program, "utf8")).to.not.match(/\?\?|\?\.[\w[(]|require\("node:|\s#\w/);
  });

  it("fails with a clear error when it is imported on an unsupported Node version", async () => {
    const old = `Object.defineProperty(process.versions, "node", { value: "18.19.0" });
      import("../package/index.js").catch((error) => console.log(error.message));`;
    const { stdout } = await run(process.execPath, ["-e", old], { cwd: folder });
    expect(stdout).to.equal("Zabra needs Node 20 or later; this is Node 18.19.0\n");
  });

  it("ignores a code cache from another Node version, which could crash the process", () => {
    const source = new Uint8Array([1, 2, 3]);
    const here = programChecksum(source);
    const { version } = process;
    Object.defineProperty(process, "version", { value: "v20.20.1", configurable: true });
    try {
      expect(programChecksum(source)).to.not.equal(here);
    } finally {
      Object.defineProperty(process, "version", { value: version, configurable: true });
    }
  });

  it("ignores a code cache from a different program of the same length, and runs without a cache", async () => {
    const copy = mkdtempSync(join(tmpdir(), "zabra-bundle-"));
    try {
      cpSync(folder, copy, { recursive: true });
      const changed = join(copy, "program.js");
      const text = readFileSync(changed, "latin1");
      writeFileSync(changed, text.replaceAll("A server for clients of", "A surfer for clients of"), "latin1");
      const help = async (): Promise<string> =>
        (await run(process.execPath, [join(copy, "zabra.js"), "--help"])).stdout;
      expect(await help()).to.include("A surfer for clients of");
      rmSync(join(copy, "program.cache"));
      expect(await help()).to.include("A surfer for clients of");
    } finally {
      rmSync(copy, { recursive: true });
    }
  });

  it("reports its version", async () => {
    const { stdout } = await run(process.execPath, [program, "--version"]);
    expect(stdout).to.match(/^zabra \d+\.\d+\.\d+ /);
  });
});
