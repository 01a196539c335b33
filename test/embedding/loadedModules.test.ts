import { execFile } from "node:child_process";
import { statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect } from "chai";

const distUrl = new URL("../../dist/", import.meta.url);

/**
 * Starts a server from a built entry point in a new process. Returns the scripts that V8 compiled, as paths
 * relative to dist or as `node:` names.
 */
async function listLoadedModules(entry: string): Promise<string[]> {
  const script = `
    import(${JSON.stringify(new URL(entry, distUrl))}).then(async ({ startServer }) => {
      await (await startServer()).stop();
      const session = new (require("node:inspector").Session)();
      session.connect();
      session.on("Debugger.scriptParsed", ({ params }) => console.log(params.url));
      session.post("Debugger.enable");
      session.disconnect();
    });`;
  const { stdout } = await promisify(execFile)(process.execPath, ["-e", script]);
  return stdout.split("\n").map((url) => url.replace(distUrl.href, ""));
}

/** The modules of each subsystem that is loaded on demand, without those that every server needs. */
const subsystems = {
  disk: /^src\/(core\/storage|server\/disk)\/(?!(committedLog|errors|fileNames|memoryStorage|serverDisk|snapshotScheduler)\.js)/,
  peer: /^src\/(core\/zab\/(?!quorum\/)|server\/peers\/(?!electionHistory\.js))/,
  TLS: /^src\/server\/tls\/|^node:tls$/,
  HTTP: /^src\/(console\/|server\/admin\/(?!fourLetter\/|status\/))|^node:https?$/,
};

describe("an in-memory server", () => {
  let modules: string[];

  before(async () => {
    modules = await listLoadedModules("src/index.js");
    expect(modules).to.include.members(["src/server/server.js", "node:net"]);
  });

  for (const [name, pattern] of Object.entries(subsystems))
    it(`loads no ${name} module`, () => {
      expect(modules.filter((path) => pattern.test(path))).to.deep.equal([]);
    });

  it("loads only the server chunk of the package", async () => {
    const loaded = await listLoadedModules("package/index.js");
    const files = loaded.filter((path) => path.startsWith("package/"));
    expect([...new Set(files)]).to.have.members(
      ["index", "server", "serverRuntime", "errors"].map((name) => `package/${name}.js`),
    );
    expect(loaded.filter((path) => /^node:(tls|https?)$/.test(path))).to.deep.equal([]);
    // This only catches a bundler that puts everything into the first chunk, which doubles its size.
    expect(statSync(fileURLToPath(new URL("package/server.js", distUrl))).size).to.be.below(1_500_000);
  });
});
