import { existsSync } from "node:fs";
import type { Pod } from "./pod.ts";
import type { SimulatedCluster } from "./simulatedCluster.ts";

/**
 * The pods to kill. `subject` is the server that is joining or leaving, and `other` is the lowest-numbered
 * server that is neither the subject nor the leader.
 */
export const killTargets = ["leader", "subject", "other", "all"] as const;

export interface KillOptions {
  /**
   * The step at which to kill the pods. In a scale-up, steps 1 and 2 add the first and second server. A
   * scale-down is a single reconfiguration, so step 1 is its proposal and step 2 is its commit.
   */
  readonly step: number;
  readonly victim: (typeof killTargets)[number];
  /**
   * If true, the followers are paused while the leader proposes, so the reconfiguration is uncommitted at the
   * time of the kill. If false, the kill immediately follows the leader's log line and races with the acks,
   * the commit and the role change.
   */
  readonly pauseFollowers: boolean;
}

/** Maximum time that the followers stay paused if the leader proposes nothing. */
const maxPauseMs = 400;

/**
 * Schedules a kill at the given step of the next scaling operation. Returns a function that reports the
 * state: `waiting` before the kill, `open` if the leader had an uncommitted configuration on disk when the
 * kill happened, and `late` otherwise.
 */
export function scheduleKill(
  cluster: SimulatedCluster,
  { step, victim, pauseFollowers }: KillOptions,
): () => "waiting" | "open" | "late" {
  let state: "waiting" | "open" | "late" = "waiting";
  let stepCount = 0;
  let removedSid: string | undefined;
  let resumeTimer: ReturnType<typeof setTimeout> | undefined;
  const resumeAll = (): void => {
    clearTimeout(resumeTimer);
    for (const pod of cluster.pods) pod.signal("SIGCONT");
  };
  cluster.api.onStatefulSetRequest = (address) => {
    const leader = cluster.logLines.findLast(({ line }) => line.includes('"role":"leader"'))?.pod;
    if (!pauseFollowers || stepCount !== step - 1 || leader?.address !== address) return;
    resumeAll();
    for (const pod of cluster.pods) if (pod !== leader) pod.signal("SIGSTOP");
    resumeTimer = setTimeout(resumeAll, maxPauseMs);
  };
  cluster.onLine = (leader, line) => {
    const [, verb, firstSid, lastSid] = /(adding|removing) servers? (\d)(?:, (\d))*/.exec(line) ?? [];
    const sid = firstSid ?? (line.includes("activated configuration version") ? removedSid : undefined);
    if (sid !== undefined) removedSid = verb === "removing" ? (lastSid ?? firstSid) : undefined;
    if (sid === undefined || ++stepCount !== step) return;
    const reconfiguredPod = cluster.pods[Number(sid) - 1];
    const otherPods = cluster.pods
      .filter((pod) => pod.isRunning && pod !== leader && pod !== reconfiguredPod)
      .slice(0, 1);
    const targets: readonly Pod[] = {
      leader: [leader],
      subject: [reconfiguredPod],
      other: otherPods,
      all: cluster.pods,
    }[victim];
    const isUncommitted = existsSync(leader.getHostPath("/data/zoo.cfg.dynamic.next"));
    for (const pod of targets) pod.signal("SIGKILL");
    resumeAll();
    state = isUncommitted ? "open" : "late";
  };
  return () => state;
}
