import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect, ConnectionLossError } from "../../../src/client/node/nodeClient.ts";
import { buildImageArchive } from "./buildImage.ts";
import { eventually, run, skipIfNeeded } from "./commands.ts";
import { createPodmanEnv, getPodmanSkipReason, unsharePrefix } from "./podman.ts";

/* Helpers shared by the container checks. */

export const podman = (...args: readonly string[]): Promise<string> => run(["podman", ...args]);

/**
 * Builds the image and re-executes this script in a private network namespace with its own podman instance,
 * so that all ports are free and nothing outlives the script. Returns a temporary directory in the
 * re-executed process, and never returns in the parent.
 */
export async function enterPodmanNamespace(): Promise<string> {
  const archive = process.env["ENGINE_ARCHIVE"];
  if (archive !== undefined) {
    await run(["ip", "link", "set", "lo", "up"]);
    await podman("load", "--input", archive);
    return mkdtempSync(join(tmpdir(), "zabra-containers-"));
  }
  skipIfNeeded(getPodmanSkipReason());
  if (!["lib", "libexec"].some((name) => existsSync(`/usr/${name}/podman/aardvark-dns`)))
    skipIfNeeded("aardvark-dns, which containers need for name resolution, is not installed");
  const builtArchive = await buildImageArchive();
  const dir = mkdtempSync(join(tmpdir(), "podman-"));
  // Run a shell as PID 1 so that it reaps orphaned processes.
  const script = '"$@"; code=$?; podman rm --all --force --time 0 >/dev/null 2>&1; exit $code';
  const reexecArgs = [
    "sh",
    "-c",
    script,
    "sh",
    process.execPath,
    ...process.execArgv,
    ...process.argv.slice(1),
  ];
  const { status } = spawnSync(unsharePrefix[0], [...unsharePrefix.slice(1), ...reexecArgs], {
    env: { ...createPodmanEnv(dir), ENGINE_ARCHIVE: builtArchive },
    stdio: "inherit",
  });
  rmSync(dir, { recursive: true, force: true });
  return process.exit(status ?? 1);
}

/** Connects to the server on `port` and asserts that every name in `expectedNames` is a child of /writes. */
export async function expectWrites(port: number, expectedNames: readonly string[]): Promise<void> {
  assert.notEqual(expectedNames.length, 0, "nothing was written");
  const children = await eventually(async () => {
    const client = await connect(`127.0.0.1:${port}`, { signal: AbortSignal.timeout(5000) });
    try {
      await client.sync();
      return new Set(await client.children("/writes"));
    } finally {
      await client.close();
    }
  });
  assert.deepEqual(
    expectedNames.filter((name) => !children.has(name)),
    [],
    `the server on port ${port} is missing acknowledged writes`,
  );
}

export interface Writer {
  /** Waits until more writes have been acknowledged. */
  waitForMoreWrites(): Promise<void>;
  /** Stops writing and returns the names of all acknowledged writes. Throws if the session was lost. */
  stop(): Promise<string[]>;
}

/** Creates children of /writes one at a time in a single session. */
export async function startWriter(ports: readonly number[]): Promise<Writer> {
  const servers = ports.map((port) => `127.0.0.1:${port}`).join(",");
  const client = await eventually(() =>
    connect(servers, { sessionTimeoutMs: 40_000, signal: AbortSignal.timeout(10_000) }),
  );
  const acknowledgedNames: string[] = [];
  let isStopped = false;
  let failure: unknown = null;
  const writeLoop = (async () => {
    for (let count = 0; !isStopped; count++) {
      const name = `${process.hrtime.bigint()}-${count}`;
      try {
        await client.create(`/writes/${name}`, "", { parents: true });
        acknowledgedNames.push(name);
      } catch (error) {
        if (!(error instanceof ConnectionLossError)) return void (failure = error);
      }
      await delay(20);
    }
  })();
  return {
    async waitForMoreWrites() {
      const targetCount = acknowledgedNames.length + 20;
      await eventually(async () =>
        assert.ok(failure !== null || acknowledgedNames.length >= targetCount, "writes are not succeeding"),
      );
      assert.ifError(failure);
    },
    async stop() {
      isStopped = true;
      await writeLoop;
      await client.close();
      assert.ifError(failure);
      return acknowledgedNames;
    },
  };
}
