// Runs the steps of .github/workflows/release.yml on Linux x64, each job in a new clone of a tag:
//
//   npx tsx compat/deployments/platforms/releaseWorkflow.ts
//
// The GitHub CLI uploads to a local mock. Jobs for other platforms are cross-builds, with a stub for
// codesign. They omit the Debian package and the image, and only QEMU runs one of their executables.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { parse } from "yaml";
import { fetchNode, hostPlatform } from "../../../scripts/nodeBinary.mjs";
import { check, finishAndExit, totals } from "../../../test/harness/results.ts";
import { copyCheckout, getCacheDir, getSkipReason, run, skipIfNeeded } from "../containers/commands.ts";
import { helmPackages, installCondaPackages } from "../containers/kubernetesTools.ts";
import { createOfflinePodmanEnv } from "../containers/offlinePodman.ts";
import { getPodmanSkipReason, unsharePrefix } from "../containers/podman.ts";
import { startGithubMock } from "./githubMock.ts";

type Values = Readonly<Record<string, string>>;

interface Step {
  readonly uses?: string;
  readonly with?: Values;
  readonly run?: string;
  readonly env?: Values;
}

interface Job {
  readonly strategy?: { readonly matrix: { readonly include: readonly Values[] } };
  readonly env?: Values;
  readonly steps: readonly Step[];
}

skipIfNeeded(hostPlatform === "linux-x64" ? null : "requires Linux on x64");
skipIfNeeded(getSkipReason("git", "dpkg-deb", "javac", "mvn") ?? getPodmanSkipReason());
for (const packages of [helmPackages, ["gh=2.102.0"], ["syft=1.44.0"]]) installCondaPackages(packages);
const version = "9.8.7-rc.1";
const tempDir = mkdtempSync(join(tmpdir(), "zabra-workflow-"));
const originDir = join(tempDir, "origin");
const artifactsDir = join(tempDir, "artifacts");
const workspace = join(tempDir, "work space");
const releaseDir = join(workspace, "dist", "release");
const binDir = join(tempDir, "bin");
const github = await startGithubMock(join(tempDir, "github"));
const baseEnv: NodeJS.ProcessEnv = {
  ...(await createOfflinePodmanEnv(binDir)),
  ...github.env,
  GITHUB_REF_NAME: `v${version}`,
};
const context: Values = {
  "vars.DEBEMAIL": "Test Build <test@zabra.test>",
  "github.repository": "owner/repository",
  "github.token": "token",
};
/** Keeps podman's mounts private, and stops any process that a step leaves behind. */
const stepPrefix = unsharePrefix.filter((arg) => arg !== "--net");

/** Replaces the `${{ name }}` expressions in each value. As on GitHub, a missing matrix value is empty. */
function expand(values: Values | undefined, matrix: Values): Values {
  const evaluate = (_: string, name: string): string =>
    name.startsWith("matrix.")
      ? (matrix[name.slice("matrix.".length)] ?? "")
      : (context[name] ?? assert.fail(`unsupported expression: ${name}`));
  return Object.fromEntries(
    Object.entries(values ?? {}).map(([key, value]) => [
      key,
      `${value}`.replace(/\$\{\{ (.*?) \}\}/g, evaluate),
    ]),
  );
}

async function runAction(action: string, inputs: Values, env: NodeJS.ProcessEnv): Promise<void> {
  switch (action.split("@")[0]) {
    case "actions/checkout":
      await run([
        "git",
        "clone",
        "--depth=1",
        `--branch=v${version}`,
        pathToFileURL(originDir).href,
        workspace,
      ]);
      return;
    case "actions/setup-node":
      env["PATH"] =
        `${dirname(fetchNode(hostPlatform, inputs["node-version"], getCacheDir()).path)}:${env["PATH"]}`;
      return;
    case "actions/upload-artifact":
      return cpSync(join(workspace, inputs["path"]), join(artifactsDir, inputs["name"]), { recursive: true });
    case "actions/download-artifact":
      return cpSync(artifactsDir, join(workspace, inputs["path"]), { recursive: true });
    default:
      assert.fail(`unsupported action: ${action}`);
  }
}

async function runJob(job: Job, matrix: Values): Promise<void> {
  rmSync(workspace, { recursive: true, force: true });
  const env = { ...baseEnv, ...expand(job.env, matrix) };
  const platform = matrix["platform"] ?? hostPlatform;
  for (const step of job.steps) {
    if (step.uses !== undefined) await runAction(step.uses, expand(step.with, matrix), env);
    let script = step.run;
    if (script === undefined) continue;
    const isForeignSmokeTest = platform !== hostPlatform && script.includes("scenario.ts");
    if (isForeignSmokeTest)
      script =
        platform === "linux-arm64"
          ? script.replace("scenario.ts --executable", "smoke.ts arm64")
          : script.replace(/.*--executable/, "echo 'not run:'; ls");
    const options = { cwd: workspace, env: { ...env, ...expand(step.env, matrix) } };
    const output = await run([...stepPrefix, "bash", "-eo", "pipefail", "-c", script], options);
    process.stdout.write(`${platform}: ${output.trim().split("\n").slice(-2).join(" ")}\n`);
  }
}

