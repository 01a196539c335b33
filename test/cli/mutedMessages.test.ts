import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { build } from "esbuild";
import { loadDataDir } from "../../src/cli/storedData/dataDirLoader.ts";
import { withProgress } from "../../src/cli/terminal/progress.ts";
import { connect } from "../../src/client/node/nodeClient.ts";
import { startServer } from "../../src/index.ts";
import { getGoldenDiskPath, withGoldenCopy } from "../harness/goldenDisk.ts";
import { fileURLToPath, join } from "../harness/portablePaths.ts";
import { sampleCases } from "../harness/sampling.ts";

const repoRoot = fileURLToPath(new URL("../..", import.meta.url));
const buildDir = join(repoRoot, "node_modules", ".cache", "zabra", `muted-${process.pid}`);

/** Code that is prepended to every module to replace all error and startup messages with "x". */
const mutePrelude = `
class MutedError extends Error { constructor(_text, options) { super("x", options); } }
const muted = (listener, name) => (_text, ...details) => listener[name]("x", ...details);
`;

/**
 * Bundles the CLI and returns the bundle's path. If `isMuted` is true, error and startup messages are
 * replaced with "x".
 */
async function buildProgram(isMuted: boolean): Promise<string> {
  const outfile = join(buildDir, isMuted ? "muted.mjs" : "plain.mjs");
  const muteMessages = (source: string): string =>
    mutePrelude +
    source
      .replace(/\bextends Error\b/g, "extends MutedError")
      .replace(
        /(?<![.#])\b(events|listener)\.(warn|onWarning|onProgress)(?:\.bind\(\1\)|(?=\())/g,
        'muted($1, "$2")',
      )
      .replace(/this\.(#?(?:reason|hint|text)) = (reason|hint|joinMessage\(.*\));/g, 'this.$1 = $2 && "x";');
  await build({
    entryPoints: [join(repoRoot, "src/main.ts")],
    outfile,
    bundle: true,
    platform: "node",
    format: "esm",
    packages: "external",
    logLevel: "error",
    plugins: [
      {
        name: "mute",
        setup: (pluginBuild) =>
          pluginBuild.onLoad({ filter: /[\\/]src[\\/].*\.ts$/ }, ({ path }) => {
            const source = readFileSync(path, "utf8");
            return { contents: isMuted ? muteMessages(source) : source, loader: "ts" };
          }),
      },
    ],
  });
  return outfile;
}

interface RunResult {
  /** The exit code, or null if the program was killed by a signal. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

async function run(program: string, args: readonly string[]): Promise<RunResult> {
  const child = spawn(process.execPath, [program, ...args], {
    timeout: 60_000,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  return { code: child.exitCode, stdout, stderr };
}

/**
 * Returns the size of each file under a directory, with the timestamp removed from `before-repair-*` names.
 */
function listFileSizes(path: string): unknown {
  return readdirSync(path, { recursive: true, encoding: "utf8" })
    .map((name) => [name.replace(/(before-repair-)[\dT-]+/, "$1"), statSync(join(path, name))] as const)
    .map(([name, stats]) => `${name} ${stats.isFile() ? stats.size : "directory"}`)
    .toSorted((a, b) => a.localeCompare(b));
}

describe("a CLI build with its error messages replaced by a placeholder", function () {
  this.timeout(300_000);
  let programPaths: readonly string[] = [];

  before(async () => {
    mkdirSync(buildDir, { recursive: true });
    programPaths = await Promise.all([buildProgram(false), buildProgram(true)]);
  });
  after(() => rmSync(buildDir, { recursive: true, force: true }));

  /**
   * Runs `action` against both builds (with and without message text), asserts that the results are equal,
   * and returns the result.
   */
  async function compareBuilds<T>(action: (program: string) => Promise<T>): Promise<T> {
    const [plainResult, mutedResult] = await Promise.all(programPaths.map(action));
    expect(mutedResult).to.deep.equal(plainResult);
    return plainResult;
  }

  const corruptionCases: readonly (readonly [
    name: string,
    set: string,
    damage?: (dataDir: string) => void,
  ])[] = [
    ["a log with a bad checksum", "damaged_bad_crc_mid/data"],
    ["a log with a bad magic number", "damaged_bad_magic/data"],
    [
      "a truncated snapshot",
      "damaged_bad_magic/data",
      (dataDir) => truncateSync(join(dataDir, "snapshot.0"), 200),
    ],
    ["a missing snapshot", "damaged_bad_crc_mid/data", (dataDir) => rmSync(join(dataDir, "snapshot.0"))],
    ["a missing log", "fuzzy/data", (dataDir) => rmSync(join(dataDir, "log.17d9"))],
    [
      "inconsistent epoch files",
      "ensemble_reconfig/server1",
      (dataDir) => writeFileSync(join(dataDir, "acceptedEpoch"), "1"),
    ],
  ];
  for (const [name, fixture, corrupt] of sampleCases(corruptionCases))
    it(`behaves like the normal build when repairing ${name}`, async () => {
      const { fileSizes } = await compareBuilds((program) =>
        withGoldenCopy(fixture, async (copyDir) => {
          corrupt?.(join(copyDir, "version-2"));
          const { code, stdout } = await run(program, ["doctor", copyDir, "--repair", "--yes", "--json"]);
          const { findings } = JSON.parse(stdout);
          const kinds = findings.map(({ kind, weight: severity }: Record<string, unknown>) => [
            kind,
            severity,
          ]);
          return { code, kinds, fileSizes: listFileSizes(copyDir) };
        }),
      );
      expect(JSON.stringify(fileSizes)).to.include("before-repair-");
    });

  it("behaves like the normal build when restoring to an earlier time or zxid", async () => {
    const dataDir = getGoldenDiskPath("fuzzy/data");
    const dirs = { snapshots: join(dataDir, "version-2"), logs: join(dataDir, "version-2") };
    const loadStateAt = (zxid?: bigint) =>
      withProgress("", () => loadDataDir(dirs, zxid === undefined ? undefined : { zxid }));
    const latestState = await loadStateAt();
    const { lastChangeMs } = await loadStateAt(latestState.zxid - 3n);
    const targets = [
      ["--time", new Date(lastChangeMs).toISOString()],
      ["--zxid", `0x${(latestState.zxid - 3n).toString(16)}`],
      // The only earlier snapshot is fuzzy: it contains transactions after the zxid in its name.
      ["--zxid", "0x17d7"],
    ];
    const exitCodes: unknown[] = [];
    for (const targetArgs of targets) {
      const { code } = await compareBuilds(async (program) => {
        const server = await startServer({ config: { "admin.enableServer": false, skipACL: "yes" } });
        const args = [
          "restore",
          dataDir,
          ...targetArgs,
          "--path",
          "/d00",
          "--yes",
          "--server",
          server.connectString,
        ];
        const result = await run(program, args);
        const zk = await connect(server.connectString);
        const children = await zk.children("/");
        await zk.close();
        await server.stop();
        return { code: result.code, state: /znodes up to \w+/.exec(result.stderr)?.[0], children };
      });
      exitCodes.push(code);
    }
    expect(exitCodes).to.deep.equal([0, 0, 1]);
  });

  const startupFailures: readonly (readonly [exitCode: number, name: string, lines: string, set?: string])[] =
    [
      [2, "an invalid setting", "tickTime=abc"],
      [2, "a missing key store", "secureClientPort=0\nssl.keyStore.location=/nowhere.p12"],
      [3, "a dataDir that is not a directory", "dataDir=/etc/hostname"],
      [1, "a non-local bind address", "clientPortAddress=192.0.2.1"],
      [21, "a corrupt log", "", "damaged_bad_crc_mid/data"],
      [21, "a missing snapshot", "", "snapbad_no_snapshot/data"],
    ];
  for (const [exitCode, name, configLines, fixture = "snap_checked/data"] of sampleCases(startupFailures))
    it(`exits with the same code as the normal build if startup fails because of ${name}`, async () => {
      const code = await compareBuilds((program) =>
        withGoldenCopy(fixture, async (copyDir) => {
          const configFile = join(copyDir, "zoo.cfg");
          writeFileSync(
            configFile,
            `dataDir=${copyDir}\nclientPort=0\nadmin.enableServer=false\n${configLines}\n`,
          );
          return (await run(program, [configFile])).code;
        }),
      );
      expect(code).to.equal(exitCode);
    });

  for (const args of [["doctor", "--nonsense"], ["restore"], ["restore", "/nowhere"], ["export", "/a", "/b"]])
    it(`exits with the same code as the normal build for the invalid command "zabra ${args.join(" ")}"`, async () => {
      const code = await compareBuilds(async (program) => (await run(program, args)).code);
      expect(code).not.to.equal(0);
    });
});
