import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { runInNewContext } from "node:vm";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { build } from "esbuild";

const folder = fileURLToPath(new URL("../../dist/package/", import.meta.url));

describe("the built client library", () => {
  before(() => {
    if (!existsSync(`${folder}client.js`)) throw new Error("dist/package is missing: run npm run build");
  });

  it("loads no server code and shares its error classes with the main package", async () => {
    const look = `
      const client = require("./client.js");
      const files = Object.keys(require.cache).map((path) => require("node:path").basename(path));
      const all = require("./index.js");
      const errors = Object.keys(client).filter((name) => name.endsWith("Error"));
      const others = errors.filter((name) => client[name] !== all[name]);
      console.log(JSON.stringify({ files, errors: errors.length, others }));`;
    const { stdout } = await promisify(execFile)(process.execPath, ["-e", look], { cwd: folder });
    const { files, errors, others } = JSON.parse(stdout) as Record<string, unknown>;
    expect(files).to.have.members(["client.js", "session.js", "sessionRuntime.js", "errors.js"]);
    expect(errors).to.be.greaterThan(30);
    expect(others).to.deep.equal([]);
  });

  it("loads when `now` is an own property of `performance`, as on Bun", async () => {
    const look = `
      const { performance } = require("node:perf_hooks");
      const prototype = Object.getPrototypeOf(performance);
      const { now } = prototype;
      delete prototype.now;
      performance.now = () => now.call(performance);
      console.log(typeof require("./index.js").startServer, typeof require("./client.js").connect);`;
    const { stdout } = await promisify(execFile)(process.execPath, ["-e", look], { cwd: folder });
    expect(stdout.trim()).to.equal("function function");
  });

  /** For each recipe, a string that appears only in that recipe's code. */
  const words = [
    "__READ__",
    "lease-",
    "-receipt",
    "doubleBarrier",
    "queue-",
    "latch-",
    "joinGroup",
    "cacheTree",
  ];

  it("bundles to under 25 KB compressed and excludes recipes that are not imported", async () => {
    const bundled = async (names: string): Promise<string> => {
      const stdin = { contents: `export { ${names} } from "zabra/client";`, resolveDir: folder + "../.." };
      const { outputFiles } = await build({ stdin, bundle: true, write: false, minify: true, format: "esm" });
      return outputFiles[0].text;
    };
    const plain = await bundled("connect, NoNodeError");
    expect(gzipSync(plain).length).to.be.below(25_000);
    expect(words.filter((word) => plain.includes(word))).to.deep.equal([]);
    const one = await bundled("connect, semaphore");
    expect(words.filter((word) => one.includes(word))).to.deep.equal(["lease-"]);
  });

  it("includes all recipes in /client.js and none in the console's bundle", () => {
    const found = (name: string): string[] => {
      const code = readFileSync(`${folder}../console/${name}`, "utf8");
      return [...words, "./client.js"].filter((word) => code.includes(word));
    };
    expect(found("client.js")).to.deep.equal(words);
    expect(found("console.js")).to.deep.equal([]);
  });

  it("resolves as zabra/client, and to the browser build when bundled for browsers", async () => {
    const look = `
      import { connect, NoNodeError } from "zabra/client";
      import * as all from "zabra";
      import { startTestServer } from "zabra/testing";
      console.log(typeof connect, NoNodeError === all.NoNodeError, typeof startTestServer);`;
    const words = ["--input-type=module", "-e", look];
    const { stdout } = await promisify(execFile)(process.execPath, words, { cwd: folder + "../.." });
    expect(stdout.trim()).to.equal("function true function");
    for (const code of [
      `import { connect } from "zabra/client"; connect("a:1").catch(({ message }) => tell(message));`,
      `require("zabra/client").connect("a:1").catch(({ message }) => tell(message));`,
    ]) {
      const stdin = { contents: code, resolveDir: folder + "../.." };
      const { outputFiles } = await build({ stdin, bundle: true, write: false });
      const refusal = new Promise((tell) => {
        const { Reflect, Symbol, TextEncoder, TextDecoder } = globalThis;
        // Simulate a DOM test environment, which has both browser and Node globals.
        const process = {};
        runInNewContext(outputFiles[0].text, { Reflect, Symbol, TextEncoder, TextDecoder, process, tell });
      });
      expect(await refusal).to.match(
        /^"a:1" is no WebSocket, and a browser opens nothing else; write a URL .* @jest-environment node/,
      );
    }
  });
});
