import { quoteShellArg } from "../../node/shellQuote.ts";
import { resyncCondition, startOthersFirstHint } from "../../util/recoveryAdvice.ts";
import type { NoticeCode } from "../../util/zabraError.ts";
import type { DataLocation } from "./dataLocation.ts";

/**
 * The next step for a finding. A string is advice that applies everywhere. The other remedies are worded
 * differently for a host and for a Kubernetes pod (see podHints.ts).
 */
export type Remedy =
  | string
  /** A shell command to run where the data is, with an optional introduction. */
  | { readonly type: "shell" | "chmod"; readonly command: string; readonly intro?: string }
  /** Steps for which `hint` applies only on a host. */
  | { readonly type: "editMembers" | "mountData" | "mountLogs" | "runAsOwner"; readonly hint: string }
  /** Steps for a member without a leader, while another member is serving. */
  | { readonly type: "joinLeader"; readonly hint: string }
  /** Replaces a repair while `resyncCondition` holds. */
  | {
      readonly type: "resync";
      readonly location: DataLocation;
      readonly isRunning: boolean;
      readonly canSelfRepair: boolean;
    }
  /** Replaces a resync if the serving members are behind this member's files. */
  | { readonly type: "rescue"; readonly location: DataLocation }
  /** The hint of a startup error or certificate warning. `args` select the configuration to check. */
  | { readonly type: "fixConfig"; readonly hint: string; readonly args: string; readonly hasPodHint: boolean }
  | { readonly type: "renewCertificate"; readonly hint: string; readonly args: string }
  /** The hint of a startup warning, which may be empty. */
  | { readonly type: "notice"; readonly hint: string; readonly code: NoticeCode | null }
  | {
      readonly type: "startPeers";
      readonly firstSid: bigint;
      readonly peerList: string;
      readonly hasDnsFailure: boolean;
    }
  | { readonly type: "checkDisk" | "rewriteSnapshot" }
  | {
      readonly type: "backUp" | "backUpAndSelfRepair" | "compareDigests" | "repair" | "selfRepair";
      readonly location: DataLocation;
    }
  /** `missingDirs` must be recreated before the server can write a snapshot for the backup. */
  | {
      readonly type: "backUpAndRestart";
      readonly location: DataLocation;
      readonly missingDirs: readonly string[];
    }
  | { readonly type: "trustEmptySnapshot"; readonly location: DataLocation; readonly sudoPrefix: string };

/** The commands and phrases that depend on where the server runs. */
export interface RemedyWording {
  readonly dmesg: string;
  /** A restart, as a noun. */
  readonly restart: string;
  /** Instructions to start the server. Each is followed by a verb that says what the server then does. */
  readonly startAfterFailure: string;
  readonly start: string;
  /** False if the operator cannot move the files of a stopped server, and gets other steps for a resync. */
  readonly canMoveFiles: boolean;
  formatShell(command: string): string;
  formatBackup(location: DataLocation): string;
  formatDigestQuery(location: DataLocation): string;
  formatRepair(location: DataLocation): string;
  formatTrustEmpty(location: DataLocation, sudoPrefix: string): string;
}

export const hostWording: RemedyWording = {
  dmesg: "dmesg",
  restart: "a restart",
  startAfterFailure: "start the server: it",
  start: "start the server, which",
  canMoveFiles: true,
  formatShell: (command) => command,
  formatBackup: ({ getSaveCommand }) => getSaveCommand(),
  formatDigestQuery: ({ digestQuery: { target, isTls } }) => `curl ${isTls ? "-k " : ""}${target}`,
  formatRepair: ({ doctorArgs }) => `zabra doctor ${doctorArgs} --repair`,
  formatTrustEmpty: ({ serverArgs }, sudoPrefix) =>
    `start the server once with: ${sudoPrefix}zabra -Dzookeeper.snapshot.trust.empty=true ${serverArgs}`,
};

const selfRepairHint = "repairs itself once a majority of the ensemble has elected a leader without it";

