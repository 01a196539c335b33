// Runs deploy/compose.yaml with Docker Compose on podman, and scales it with the documented command
// while a client writes.
//
//   npx tsx compat/deployments/containers/compose.ts
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { deployDir } from "../deploy/image.ts";
import { findShellExample, selectCommands } from "../manual/commands.ts";
import { eventually, run } from "./commands.ts";
import { enterPodmanNamespace, expectWrites, podman, startWriter } from "./containerHelpers.ts";
import { installCondaPackages } from "./kubernetesTools.ts";

installCondaPackages(["docker-compose=5.5.1"]);
const tempDir = await enterPodmanNamespace();
const socketUrl = `unix://${join(tempDir, "socket")}`;
const podmanService = spawn("podman", ["system", "service", "--time=0", socketUrl], { stdio: "ignore" });
const env = { ...process.env, DOCKER_HOST: socketUrl, COMPOSE: "docker-compose" };
const runCompose = (...args: readonly string[]): Promise<string> =>
  run(["docker-compose", "-f", join(deployDir, "compose.yaml"), ...args], { env });
await eventually(() => runCompose("ps"));

const [, scaleScript] =
  /`(\S+compose-scale\.sh) 5`/.exec(readFileSync(join(repoRoot, "docs", "deploying.md"), "utf8")) ?? [];
const getServerIds = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
const acknowledgedWrites: string[] = [];

/**
 * Asserts that exactly `count` servers are running, and waits until each is a healthy voter with every
 * acknowledged write.
 */
async function expectMembers(count: number): Promise<void> {
  const containerNames = getServerIds(count).map((id) => `zookeeper-zoo${id}-1`);
  assert.deepEqual((await podman("ps", "--format={{.Names}}")).trim().split("\n").toSorted(), containerNames);
  for (const [index, name] of containerNames.entries()) {
    // Podman relies on systemd timers to schedule health checks, so run the check explicitly.
    await eventually(() => podman("healthcheck", "run", name));
    await eventually(async () => {
      const configOutput = await podman("exec", name, "zkCli.sh", "config");
      assert.equal(configOutput.match(/^server\.\d=.*:participant/gm)?.length, count, configOutput);
    });
    await expectWrites(2181 + index, acknowledgedWrites);
  }
}

async function runWhileWriting(action: () => Promise<unknown>): Promise<void> {
  const writer = await startWriter(getServerIds(3).map((id) => 2180 + id));
  try {
    await writer.waitForMoreWrites();
    await action();
    await writer.waitForMoreWrites();
  } finally {
    acknowledgedWrites.push(...(await writer.stop()));
  }
}

await check("the Compose example starts three members", async () => {
  // installExamples.ts runs the example's docker build command.
  const command = selectCommands(findShellExample("docs/deploying.md", "docker compose"), "docker compose ");
  await run(["sh", "-c", command.replace("docker compose", "docker-compose")], { env, cwd: repoRoot });
  await runWhileWriting(async () => {});
  await expectMembers(3);
});

await check("the migration guide's commands recreate one member while the others keep running", async () => {
  const readId = async (id: number): Promise<string> => runCompose("ps", "--quiet", `zoo${id}`);
  const [firstId, secondId] = [await readId(1), await readId(2)];
  const overrideFile = join(tempDir, "override.yaml");
  await podman("tag", "zabra", "zabra:next");
  writeFileSync(overrideFile, `services: { zoo1: { image: "zabra:next" }, zoo2: { image: "zabra:next" } }\n`);
  const script = findShellExample("docs/migrating.md", "docker compose").replaceAll(
    "docker compose",
    "docker-compose",
  );
  const composeFiles = `${join(deployDir, "compose.yaml")}:${overrideFile}`;
  await runWhileWriting(() => run(["sh", "-ec", script], { env: { ...env, COMPOSE_FILE: composeFiles } }));
  assert.notEqual(await readId(1), firstId);
  assert.equal(await readId(2), secondId);
  await expectMembers(3);
});

for (const count of [5, 3, 1, 3])
  await check(
    `compose-scale.sh scales the ensemble to size ${count} without losing writes or sessions`,
    async () => {
      await runWhileWriting(() => run([scaleScript, String(count)], { env, cwd: repoRoot }));
      await expectMembers(count);
      if (count !== 5) return;
      await runCompose("--profile", "more", "down");
      await runCompose("--profile", "more", "up", "--detach");
      // New containers must keep the membership stored in the existing volumes.
      await expectMembers(count);
    },
  );

await check("data survives compose down followed by compose up", async () => {
  await runCompose("down");
  await runCompose("up", "--detach");
  await expectMembers(3);
});

podmanService.kill();
process.stdout.write(`${acknowledgedWrites.length} acknowledged writes\n`);
finishAndExit(tempDir);
