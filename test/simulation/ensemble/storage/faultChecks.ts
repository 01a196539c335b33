import { ZabraError } from "../../../../src/util/zabraError.ts";
import { createDiskError, isInjectedDiskError } from "../../simulatedDisk.ts";
import { injectReadError, type FaultEffect, type FileFault } from "./fileFaults.ts";
import type { MemberDriver } from "./memberDriver.ts";
import { checkStartup, runStartup, worstCase } from "./startupCheck.ts";
import { verify } from "./storageViolation.ts";

/**
 * Applies a fault to a copy of the disk, and checks two startups with a power loss in between. The second
 * startup must not forget a loss.
 *
 * @param override Applies only to the first startup.
 */
export async function checkFault(
  driver: MemberDriver,
  name: string,
  fault: FileFault,
  override: FaultEffect = {},
): Promise<void> {
  const { options, graph, random } = driver;
  let disk = driver.disk.crash(random, true);
  const effect = fault({ disk, dirs: options.dirs, graph, expected: driver.expected, random });
  if (effect === null) return;
  driver.recordCase("file faults checked");
  let expected = { ...driver.expected, ...effect, ...override };
  for (const situation of [`after ${name}`, `for the second time after ${name}`]) {
    const outcome = await runStartup(disk, options, graph, random);
    checkStartup(outcome, expected, graph, situation);
    const isCorruptionIgnored = outcome !== null && outcome.snapshotZxid === effect.corruptSnapshotZxid;
    verify(!isCorruptionIgnored, "startup loaded a corrupt snapshot");
    disk = disk.crash(worstCase);
    expected = { ...expected, ...effect };
  }
}

/** Data that startup could not sync may not be durable. */
export async function checkSyncError(driver: MemberDriver): Promise<void> {
  const { options, graph, random } = driver;
  const disk = driver.disk.crash(random, true);
  const failedPaths: string[] = [];
  const prefix = random.chance(0.5) ? "/snapshot." : "/log.";
  disk.faultInjector = ({ name, path }) => {
    if (name !== "datasync" || !path.includes(prefix) || failedPaths.length > 0) return null;
    failedPaths.push(path);
    return createDiskError("EIO", path);
  };
  const result = await runStartup(disk, options, graph, random).catch((error: unknown) => error);
  for (const path of failedPaths)
    verify(isInjectedDiskError(result), `startup ignored a failed sync of ${path}`);
}

/** A member that guessed an epoch could break a promise to a leader. */
export async function checkCorruptEpoch(driver: MemberDriver): Promise<void> {
  const { options, graph, random, expected } = driver;
  const disk = driver.disk.crash(random, true);
  const name = random.chance(0.5) ? "acceptedEpoch" : "currentEpoch";
  const { current } = expected.ackedEpochs;
  const text = ["", "\0\0", String(name === "acceptedEpoch" ? current - 1 : current + 1)][random.nextInt(3)];
  disk.putFile(`${options.dirs.snapshots}/${name}`, Buffer.from(text));
  const result = await runStartup(disk, options, graph, random).catch((error: unknown) => error);
  verify(result instanceof ZabraError, `startup accepted ${JSON.stringify(text)} in ${name}`);
}

/** A read error must not make startup overlook a file. */
export async function checkReadErrors(driver: MemberDriver): Promise<void> {
  const { options, graph, random, expected } = driver;
  for (let count = 0; count < 3; count++) {
    const disk = driver.disk.crash(random, true);
    injectReadError(disk, random);
    try {
      checkStartup(await runStartup(disk, options, graph, random), expected, graph, "after a read error");
    } catch (error) {
      if (!(error instanceof ZabraError && isInjectedDiskError(error))) throw error;
    }
  }
}