/** Returns the text of a remedy, or null if there is nothing to do. */
export function formatRemedy(remedy: Remedy | null, wording = hostWording): string | null {
  if (remedy === null || typeof remedy === "string") return remedy;
  switch (remedy.type) {
    case "shell":
    case "chmod":
      return (remedy.intro ?? "") + wording.formatShell(remedy.command);
    case "resync":
      return (
        `${formatResyncIntro(remedy, wording)}${resyncCondition}, so ` +
        (remedy.canSelfRepair ? "restart this server, which then repairs itself. If it does not, " : "") +
        formatResyncSteps(remedy.location)
      );
    case "rescue":
      return formatRescueSteps(remedy.location);
    case "joinLeader":
    case "editMembers":
    case "mountData":
    case "mountLogs":
    case "runAsOwner":
    case "notice":
      return remedy.hint || null;
    case "fixConfig":
      return `${remedy.hint}; then run: zabra --check-config ${remedy.args}`;
    case "renewCertificate":
      return `${remedy.hint} (zabra --check-config ${remedy.args})`;
    case "startPeers":
      return (
        `start the unreachable servers, or correct their server.N lines: ${remedy.peerList}` +
        (remedy.hasDnsFailure
          ? ". If they are running, restore DNS, or add their names to the hosts file of each member"
          : ". If they are running, check the network in both directions")
      );
    case "checkDisk":
      return `fix the file permissions, or check for disk errors with ${wording.dmesg}`;
    case "rewriteSnapshot":
      return `${wording.start} soon writes a new snapshot, and check for disk errors with ${wording.dmesg}`;
    case "compareDigests":
      return (
        "compare the digests of all members; to print this server's digest, run: " +
        wording.formatDigestQuery(remedy.location) +
        (wording.canMoveFiles
          ? `. If only this server differs, and ${resyncCondition}, ${formatResyncSteps(remedy.location)}`
          : "")
      );
    case "backUp":
      return `the server ${formatBackupHint(remedy.location, wording)}`;
    case "backUpAndRestart":
      return (
        (remedy.location.isLogDirAssumed === true
          ? "if zoo.cfg sets dataLogDir, run: zabra doctor <zoo.cfg>; "
          : "") +
        (remedy.missingDirs.length === 0
          ? ""
          : `only if the volume is still mounted, run as the server's user: mkdir -p ${remedy.missingDirs.map(quoteShellArg).join(" ")}; `) +
        "a server that is serving clients replaces deleted files within seconds, so leave it running and " +
        `run the doctor again. If the files are still missing, ${remedy.location.isMember ? "the" : "stop all clients that write. The"} ` +
        `server ${formatBackupHint(remedy.location, wording)}. After that, ${wording.restart} opens a new ` +
        "log. Restore the backup if data is then missing"
      );
    case "backUpAndSelfRepair":
      return (
        `if the server is serving clients, it ${formatBackupHint(remedy.location, wording)}. After ` +
        `${wording.restart}, it ${selfRepairHint}. If the other members cannot elect a leader, stop the ` +
        "server and run: " +
        formatRepairHint(remedy.location, wording)
      );
    case "selfRepair":
      return (
        `${wording.startAfterFailure} ${selfRepairHint}. If that is not possible, or if the server does ` +
        `not start: ${formatResyncPrefix(remedy.location, wording)}run: ${formatRepairHint(remedy.location, wording)}`
      );
    case "repair":
      return formatResyncPrefix(remedy.location, wording) + formatRepairHint(remedy.location, wording);
    case "trustEmptySnapshot":
      return (
        formatResyncPrefix(remedy.location, wording) +
        "if the snapshots are in another directory, run: zabra doctor <dataDir> --logs " +
        `${quoteShellArg(remedy.location.dataLogDir)}; if the server has never written a snapshot, ` +
        wording.formatTrustEmpty(remedy.location, remedy.sudoPrefix)
      );
  }
}

/**
 * Returns the steps that replace a member's data with the leader's. The member keeps its myid, and does not
 * vote while it is empty. A backup or another member's files would let it vote with incomplete data.
 */
export function formatResyncSteps({ dirs }: DataLocation, target = "a backup directory"): string {
  const paths = [...new Set([dirs.snapshots, dirs.logs])].join(" and ");
  return `stop this server, move the files in ${paths} to ${target}, and start it, so that it syncs from the leader`;
}

/**
 * Returns steps that are safe whichever side has more data, because a zxid cannot prove that. Only the moved
 * files are repaired: a member with a higher epoch could not join, but could win the next election.
 */
function formatRescueSteps(location: DataLocation): string {
  return (
    `without restarting another member, ${formatResyncSteps(location, "<backup>/version-2")}. If there is ` +
    "a file finalSnapshot.X.Y among the moved files, rename it to snapshot.X. If the files are corrupt, run: " +
    "zabra doctor <backup> --logs <backup> --repair. Ignore its advice about running a server, and run: " +
    "zabra export <backup> -o rescued.jsonl. Compare that file with an export of the serving members, which " +
    "can have newer values, and keep only the lines that you need. To add them, run: zabra import " +
    "rescued.jsonl --server <a serving member>"
  );
}

/** Returns the backup step that precedes the resync of a running server. */
export function formatResyncIntro(
  { isRunning, location }: Extract<Remedy, { type: "resync" }>,
  wording: RemedyWording,
): string {
  return isRunning
    ? `if the server is serving clients, it ${formatBackupHint(location, wording)}. At present, `
    : "";
}

/** Puts the resync before a step that gives up writes, because the peers may not have been queried. */
function formatResyncPrefix(location: DataLocation, { canMoveFiles }: RemedyWording): string {
  return location.isMember && canMoveFiles
    ? `if ${resyncCondition}, ${formatResyncSteps(location)}. Otherwise, `
    : "";
}

function formatBackupHint(location: DataLocation, wording: RemedyWording): string {
  return `still has its data in memory, so back up the data first: ${wording.formatBackup(location)}`;
}

function formatRepairHint(location: DataLocation, wording: RemedyWording): string {
  return (
    `${wording.formatRepair(location)}, unless you can restore an exact copy of the file. ` +
    (location.isMember ? `${startOthersFirstHint}. ` : "") +
    "The repair previews its changes and asks for confirmation"
  );
}

/** Returns whether a remedy has one of the given types. */
export function hasRemedyType(remedy: Remedy | null, ...types: Exclude<Remedy, string>["type"][]): boolean {
  return remedy !== null && typeof remedy !== "string" && types.includes(remedy.type);
}
