// Builds a single executable that contains Zabra and Node, for machines without Node.
//
//   npm run binary -- [--platform darwin-arm64] [--node 24]
//
// The output is dist/zabra-<platform>. It uses the current Node executable if the platform and version match,
// and otherwise downloads Node from the npm registry.
import { execFileSync } from "node:child_process";
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { bundleToFile } from "./bundleModules.mjs";
import { canRun, runCommand, runMain } from "./commands.mjs";
import {
  fetchNode,
  findEndOfLife,
  fuse,
  getCurrentNode,
  getExecutableSuffix,
  hostPlatform,
} from "./nodeBinary.mjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const postjectCli = join(root, "node_modules", "postject", "dist", "cli.js");
const postjectArgs = ["--sentinel-fuse", fuse];
const cacheDir = join(root, "node_modules", ".cache", "zabra", "node");

/** Runs a script and suppresses its output unless it fails. */
function runQuietly(nodePath, args, cwd = root) {
  execFileSync(nodePath, args, { cwd, stdio: ["ignore", "ignore", "pipe"] });
}

/**
 * Packs the program's files into a single executable application (SEA) blob. The Node version at `nodePath`
 * must match that of the target executable.
 */
async function buildBlob(buildDir, nodePath, isCrossBuild) {
  await bundleToFile(join(root, "src/cli/launch/singleExecutable.ts"), join(buildDir, "launch.js"), {
    format: "cjs",
  });
  const assets = {};
  for (const [name, script] of [
    ["program", "codeCache.mjs"],
    ["tools", "toolCodeCache.mjs"],
  ]) {
    assets[`${name}.js`] = join(root, "dist", "bin", `${name}.js`);
    if (isCrossBuild) continue;
    assets[`${name}.cache`] = join(buildDir, `${name}.cache`);
    runQuietly(nodePath, [join(root, "scripts", script), assets[`${name}.cache`], `${name}.js`]);
  }
  const config = {
    main: "launch.js",
    output: "blob",
    disableExperimentalSEAWarning: true,
    // A V8 code cache is only valid on the platform that produced it.
    useCodeCache: !isCrossBuild,
    assets,
  };
  writeFileSync(join(buildDir, "sea.json"), JSON.stringify(config));
  // The config uses relative paths, so that the executable does not contain the build directory's path.
  runQuietly(nodePath, ["--experimental-sea-config", "sea.json"], buildDir);
}

async function main() {
  const { values } = parseArgs({ options: { platform: { type: "string" }, node: { type: "string" } } });
  const platform = values.platform ?? hostPlatform;
  const isCrossBuild = platform !== hostPlatform;
  const isCurrentNode = !isCrossBuild && (values.node ?? process.versions.node) === process.versions.node;
  const targetNode = isCurrentNode
    ? getCurrentNode()
    : fetchNode(platform, values.node ?? process.versions.node, cacheDir);
  const endOfLife = findEndOfLife(targetNode.version);
  if (endOfLife !== null)
    process.stderr.write(
      `warning: Node ${targetNode.version} reached its end of life on ${endOfLife}, and receives no security ` +
        "fixes; embed a supported version with --node\n",
    );
  // Build the blob with the target's Node version, because the blob format differs between versions.
  const hostNodePath =
    targetNode.version === process.versions.node
      ? process.execPath
      : fetchNode(hostPlatform, targetNode.version, cacheDir).path;
  execFileSync(process.execPath, [join(root, "scripts/buildIfNeeded.mjs")], { stdio: "inherit" });

  const outputFile = join("dist", `zabra-${platform}${getExecutableSuffix(platform)}`);
  const isMacOs = platform.startsWith("darwin");
  let shouldSign = false;
  mkdirSync(cacheDir, { recursive: true });
  const buildDir = mkdtempSync(join(cacheDir, "build-"));
  try {
    const executable = join(buildDir, "zabra");
    await buildBlob(buildDir, hostNodePath, isCrossBuild);
    copyFileSync(targetNode.path, executable);
    chmodSync(executable, 0o755);
    // Injecting the blob invalidates Node's signature, and macOS kills a program with an invalid signature.
    // Only macOS has codesign.
    shouldSign = isMacOs && canRun("codesign", "--remove-signature", executable);
    const segmentArgs = isMacOs ? ["--macho-segment-name", "NODE_SEA"] : [];
    runQuietly(process.execPath, [
      postjectCli,
      executable,
      "NODE_SEA_BLOB",
      join(buildDir, "blob"),
      ...postjectArgs,
      ...segmentArgs,
    ]);
    if (shouldSign) runCommand(["codesign", "--sign", "-", "--force", executable]);
    renameSync(executable, join(root, outputFile));
  } finally {
    rmSync(buildDir, { recursive: true, force: true });
  }
  const signingHint =
    isMacOs && !shouldSign
      ? `macOS only runs signed executables; sign this one on a Mac with: codesign --sign - --force ${basename(outputFile)}\n`
      : "";
  process.stdout.write(`${outputFile} contains Zabra and Node ${targetNode.version}\n${signingHint}`);
}

await runMain(main);
