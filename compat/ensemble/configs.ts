import { superUser } from "../folders/dumpTree.ts";
import { configOf, reconfigure, type Reconfiguration } from "../../test/support/reconfigure.ts";
import { pause, type Place } from "./members.ts";

/**
 * Sends a reconfiguration to the member that `pick` returns. Retries until it succeeds, since the leader may
 * be stepping down.
 */
export async function change(
  pick: () => Place,
  asked: Reconfiguration,
  log: (message: string) => void,
): Promise<void> {
  const deadline = Date.now() + 30_000;
  for (;;) {
    const err = await reconfigure(pick().port, superUser, asked).catch(() => -4);
    log(`  ${JSON.stringify(asked)}: ${err}`);
    if (err === 0) return;
    // Retry transient errors: not yet in sync, another reconfiguration in progress, or a lost member.
    if (![-4, -13, -14, -112].includes(err))
      throw new Error(`${JSON.stringify(asked)} was refused with ${err}`);
    if (Date.now() > deadline) throw new Error(`${JSON.stringify(asked)} was refused with ${err} for 30 s`);
    await pause(200);
  }
}

/** Waits until all members report the same configuration, with the given `server.N=…` lines. */
export async function requireOneConfig(places: readonly Place[], lines: readonly string[]): Promise<void> {
  const deadline = Date.now() + 20_000;
  const expected = [...lines].sort();
  for (;;) {
    const texts = [];
    for (const { port } of places) texts.push(await configOf(port));
    const shown = (texts[0] ?? "")
      .split("\n")
      .filter((line) => line.startsWith("server."))
      .sort();
    // Line order may differ between servers, as it does between ZooKeeper servers.
    const sorted = texts.map((text) => text.split("\n").sort().join("\n"));
    if (new Set(sorted).size === 1 && shown.join() === expected.join()) return;
    if (Date.now() > deadline)
      throw new Error(
        `configurations differ; expected:\n${expected.join("\n")}\nshown:\n${texts.join("\n--\n")}`,
      );
    await pause(200);
  }
}
