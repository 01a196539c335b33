import { spawnSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { compareNodes, sharedHistoryOptions } from "../../../harness/compareTrees.ts";
import { dumpTree } from "../../../harness/dumpTree.ts";
import { Ensemble } from "../../../harness/ensemble.ts";
import { zabraBin } from "../../../harness/paths.ts";
import type { Fault } from "../faults/fault.ts";
import type { Machine } from "../machines/machine.ts";
import { getErrorMessage } from "../timeouts.ts";
import type { Tree } from "../workloads/workload.ts";

export interface DirectoryCheck {
  readonly sid: number;
  /** The objections of Zabra, the doctor and backup. */
  readonly rejections: readonly string[];
  /** Why ZooKeeper does not restart from the directory without loss. Determined only after a rejection. */
  readonly apacheFailure: string | undefined;
}

/** Copies the member's directories into `dir`, and returns the settings that name the copies. */
function copyDirectories({ settings }: Machine, dir: string): { dataDir: string; dataLogDir: string } {
  const copy = (setting: string, name: string): string => {
    cpSync(join(String(settings[setting]), "version-2"), join(dir, name, "version-2"), { recursive: true });
    return join(dir, name);
  };
  const dataDir = copy("dataDir", "data");
  return { dataDir, dataLogDir: "dataLogDir" in settings ? copy("dataLogDir", "datalog") : dataDir };
}

/**
 * Starts a server on a copy of the member's data, and describes the failure if it does not serve `tree`. The
 * server is the only voter, so it must vote and cannot get the data from a peer.
 */
async function tryRestart(member: Machine, kind: string, tree: Tree): Promise<string | undefined> {
  const dir = join(member.dir, `restart-${kind}`);
  const ensemble = new Ensemble({
    dir,
    settings: { ...copyDirectories(member, dir), standaloneEnabled: false },
  });
  const server = await ensemble.createMember(member.sid, kind, dir);
  ensemble.members.push(server);
  try {
    await server.start();
    return compareNodes([tree, (await dumpTree(server.port)).nodes], {
      ...sharedHistoryOptions,
      names: ["the ensemble", `the restarted ${kind}`],
      // The clients' sessions are expiring.
      exclude: (path) => path === "/owners",
    }).at(0);
  } catch (error) {
    return `${kind} does not serve: ${getErrorMessage(error)}`;
  } finally {
    await server.kill();
  }
}

function tryCommand(args: readonly string[], isAcceptable?: (stdout: string) => boolean): string | undefined {
  const program = process.env["ZABRA_PROGRAM"] ?? zabraBin;
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], { encoding: "utf8" });
  if (status === 0 || (stdout !== "" && isAcceptable?.(stdout) === true)) return undefined;
  return `${args[0]} exited with code ${status}:\n${stdout}${stderr}`;
}

/** Returns whether the doctor considers the directory usable, and warns only about corrupt snapshots. */
function hasOnlySnapshotWarnings(json: string): boolean {
  const { findings }: { findings: { kind: string; weight: string }[] } = JSON.parse(json);
  return findings.every(
    ({ kind, weight }) => weight === "note" || (weight === "todo" && kind === "damaged-snapshot"),
  );
}

/** Checks the data of a ZooKeeper member that was serving `tree` when it was killed. */
export async function checkDirectory(member: Machine, tree: Tree, fault: Fault): Promise<DirectoryCheck> {
  const canCorruptSnapshots = fault.canCorruptSnapshots === true || fault.canLosePower === true;
  const { dataDir, dataLogDir } = copyDirectories(member, join(member.dir, "final"));
  const rejections = [
    tryCommand(
      ["doctor", dataDir, "--logs", dataLogDir, "--json"],
      (json) => canCorruptSnapshots && hasOnlySnapshotWarnings(json),
    ),
    tryCommand(["backup", join(member.dir, "backups"), "--from", dataDir, "--logs", dataLogDir]),
    await tryRestart(member, "zabra", tree),
  ].filter((rejection) => rejection !== undefined);
  const apacheFailure = rejections.length > 0 ? await tryRestart(member, "apache", tree) : undefined;
  return { sid: member.sid, rejections, apacheFailure };
}
