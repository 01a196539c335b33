// Installs the package tarball with each package manager and runs it on each Node release line.
//
//   npm run compat:managers -- [manager…]
import { execFileSync, type ExecFileSyncOptions } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { fetchNode, hostPlatform } from "../../../scripts/nodeBinary.mjs";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { ServerCommand } from "../../harness/serverCommand.ts";

const cacheDir = join(repoRoot, "node_modules", ".cache", "zabra");
const dir = realpathSync(mkdtempSync(join(tmpdir(), "zabra-managers-")));
const toolsDir = join(cacheDir, "managers");
const getToolPath = (...path: string[]): string => join(toolsDir, "node_modules", ...path);

/** The supported Node release lines. The latest release of each is tested. */
const nodeMajorVersions = ["20", "22", "24", "26"];
const toolVersions = {
  pnpm: "12.30.1",
  yarn: "1.22.22",
  "@yarnpkg/cli-dist": "4.18.1",
  [`@oven/bun-${hostPlatform}`]: "1.5.0",
};

interface PackageManager {
  /** Command that installs the dependencies in package.json. */
  readonly install: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  /** Whether packages stay in their archives and Node resolves them through Yarn's Plug'n'Play files. */
  readonly isPlugAndPlay?: boolean;
}

const yarn4InstallCommand = [
  process.execPath,
  getToolPath("@yarnpkg", "cli-dist", "bin", "yarn.js"),
  "install",
  // If the variable CI is set, Yarn otherwise refuses to create a lockfile.
  "--no-immutable",
];
const packageManagers: Readonly<Record<string, PackageManager>> = {
  npm: { install: ["npm", "install"] },
  pnpm: {
    install: [process.execPath, getToolPath("pnpm", "bin", "pnpm.mjs"), "install"],
    files: { "pnpm-workspace.yaml": "allowBuilds: { bufferutil: true, koffi: true }\n" },
  },
  yarn1: { install: [process.execPath, getToolPath("yarn", "bin", "yarn.js"), "install"] },
  yarn4: { install: yarn4InstallCommand, files: { ".yarnrc.yml": "nodeLinker: node-modules\n" } },
  "yarn4-pnp": {
    install: yarn4InstallCommand,
    files: { ".yarnrc.yml": "nodeLinker: pnp\n" },
    isPlugAndPlay: true,
  },
  bun: { install: [getToolPath("@oven", `bun-${hostPlatform}`, "bin", "bun"), "install"] },
};

/** A script that embeds a server and prints the same ready message as the `zabra` executable. */
const embedScript = `import { startServer } from "zabra";
const [dataDir] = process.argv.slice(2);
const server = await startServer(dataDir === undefined ? {} : { dataDir });
console.log(JSON.stringify({ port: server.port, msg: "ready: serving" }));
process.once("SIGTERM", () => server.stop());
`;

function run([command, ...args]: readonly string[], options: ExecFileSyncOptions): string {
  return execFileSync(command, args, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
    ...options,
  }).toString();
}

/**
 * Creates a project with the package installed. Returns the directory and environment for running Node in it.
 */
function createProject(name: string, tarball: string): { cwd: string; env: NodeJS.ProcessEnv } {
  const { install: installCommand, files, isPlugAndPlay } = packageManagers[name];
  const cwd = join(dir, name);
  mkdirSync(cwd);
  const dependencies = { zabra: `file:${tarball}` };
  const manifest = { name: "project", version: "1.0.0", private: true, type: "module", dependencies };
  for (const [file, text] of Object.entries({
    "package.json": JSON.stringify(manifest),
    "embed.js": embedScript,
    ...files,
  }))
    writeFileSync(join(cwd, file), text);
  run(installCommand, { cwd });
  const pnpFlags = `--require ${cwd}/.pnp.cjs --experimental-loader ${cwd}/.pnp.loader.mjs`;
  return { cwd, env: { ...process.env, NODE_OPTIONS: isPlugAndPlay === true ? pnpFlags : "" } };
}

/**
 * Returns the command that starts `zabra`. With Plug'n'Play, the script is inside an archive that Node can
 * only read with Yarn's loader.
 */
function getZabraCommand(name: string, cwd: string): string[] {
  if (packageManagers[name].isPlugAndPlay !== true) return [join(cwd, "node_modules", ".bin", "zabra")];
  return ["node", run([...yarn4InstallCommand.slice(0, 2), "bin", "zabra"], { cwd }).trim()];
}

/** Starts a server, writes a znode, restarts the server on the same directory, and reads the znode back. */
async function checkDataSurvivesRestart(
  command: readonly string[],
  spawnOptions: { cwd: string; env: NodeJS.ProcessEnv },
): Promise<void> {
  const firstRun = await ServerCommand.start(command, spawnOptions);
  await firstRun.write("/kept", "over a restart");
  await stopAndAssertCleanExit(firstRun);
  const secondRun = await ServerCommand.start(command, spawnOptions);
  const actual = await secondRun.read("/kept");
  await stopAndAssertCleanExit(secondRun);
  if (actual !== "over a restart") throw new Error(`unexpected data after the restart: ${actual}`);
}

async function stopAndAssertCleanExit(server: ServerCommand): Promise<void> {
  const code = await server.stop();
  if (code !== 0) throw new Error(`the server exited with code ${code}`);
}

async function checkManager(name: string, tarball: string): Promise<void> {
  let project = { cwd: "", env: {} as NodeJS.ProcessEnv };
  await check(`${name} installs`, async () => void (project = createProject(name, tarball)));
  if (project.cwd === "") return;
  const { cwd } = project;
  const zabraCommand = getZabraCommand(name, cwd);
  for (const majorVersion of nodeMajorVersions) {
    const { path: nodePath, version } = fetchNode(hostPlatform, majorVersion, join(cacheDir, "node"));
    const getDataDir = (kind: string): string => join(cwd, `${kind}-${majorVersion}`);
    const spawnOptions = {
      cwd,
      env: { ...project.env, PATH: [dirname(nodePath), process.env["PATH"]].join(delimiter) },
    };
    await check(`${name}, Node ${version}: runs the executable`, () =>
      checkDataSurvivesRestart(
        [...zabraCommand, "--port", "0", "--data-dir", getDataDir("program")],
        spawnOptions,
      ),
    );
    await check(`${name}, Node ${version}: embeds a persistent server`, () =>
      checkDataSurvivesRestart(["node", "embed.js", getDataDir("embedded")], spawnOptions),
    );
    await check(`${name}, Node ${version}: embeds an in-memory server`, async () => {
      const server = await ServerCommand.start(["node", "embed.js"], spawnOptions);
      await server.write("/a", "b");
      await stopAndAssertCleanExit(server);
    });
  }
}

const packages = Object.entries(toolVersions).map(([name, version]) => `${name}@${version}`);
run(["npm", "install", "--prefix", toolsDir, "--ignore-scripts", "--force", "--no-save", ...packages], {});
const tarball = join(
  dir,
  run(["npm", "pack", "--silent", "--pack-destination", dir], { cwd: repoRoot }).trim(),
);
const selectedManagers = process.argv.slice(2);
for (const name of selectedManagers.length > 0 ? selectedManagers : Object.keys(packageManagers))
  await checkManager(name, tarball);
finishAndExit(dir);
