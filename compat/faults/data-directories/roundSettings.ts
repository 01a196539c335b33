import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createSeededRandom } from "../../harness/load.ts";
import type { ServerOptions } from "../../harness/server.ts";

/** Settings that vary between rounds. All of them are derived from the seed and the round number. */
export interface RoundSettings {
  readonly compression: "" | "none" | "gz" | "snappy";
  readonly snapCount: number;
  /** Log preallocation size in KiB. 0 disables preallocation. */
  readonly preAllocSize: number;
  readonly hasSeparateLogDir: boolean;
  readonly autopurge: boolean;
  /**
   * If not null, the round begins with an extra launch that is killed after this delay, to simulate a crash
   * during startup.
   */
  readonly killDuringStartupMs: number | null;
  readonly killAfterMs: number;
  readonly signal: "SIGKILL" | "SIGTERM";
}

/** Returns the settings for one round, which depend only on `seed` and `round`. */
export function generateRoundSettings(seed: number, round: number): RoundSettings {
  const random = createSeededRandom(Math.imul(seed + 1, 2654435761) ^ Math.imul(round + 1, 40503 * 65537));
  // Discard the first few values, which are similar for adjacent seeds.
  for (let i = 0; i < 5; i++) random();
  const pick = <T>(...values: readonly T[]): T => values[Math.floor(random() * values.length)];
  return {
    compression: pick("", "none", "gz", "snappy"),
    snapCount: pick(10, 40, 300, 3000),
    preAllocSize: pick(0, 1, 16, 64, 4096),
    hasSeparateLogDir: pick(true, false),
    autopurge: pick(true, true, false),
    killDuringStartupMs: random() < 0.3 ? Math.floor(random() * 1200) : null,
    killAfterMs: Math.floor(random() * (random() < 0.2 ? 3000 : 800)),
    signal: random() < 0.1 ? "SIGTERM" : "SIGKILL",
  };
}

/** Returns the zoo.cfg settings and -D arguments for a server that runs in `dir`. */
export function toLaunchOptions(settings: RoundSettings, dir: string): ServerOptions {
  const { compression, snapCount, preAllocSize, hasSeparateLogDir, autopurge } = settings;
  return {
    settings: {
      snapCount: String(snapCount),
      preAllocSize: String(preAllocSize),
      ...(hasSeparateLogDir ? { dataLogDir: join(dir, "log") } : {}),
      ...(autopurge ? { "autopurge.purgeInterval": "1", "autopurge.snapRetainCount": "3" } : {}),
    },
    props: compression === "" ? [] : [`-Dzookeeper.snapshot.compression.method=${compression}`],
  };
}

/**
 * Moves a stopped server's transaction logs to the directory that the next round uses, as an operator would.
 */
export function moveLogs(dir: string, hasSeparateLogDir: boolean): void {
  const dirs = [join(dir, "data", "version-2"), join(dir, "log", "version-2")];
  const [sourceDir, targetDir] = hasSeparateLogDir ? dirs : dirs.toReversed();
  if (!existsSync(sourceDir)) return;
  mkdirSync(targetDir, { recursive: true });
  const names = readdirSync(sourceDir).filter((name) => name.startsWith("log."));
  for (const name of names) renameSync(join(sourceDir, name), join(targetDir, name));
  // The manual requires this step for a directory that has held the logs before.
  if (names.length > 0) rmSync(join(targetDir, "directoryId"), { force: true });
}
