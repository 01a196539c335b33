import Mocha from "mocha";
import { loadLastRelease } from "../ensemble/lastRelease.ts";
import { EnsembleSimulation } from "../ensemble/simulation.ts";
import { installMemoryPool } from "../ensemble/wasmMemoryPool.ts";

/**
 * Runs the test suites that simulate specific scenarios, and then `seedCount` seeds of the ensemble simulation.
 * Returns the failure messages.
 */
export async function runSimulations(
  seedCount: number,
  onProgress: (text: string) => void,
): Promise<string[]> {
  const mocha = new Mocha({ reporter: "dot" });
  mocha.suite.emit("pre-require", globalThis, "", mocha);
  await import("../disk.test.ts");
  await import("../faults.test.ts");
  await import("../readiness.test.ts");
  await import("../restore.test.ts");
  await import("../ensembleRestore.test.ts");
  await import("../leaderWithoutLeases.test.ts");
  await import("../memberRestart.test.ts");
  await import("../silentLeader.test.ts");
  // The check runs at a low priority, and has its own time limit.
  mocha.suite.eachTest((test) => void test.timeout(0));
  const failedCount = await new Promise<number>((resolve) => mocha.run(resolve));
  const failures = failedCount === 0 ? [] : [`${failedCount} disk simulations failed`];
  const resetMemoryPool = installMemoryPool();
  const release = await loadLastRelease();
  for (let seed = 1; seed <= seedCount; seed++) {
    // Run every eighth seed as a mixed-version ensemble, to cover the backward compatibility code.
    const lastRelease = seed % 8 === 0 && typeof release !== "string" ? release : null;
    const { violations } = await new EnsembleSimulation({ seed, lastRelease }).run();
    resetMemoryPool();
    if (violations.length > 0) failures.push(`seed ${seed} failed: ${violations[0]}`);
    if (seed % 100 === 0) onProgress(`${seed} of ${seedCount} seeds`);
  }
  return failures;
}
