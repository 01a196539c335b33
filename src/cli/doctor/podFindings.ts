import type { Environment } from "../../server/config/jvmOptionPlaces.ts";
import { adaptWarningToPod } from "../scaling/podAdvice.ts";
import { findOwnPod, type PodCommands } from "../scaling/podCommands.ts";
import { shellWord } from "../../node/shellWord.ts";
import type { DataPlace } from "./dataPlace.ts";
import type { Diagnosis, Finding, FindingKind } from "./diagnosis.ts";

/** The pod in which the doctor runs. */
interface Pod {
  readonly commands: PodCommands;
  readonly sid: bigint;
  readonly place: Pick<DataPlace, "dataDir" | "dataLogDir" | "saveCommand" | "digestCommand">;
  readonly isRunning: boolean;
  readonly env: Environment;
}

const recheck = /; then: zabra --check-config .*/;

/** Findings about this member's copy of the data, which a leader can replace. */
const dataKinds: readonly FindingKind[] = [
  "damaged-log",
  "damaged-snapshot",
  "digest",
  "epochs",
  "missing-log",
  "missing-snapshot",
];

/**
 * Rewrites advice for an operator outside the pod. In a pod, zoo.cfg is generated, the root file system is
 * read-only, there is no sudo or curl, and a server cannot be stopped without stopping its container.
 */
export function adaptToPod(
  { findings, usedBy }: Pick<Diagnosis, "findings" | "usedBy">,
  place: Pod["place"],
  env: Environment,
): readonly Finding[] {
  const own = findOwnPod(env);
  if (own === null) return findings;
  const pod = { ...own, place, isRunning: usedBy !== null, env };
  return findings.map((finding) => {
    const { cause, next } = finding;
    if (cause.includes("Set up a firewall")) return { ...finding, next: own.commands.firewallHint };
    if (next === null) return finding;
    if (/\b(kubectl|helm) /.test(next)) return { ...finding, next: next.replace(recheck, "") };
    if (next.startsWith("if there was data before"))
      return { ...finding, loss: "nothing if the ensemble is new or a leader has the data", next: null };
    return { ...finding, next: adaptAdvice(finding, next, pod) };
  });
}

function adaptAdvice({ kind, weight, cause }: Finding, next: string, pod: Pod): string {
  const { commands, sid, isRunning } = pod;
  const inShell = (script: string): string => {
    const command = `sh -c ${shellWord(script)}`;
    return isRunning ? commands.exec(sid, command) : commands.execInCopy(sid, command);
  };
  if (/^(zabra purge|cd|mv|mkdir|chmod) /.test(next)) return inShell(next);
  if (kind === "volume") return next.replace(/du -xh.*/, inShell);
  if (kind === "owner")
    return `set fsGroup and runAsUser in the pod's security context, and then run: ${commands.restart([sid])}`;
  if (kind === "configuration") return adaptWarningToPod(next.replace(recheck, ""), pod.env);
  if (kind === "certificate") return next.replace(/( \(|; then: )zabra --check-config .*/, "");
  if (/^(correct its lines|write dynamicConfigFile|write its members)/.test(next))
    return `a new pod generates zoo.cfg again and gets the members from the leader: ${commands.restart([sid])}`;
  const [, down] = /^start those that do not answer.*?: server (\d+)/.exec(next) ?? [];
  if (down !== undefined)
    return `${next.replace(", or correct their lines server.N", "")}. To check one, ${commands.inspect(BigInt(down))}`;
  if (/there is no log in|its logs in .* are gone/.test(cause))
    return `mount the volume of the logs again. ${commands.refillHint(sid)}`;
  const adapted = adaptCommands(next, pod);
  return dataKinds.includes(kind) && (weight === "refused" || kind === "digest")
    ? `${adapted}. ${commands.refillHint(sid)}`
    : adapted;
}

/** Rewrites the commands within a sentence. */
function adaptCommands(next: string, { commands, sid, place, isRunning, env }: Pod): string {
  const data = `${shellWord(place.dataDir)} --logs ${shellWord(place.dataLogDir)}`;
  const doctor = `zabra doctor ${data} --repair`;
  const repair = isRunning
    ? `\`${commands.execWhileStopped(sid, doctor)}\` (this stops all servers during the repair)`
    : `\`${commands.execInCopy(sid, doctor)}\``;
  const passwordFile = env["ZOO_SUPER_PASSWORD_FILE"];
  const password = passwordFile ? `$(cat ${shellWord(passwordFile)})` : "$ZOO_SUPER_PASSWORD";
  const save =
    passwordFile || env["ZOO_SUPER_PASSWORD"]
      ? place.saveCommand.replace(/--auth \S+/, () => `--auth "digest:super:${password}"`)
      : place.saveCommand;
  const script = `cd "$(mktemp -d /logs/save.XXXXXX)" && ${save} >&2 && tar -c .`;
  const digest = place.digestCommand.replace("curl", "wget -qO-").replace(" -k ", " --no-check-certificate ");
  return next
    .replace(/zabra doctor (?:(?!zabra ).)*? --repair/, () => repair)
    .replace(place.saveCommand, () => `\`${commands.exec(sid, `sh -c ${shellWord(script)}`)} >saved.tar\``)
    .replace(place.digestCommand, () => `\`${commands.exec(sid, digest)}\``)
    .replace(
      /zabra -Dzookeeper\.snapshot\.trust\.empty=true .*, once/,
      () => `set snapshot.trust.empty=true for one start (${commands.settingsHint})`,
    )
    .replace(/^start it: it/, "when its container starts, the server")
    .replace("After a start it", () => `After \`${commands.restart([sid])}\`, it`)
    .replace("start the server, which", () => `run \`${commands.restart([sid])}\`, after which the server`)
    .replace("with dmesg", "with dmesg on the node");
}
