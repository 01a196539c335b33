import { existsSync } from "node:fs";
import type { Pod } from "./pod.ts";
import type { Pods } from "./pods.ts";

/** Who is killed: `subject` is the server that joins or leaves, `other` the lowest one that is neither. */
export const victims = ["leader", "subject", "other", "all"] as const;

export interface Kill {
  /** The first or the second addition. A removal is one change: 1 is its proposal, and 2 its commit. */
  readonly step: number;
  readonly victim: (typeof victims)[number];
  /**
   * True: the followers stand still while the leader proposes, so the kill meets a change that is open. False:
   * it follows the leader's line in the log at once, and meets the acks, the commit or the change of roles.
   */
  readonly isHeld: boolean;
}

/** Time for which followers stand still if the leader proposes nothing. */
const heldMsMax = 400;

/**
 * Kills containers at a step of the next scaling. Returns a function that tells whether that has happened,
 * and whether the leader then had a proposed list on its disk.
 */
export function armKill(pods: Pods, { step, victim, isHeld }: Kill): () => "waiting" | "open" | "late" {
  let state: "waiting" | "open" | "late" = "waiting";
  let steps = 0;
  let removed: string | undefined;
  let thaw: ReturnType<typeof setTimeout> | undefined;
  const goOn = (): void => {
    clearTimeout(thaw);
    for (const pod of pods.all) pod.signal("SIGCONT");
  };
  pods.api.beforeAnswer = (address) => {
    const leader = pods.lines.findLast(({ line }) => line.includes("leader in epoch"))?.pod;
    if (!isHeld || steps !== step - 1 || leader?.address !== address) return;
    goOn();
    for (const pod of pods.all) if (pod !== leader) pod.signal("SIGSTOP");
    thaw = setTimeout(goOn, heldMsMax);
  };
  pods.onLine = (leader, line) => {
    const [, verb, first, last] = /(adding|removing) servers? (\d)(?:, (\d))*/.exec(line) ?? [];
    const sid = first ?? (line.includes("is in force") ? removed : undefined);
    if (sid !== undefined) removed = verb === "removing" ? (last ?? first) : undefined;
    if (sid === undefined || ++steps !== step) return;
    const subject = pods.all[Number(sid) - 1];
    const others = pods.all.filter((pod) => pod.runs && pod !== leader && pod !== subject).slice(0, 1);
    const chosen: readonly Pod[] = { leader: [leader], subject: [subject], other: others, all: pods.all }[
      victim
    ];
    const isOpen = existsSync(leader.path("/data/zoo.cfg.dynamic.next"));
    for (const pod of chosen) pod.signal("SIGKILL");
    goOn();
    state = isOpen ? "open" : "late";
  };
  return () => state;
}
