import { spawnSync } from "node:child_process";
import { readlinkSync, statSync } from "node:fs";
import { basename } from "node:path";

const probeTimeoutMs = 20_000;

/**
 * Returns the default charset of a running JVM, or null if it cannot be determined. Runs the same `java`
 * binary with the same locale variables rather than trusting the variables, because the locale may not be
 * installed and Java 18 and later ignore it.
 *
 * @param environment The JVM's environment variables, as `name=value`.
 * @param options `-Dfile.encoding=COMPAT`, if the JVM was started with that option.
 */
export function probeJvmCharset(
  pid: string,
  environment: readonly string[],
  options: readonly string[],
): string | null {
  const directory = `/proc/${pid}`;
  try {
    const java = readlinkSync(`${directory}/exe`);
    // Never run another user's binary. If the JVM runs in a container, its binary and locales are different
    // files from ours.
    const isEquivalent =
      statSync(directory).uid === process.getuid?.() &&
      [0, process.getuid()].includes(statSync(java).uid) &&
      // The process may have changed its owner and executable since the first lookup.
      readlinkSync(`${directory}/exe`) === java &&
      ["ns/mnt", "root"].every(
        (name) => readlinkSync(`${directory}/${name}`) === readlinkSync(`/proc/self/${name}`),
      );
    // If the executable has been replaced, its name ends in " (deleted)".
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
