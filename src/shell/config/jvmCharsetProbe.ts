import { spawnSync } from "node:child_process";
import { readlinkSync, statSync } from "node:fs";
import { basename } from "node:path";

const probeTimeoutMs = 20_000;

/**
 * Returns the default charset of a running JVM, or null if it cannot be determined. Starts the same `java`
 * with the same locale variables, because the locale may not be installed, and Java 18 and later ignore it.
 *
 * @param environment The JVM's variables as `name=value`.
 * @param options `-Dfile.encoding=COMPAT`, if the JVM has that option.
 */
export function probeJvmCharset(
  pid: string,
  environment: readonly string[],
  options: readonly string[],
): string | null {
  const directory = `/proc/${pid}`;
  try {
    const java = readlinkSync(`${directory}/exe`);
    // Never run another user's program. In a container, the program and the locales are different files.
    const isEquivalent =
      statSync(directory).uid === process.getuid?.() &&
      [0, process.getuid()].includes(statSync(java).uid) &&
      // The process may have changed its owner and its program since the first lookup.
      readlinkSync(`${directory}/exe`) === java &&
      ["ns/mnt", "root"].every(
        (name) => readlinkSync(`${directory}/${name}`) === readlinkSync(`/proc/self/${name}`),
      );
    // The name of a program that was replaced ends in " (deleted)".
    if (!isEquivalent || basename(java) !== "java") return null;
    const variables = environment.flatMap((entry) => {
      const match = /^(LANG|LC_\w+|LOCPATH)=(.*)$/s.exec(entry);
      return match === null ? [] : [[match[1], match[2]] as const];
    });
    const { stderr } = spawnSync(
      java,
      ["-Xmx32m", "-XX:-UsePerfData", ...options, "-XshowSettings:properties", "-version"],
      { env: Object.fromEntries(variables), encoding: "latin1", timeout: probeTimeoutMs },
    );
    return /^\s*file\.encoding = (\S+)$/m.exec(stderr)?.[1] ?? null;
  } catch {
    return null;
  }
}
