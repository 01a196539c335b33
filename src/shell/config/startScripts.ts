import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { errorCode } from "../../core/thrown.ts";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import { findKey } from "./findKey.ts";
import type { Environment } from "./jvmOptionPlaces.ts";
import { concernsServer } from "./jvmOptions.ts";
import type { LoadedConfig } from "./loadConfig.ts";
import { isSecuritySetting } from "./securitySettings.ts";

/**
 * Apache's scripts, relative to their `bin` directory: in their original location, in the copy that the
 * manual keeps for a rollback, and as the Debian package renames them.
 */
const SCRIPTS = [
  "zkEnv.sh",
  "../libexec/zkEnv.sh",
  "zkServer.sh",
  "../bin-apache/zkServer.sh",
  "zkServer.sh.apache",
];

/** Lines that pass nothing to the server: comments, help texts and client options. */
const IRRELEVANT_LINE = /^(#|echo\b|(export\s+)?(CLIENT_JVMFLAGS|ZOO_DATADIR_AUTOCREATE)=)/;

/** A `-D` option in a shell script. */
export interface ScriptProperty {
  readonly property: string;
  readonly line: number;
}

/** Lists the server's system properties that a shell script mentions, without running the script. */
export function findScriptProperties(text: string): ScriptProperty[] {
  const found: ScriptProperty[] = [];
  let isSkipped = false;
  for (const [index, untrimmed] of text.split("\n").entries()) {
    const line = untrimmed.trim();
    isSkipped ||= IRRELEVANT_LINE.test(line);
    if (!isSkipped)
      for (const [, property] of line.split(/\s#/)[0].matchAll(/(?<![\w-])-D([\w.-]+)/g))
        if (concernsServer(property)) found.push({ property, line: index + 1 });
    isSkipped &&= line.endsWith("\\") && !line.startsWith("#");
  }
  return found;
}

/**
 * Finds options that were edited into Apache's start scripts and that this server does not get. Throws
 * {@link ZabraError} if one concerns security, and returns warnings for the others. Any explicit value counts
 * as the operator's decision, because a script's own value can depend on conditions.
 */
export function checkStartScripts({ config, properties }: LoadedConfig, env: Environment): Notice[] {
  const { file } = config.source;
  if (file === null) return [];
  const directory = env["ZABRA_SCRIPT_DIR"] ?? join(dirname(file), "..", "bin");
  const advice = `set the same options in SERVER_JVMFLAGS in ${join(dirname(file), "java.env")}, or remove them from the script`;
  const notices: Notice[] = [];
  for (const name of SCRIPTS) {
    // The options of a script that has run are already in the environment.
    if (name.endsWith("zkEnv.sh") && env["ZABRA_ZKENV"]) continue;
    const script = join(directory, name);
    const lost = findScriptProperties(readScript(script, notices)).filter(
      ({ property }) =>
        !properties.has(property) && findKey(property.replace(/^zookeeper\./, ""))?.keyClass === "H",
    );
    if (lost.length === 0) continue;
    const options = [...new Set(lost.map(({ property }) => `-D${property}`))];
    const reason = `${script} line ${lost[0].line}: this script is not run, so the server would lose ${options.join(" ")}`;
    if (lost.some(({ property }) => isSecuritySetting(property))) throw new ZabraError(reason, advice);
    notices.push(new Notice("warn", reason, advice));
  }
  return notices;
}

function readScript(script: string, notices: Notice[]): string {
  try {
    return readFileSync(script, "latin1");
  } catch (error) {
    const code = errorCode(error);
    if (code !== "ENOENT" && code !== "ENOTDIR")
      notices.push(new Notice("warn", `${script} cannot be checked for JVM options (${code})`));
    return "";
  }
}
