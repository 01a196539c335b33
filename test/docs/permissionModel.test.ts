import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";

const root = fileURLToPath(new URL("../..", import.meta.url));
const guide = readFileSync(join(root, "docs/embedding.md"), "utf8").replaceAll("\r\n", "\n");
const [inMemoryExample, persistentExample] = Array.from(
  guide.matchAll(/^```js\n(.*?)^```/gms),
  ([, code]) => code,
);

/** Returns the guide's arguments for `node`, adjusted for this Node version as the guide describes. */
function readNodeArgs(): string[] {
  const args = /^node (--permission .*)$/m.exec(guide)?.[1].split(" ") ?? [];
  const flags = process.allowedNodeEnvironmentFlags;
  if (flags.has("--allow-net")) return ["--allow-net", ...args];
  return flags.has("--permission") ? args : args.with(0, "--experimental-permission");
}

describe("the embedding guide under Node's permission model", function () {
  this.timeout(60_000);
  let projectDir = "";

  before(() => {
    projectDir = realpathSync(mkdtempSync(join(tmpdir(), "zabra-permission-")));
    // The package is copied because the permission does not cover the target of a link.
    for (const name of ["package.json", "dist/package"])
      cpSync(join(root, name), join(projectDir, "node_modules/zabra", name), { recursive: true });
  });
  after(() => rmSync(projectDir, { recursive: true, force: true }));

  function runExample(code: string, extraArgs: readonly string[] = []): { stdout: string; stderr: string } {
    writeFileSync(join(projectDir, "app.mjs"), code);
    const env = { ...process.env, NODE_OPTIONS: "", TMPDIR: projectDir, TEMP: projectDir };
    return spawnSync(process.execPath, [...extraArgs, ...readNodeArgs()], {
      cwd: projectDir,
      env,
      encoding: "utf8",
    });
  }

  it("runs an in-memory server", () => {
    const { stdout, stderr } = runExample(inMemoryExample);
    expect(stdout, stderr).to.equal("/greeting\n");
  });

  it("rejects a data directory with the documented message", () => {
    const [, message] = /rejects with `(.*?)`/.exec(guide) ?? [];
    expect(runExample(persistentExample, ["--allow-fs-write=*"]).stderr).to.include(message);
  });
});
