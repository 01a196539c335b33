import { quoteShellArg } from "../../node/shellQuote.ts";
import type { Environment } from "../../server/config/jvmOptionsAndEnv.ts";
import { adaptWarningToPod, findCurrentPod, type PodCommands } from "../scaling/kubernetes/kubectlHints.ts";
import type { DataLocation } from "./dataLocation.ts";
import type { Diagnosis, Finding, FindingKind } from "./reportFormat.ts";

/** The Kubernetes pod in which `zabra doctor` runs. */
interface Pod {
  readonly commands: PodCommands;
  readonly sid: bigint;
  readonly location: Pick<DataLocation, "dataDir" | "dataLogDir" | "saveCommand" | "digestCommand">;
  readonly isRunning: boolean;
  readonly env: Environment;
}

const checkConfigHintPattern = /; then run: zabra --check-config .*/;

/** Kinds of findings that can be fixed by resyncing this member's data from the leader. */
const resyncableFindingKinds: readonly FindingKind[] = [
  "damaged-log",
  "damaged-snapshot",
  "digest",
  "epochs",
  "missing-log",
  "missing-snapshot",
];

/**
 * Rewrites the findings' hints for an operator who works from outside the pod. In a pod, zoo.cfg is
 * generated, the root file system is read-only, there is no sudo or curl, and a server cannot be stopped
 * without stopping its container.
 */
export function adaptFindingsToPod(
  { findings, lockOwner }: Pick<Diagnosis, "findings" | "lockOwner">,
  location: Pod["location"],
  env: Environment,
): readonly Finding[] {
  const currentPod = findCurrentPod(env);
  if (currentPod === null) return findings;
  const pod = { ...currentPod, location, isRunning: lockOwner !== null, env };
  return findings.map((finding) => {
    const { cause, next } = finding;
    if (cause.includes("Set up a firewall")) return { ...finding, next: currentPod.commands.firewallHint };
    if (next === null) return finding;
    if (/\b(kubectl|helm) /.test(next)) return { ...finding, next: next.replace(checkConfigHintPattern, "") };
    if (next.startsWith("if this server had data before"))
      return { ...finding, loss: "none if the ensemble is new or a leader has the data", next: null };
    return { ...finding, next: adaptHintToPod(finding, next, pod) };
  });
}

function adaptHintToPod({ kind, weight, cause }: Finding, hint: string, pod: Pod): string {
  const { commands, sid, isRunning } = pod;
  const wrapInShell = (script: string): string => {
    const command = `sh -c ${quoteShellArg(script)}`;
    return isRunning ? commands.exec(sid, command) : commands.execInDebugPod(sid, command);
  };
  if (/^(zabra purge|cd|mv|mkdir|chmod) /.test(hint)) return wrapInShell(hint);
  if (kind === "volume") return hint.replace(/du -xh.*/, wrapInShell);
  if (kind === "owner")
    return `set fsGroup and runAsUser in the pod's security context, and then run: ${commands.restart([sid])}`;
  if (kind === "configuration") return adaptWarningToPod(hint.replace(checkConfigHintPattern, ""), pod.env);
  if (kind === "certificate") return hint.replace(/( \(|; then run: )zabra --check-config .*/, "");
  if (/^(replace the server\.N lines|set dynamicConfigFile|add the members)/.test(hint))
    return (
      "restart the pod so that it regenerates zoo.cfg and fetches the member list from the leader: " +
      `${commands.restart([sid])}`
    );
  const [, unreachableSid] = /^start the unreachable servers.*?: server (\d+)/.exec(hint) ?? [];
  if (unreachableSid !== undefined)
    return (
      `${hint.replace(", or correct their server.N lines", "")}. To check a server, ` +
      `${commands.inspect(BigInt(unreachableSid))}`
    );
  if (/there are no transaction logs in|its logs in .* are missing/.test(cause))
    return `remount the transaction log volume. ${commands.getResyncHint(sid)}`;
  const adaptedHint = adaptCommandsToPod(hint, pod);
  return resyncableFindingKinds.includes(kind) && (weight === "refused" || kind === "digest")
    ? `${adaptedHint}. ${commands.getResyncHint(sid)}`
    : adaptedHint;
}

/** Replaces the commands in a hint with equivalents that can be run from outside the pod. */
function adaptCommandsToPod(hint: string, { commands, sid, location, isRunning, env }: Pod): string {
  const dataArgs = `${quoteShellArg(location.dataDir)} --logs ${quoteShellArg(location.dataLogDir)}`;
  const doctorCommand = `zabra doctor ${dataArgs} --repair`;
  const repairCommand = isRunning
    ? `\`${commands.execWhileStopped(sid, doctorCommand)}\` (this stops all servers during the repair)`
    : `\`${commands.execInDebugPod(sid, doctorCommand)}\``;
  const passwordFile = env["ZOO_SUPER_PASSWORD_FILE"];
  const password = passwordFile ? `$(cat ${quoteShellArg(passwordFile)})` : "$ZOO_SUPER_PASSWORD";
  const backupCommand =
    passwordFile || env["ZOO_SUPER_PASSWORD"]
      ? location.saveCommand.replace(/--auth \S+/, () => `--auth "digest:super:${password}"`)
      : location.saveCommand;
  const backupScript = `cd "$(mktemp -d /logs/save.XXXXXX)" && ${backupCommand} >&2 && tar -c .`;
  const digestCommand = location.digestCommand
    .replace("curl", "wget -qO-")
    .replace(" -k ", " --no-check-certificate ");
  return hint
    .replace(/zabra doctor (?:(?!zabra ).)*? --repair/, () => repairCommand)
    .replace(
      location.saveCommand,
      () => `\`${commands.exec(sid, `sh -c ${quoteShellArg(backupScript)}`)} >saved.tar\``,
    )
    .replace(location.digestCommand, () => `\`${commands.exec(sid, digestCommand)}\``)
    .replace(
      /start the server once with: .*/,
      () => `set snapshot.trust.empty=true for the next startup only (${commands.settingsHint})`,
    )
    .replace(/^start the server: it/, "when its container starts, the server")
    .replace("After a restart, it", () => `After \`${commands.restart([sid])}\`, it`)
    .replace("start the server, which", () => `run \`${commands.restart([sid])}\`, after which the server`)
    .replace("with dmesg", "with dmesg on the node");
}