const runScript = (script: string, cwd: string, ...args: string[]): Promise<string> =>
  run([...stepPrefix, "bash", "-ec", script, "bash", ...args], { cwd, env: baseEnv });

writeFileSync(join(binDir, "codesign"), '#!/bin/sh\necho "$1" >>"$0.log"\n', { mode: 0o755 });
mkdirSync(artifactsDir);
await copyCheckout(originDir);
await runScript(
  `git init -q; git config user.name a; git config user.email a@example.com
  printf '\\n## Next\\n\\n- Something changes.\\n' >CHANGELOG.md
  git add .; git commit -qm a; npm version ${version}`,
  originDir,
);

const { jobs }: { jobs: Record<string, Job> } = parse(
  readFileSync(join(originDir, ".github", "workflows", "release.yml"), "utf8"),
);
for (const [name, job] of Object.entries(jobs))
  for (const matrix of job.strategy?.matrix.include ?? [{}]) {
    const isCrossBuild = (matrix["platform"] ?? hostPlatform) !== hostPlatform;
    const overrides = isCrossBuild ? { parts: matrix["parts"].replace(/ (?:deb|image)\b/g, "") } : {};
    await check(`runs the job ${name} ${matrix["platform"] ?? ""}`, () =>
      runJob(job, { ...matrix, ...overrides }),
    );
  }
await runScript(`podman rmi --ignore --no-prune zabra:${version}`, tempDir);
if (totals.failed > 0) finishAndExit(tempDir);

await check("creates one draft release with the changelog's notes", async () => {
  assert.deepEqual(github.releases, [
    {
      tag_name: `v${version}`,
      name: `Zabra ${version}`,
      body: `# Zabra ${version}\n\n- Something changes.\n`,
      draft: true,
      prerelease: true,
    },
  ]);
});

await check("attaches every artifact with its checksum and SBOM", async () => {
  const checksums = [...github.sha256ByAsset]
    .filter(([name]) => name !== "SHA256SUMS")
    .map(([name, sha256]) => `${sha256}  ${name}`);
  assert.ok(github.sha256ByAsset.has("SHA256SUMS"));
  assert.deepEqual(
    checksums.toSorted(),
    readFileSync(join(releaseDir, "SHA256SUMS"), "utf8").trim().split("\n").toSorted(),
  );
  const names = [...github.sha256ByAsset.keys()];
  const platforms = ["linux-x64", "linux-arm64", "darwin-arm64", "win32-x64"];
  const wheels = names.filter((name) => name.endsWith(".whl"));
  assert.equal(wheels.length, platforms.length);
  const programs = [
    ...platforms.map((platform) => `zabra-${version}-${platform}${platform === "win32-x64" ? ".exe" : ""}`),
    ...platforms.map((platform) => `zabra-${version}-maven-${platform}.zip`),
    ...wheels,
    `zabra-${version}.tgz`,
    `zabra_${version}_amd64.deb`,
    `zabra-${version}-image-x64.tar`,
  ];
  const expectedNames = [
    ...programs.flatMap((name) => [name, `${name}.cdx.json`]),
    ...platforms.map((platform) => `licences-${platform}.txt`),
    ...["chart.tgz", "maven.zip", "go.zip"].map((suffix) => `zabra-${version}-${suffix}`),
    "NOTES.md",
    "SHA256SUMS",
    "sbom.cdx.json",
  ];
  assert.deepEqual(names.toSorted(), expectedNames.toSorted());
});

await check("removes, replaces and verifies the signature of the macOS executable", async () => {
  assert.equal(readFileSync(join(binDir, "codesign.log"), "utf8"), "--remove-signature\n--sign\n--verify\n");
});

await check("Syft finds the bundled packages, Node and koffi in the SBOMs", async () => {
  for (const [file, ...expectedPackages] of [
    [`zabra-${version}.tgz`, "pino", "ws", "koffi"],
    [`zabra-${version}-win32-x64.exe`, "pino", "ws", "node"],
    [`zabra_${version}_amd64.deb`, "pino", "ws", "node", "koffi"],
    [`zabra-${version}-image-x64.tar`, "pino", "ws", "node", "koffi", "libc6"],
  ]) {
    const script = 'SYFT_CHECK_FOR_APP_UPDATE=false syft convert "$1" --output syft-json';
    const { artifacts }: { artifacts: { name: string }[] } = JSON.parse(
      await runScript(script, releaseDir, `${file}.cdx.json`),
    );
    const missingPackages = expectedPackages.filter(
      (expected) => !artifacts.some(({ name }) => name === expected),
    );
    assert.deepEqual(missingPackages, [], file);
  }
});

finishAndExit(tempDir);
