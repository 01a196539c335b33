import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { runInNewContext } from "node:vm";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { build } from "esbuild";

const packageDir = fileURLToPath(new URL("../../dist/package/", import.meta.url));

describe("the built client library", () => {
  before(() => {
    if (!existsSync(`${packageDir}client.js`)) throw new Error("dist/package is missing: run npm run build");
  });

  it("loads no server code", async () => {
    const script = `
      const client = require("./client.js");
      const files = Object.keys(require.cache).map((path) => require("node:path").basename(path));
      const all = require("./index.js");
      const errors = Object.keys(client).filter((name) => name.endsWith("Error"));
      const others = errors.filter((name) => client[name] !== all[name]);
      console.log(JSON.stringify({ files, errors: errors.length, others }));`;
    const { stdout } = await promisify(execFile)(process.execPath, ["-e", script], { cwd: packageDir });
    const {
      files,
      errors: errorCount,
      others: mismatchedErrorNames,
    } = JSON.parse(stdout) as Record<string, unknown>;
    expect(files).to.have.members(["client.js", "session.js", "sessionRuntime.js", "errors.js"]);
    expect(errorCount).to.be.greaterThan(30);
    expect(mismatchedErrorNames).to.deep.equal([]);
  });

  it("loads if performance.now is an own property, as it is on Bun", async () => {
    const script = `
      const { performance } = require("node:perf_hooks");
      const prototype = Object.getPrototypeOf(performance);
      const { now } = prototype;
      delete prototype.now;
      performance.now = () => now.call(performance);
      console.log(typeof require("./index.js").startServer, typeof require("./client.js").connect);`;
    const { stdout } = await promisify(execFile)(process.execPath, ["-e", script], { cwd: packageDir });
    expect(stdout.trim()).to.equal("function function");
  });

  /** For each recipe, a string that appears only in that recipe's code. */
  const recipeMarkers = [
    "__READ__",
    "lease-",
    "-receipt",
    "doubleBarrier",
    "queue-",
    "latch-",
    "joinGroup",
    "cacheTree",
  ];

  it("lets a bundler drop the recipes that are not imported", async () => {
    const buildBundle = async (exportNames: string): Promise<string> => {
      const stdin = {
        contents: `export { ${exportNames} } from "zabra/client";`,
        resolveDir: packageDir + "../..",
      };
      const { outputFiles } = await build({ stdin, bundle: true, write: false, minify: true, format: "esm" });
      return outputFiles[0].text;
    };
    const baseBundle = await buildBundle("connect, NoNodeError");
    // About twice the actual size. This only catches a large dependency that is included by accident.
    expect(gzipSync(baseBundle).length).to.be.below(50_000);
    expect(recipeMarkers.filter((marker) => baseBundle.includes(marker))).to.deep.equal([]);
    const semaphoreBundle = await buildBundle("connect, semaphore");
    expect(recipeMarkers.filter((marker) => semaphoreBundle.includes(marker))).to.deep.equal(["lease-"]);
  });

  it("runs every entry point in an ES module bundle", async function () {
    if (typeof process.getBuiltinModule !== "function") {
      process.stdout.write("skipped: an ES module bundle needs Node.js 20.16 or 22.3\n");
      return this.skip();
    }
    const contents = `
      import { lock, NoNodeError, startServer } from "zabra";
      import { connect } from "zabra/client";
      import { OpCode } from "zabra/protocol";
      import { startTestServer } from "zabra/testing";
      const ensemble = await startTestServer({ servers: 3 });
      const config = { "zabra.console": true, "admin.enableServer": true, "admin.serverPort": 0 };
      const server = await startServer({ port: 0, dataDir: "data", config });
      for (const address of [ensemble.connectString, \`ws://127.0.0.1:\${server.adminPort}/zk\`]) {
        const zk = await connect(address);
        const { path } = await lock(zk, "/lock", { data: "held" });
        const error = await zk.get("/missing").catch((reason) => reason);
        console.log(String((await zk.get(path)).data), error instanceof NoNodeError, OpCode.getData);
        await zk.close();
      }
      await Promise.all([ensemble.stop(), server.stop()]);`;
    const cwd = mkdtempSync(join(tmpdir(), "zabra-bundle-"));
    try {
      const stdin = { contents, resolveDir: packageDir + "../.." };
      await build({ stdin, bundle: true, platform: "node", format: "esm", outfile: join(cwd, "app.mjs") });
      const { stdout } = await promisify(execFile)(process.execPath, ["app.mjs"], { cwd });
      expect(stdout).to.equal("held true 4\n".repeat(2));
    } finally {
      rmSync(cwd, { recursive: true });
    }
  });

  it("includes the recipes in client.js but not in console.js", () => {
    const findMarkers = (name: string): string[] => {
      const code = readFileSync(`${packageDir}../console/${name}`, "utf8");
      return [...recipeMarkers, "./client.js"].filter((marker) => code.includes(marker));
    };
    expect(findMarkers("client.js")).to.deep.equal(recipeMarkers);
    expect(findMarkers("console.js")).to.deep.equal([]);
  });

  it("resolves zabra/client to the Node or browser build depending on the target", async () => {
    const script = `
      import { connect, NoNodeError } from "zabra/client";
      import * as all from "zabra";
      import { startTestServer } from "zabra/testing";
      console.log(typeof connect, NoNodeError === all.NoNodeError, typeof startTestServer);`;
    const args = ["--input-type=module", "-e", script];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: packageDir + "../.." });
    expect(stdout.trim()).to.equal("function true function");
    for (const code of [
      `import { connect } from "zabra/client"; connect("a:1").catch(({ message }) => tell(message));`,
      `require("zabra/client").connect("a:1").catch(({ message }) => tell(message));`,
    ]) {
      const stdin = { contents: code, resolveDir: packageDir + "../.." };
      const { outputFiles } = await build({ stdin, bundle: true, write: false });
      const errorMessage = new Promise((resolve) => {
        const { Reflect, Symbol, TextEncoder, TextDecoder } = globalThis;
        // Simulate a DOM test environment, which has both browser and Node globals.
        const process = {};
        runInNewContext(outputFiles[0].text, {
          Reflect,
          Symbol,
          TextEncoder,
          TextDecoder,
          process,
          tell: resolve,
        });
      });
      expect(await errorMessage).to.match(
        /^browsers require a WebSocket URL, got "a:1"; use a URL .* @jest-environment node/,
      );
    }
  });
});
