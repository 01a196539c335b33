import type { Environment } from "../../../server/config/envFilesAndVariables.ts";
import { ZabraError, type ZabraErrorCode } from "../../../util/zabraError.ts";
import { findCurrentPod } from "./kubectlCommands.ts";

const dataErrorCodes: readonly ZabraErrorCode[] = [
  "DAMAGED_LOG",
  "DAMAGED_SNAPSHOT",
  "EPOCHS",
  "GAP",
  "MISSING_FOLDER",
  "MIXED_FOLDERS",
  "NO_SNAPSHOT",
];

/**
 * Returns the hint to append to a startup error in a pod, or null outside a pod. The container exits after
 * the error, so the operator cannot use `kubectl exec` to run `zabra doctor` or edit a file.
 */
export function getPodStartupHint(error: unknown, env: Environment): string | null {
  const pod = findCurrentPod(env);
  if (pod === null) return null;
  // Append nothing if the error's hint already contains the kubectl commands to run.
  if (error instanceof ZabraError && error.advice.includes("kubectl ")) return "";
  const { commands, sid } = pod;
  const code = error instanceof ZabraError ? error.code : "FAILED";
  if (code === "REFUSED") return `. In this pod, ${commands.settingsHint}`;
  const shellHint = `open a shell on the volumes with \`${commands.execInDebugPod(sid, "sh")}\`, and run \`zabra doctor /data --logs /datalog\` in it`;
  return dataErrorCodes.includes(code)
    ? `. ${commands.getResyncHint(sid)}. Otherwise, ${shellHint}`
    : `. For details, ${shellHint}`;
}

/**
 * Appends pod-specific instructions to a configuration warning. Outside a pod, returns the warning unchanged.
 */
export function adaptWarningToPod(text: string, env: Environment): string {
  const commands = findCurrentPod(env)?.commands;
  if (commands === undefined || /\b(kubectl|helm) /.test(text)) return text;
  if (text.includes("with three voters")) return `${text}. To scale up, ${commands.scale(3n)}`;
  const hint = text.includes("Set up a firewall") ? commands.firewallHint : commands.settingsHint;
  return `${text}. In this pod, ${hint}`;
}
