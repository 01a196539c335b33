import { existsSync } from "node:fs";
import type { Pod } from "./pod.ts";
import type { Pods } from "./pods.ts";

/**
 * The pods to kill. `subject` is the server that is joining or leaving, and `other` is the lowest-numbered
 * server that is neither the subject nor the leader.
 */
export const victims = ["leader", "subject", "other", "all"] as const;

export interface Kill {
  /**
   * When scaling up, selects the first or second addition. A removal is a single reconfiguration, so 1
   * selects its proposal and 2 its commit.
   */
  readonly step: number;
  readonly victim: (typeof victims)[number];
  /**
   * If true, the followers are paused while the leader proposes, so the kill hits an uncommitted
   * reconfiguration. If false, the kill immediately follows the leader's log line and hits the acks, the
   * commit or the role change.
   */
  readonly isHeld: boolean;
}

/** Maximum time that the followers stay paused if the leader proposes nothing. */
const heldMsMax = 400;

/**
 * Arranges to kill containers at a given step of the next scaling operation. Returns a function that reports
 * whether the kill has happened, and whether the leader had a proposed configuration on disk at that time.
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
