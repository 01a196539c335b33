import type { HealthCode, HealthReason } from "../../core/metrics/healthChecks.ts";
import type { Finding } from "./reportFormat.ts";

const noWrites = "none detected, but the clients of this server cannot write";

/** The health codes that no other check of the doctor explains, and that do not pass on their own. */
const adviceByCode: Readonly<Partial<Record<HealthCode, Pick<Finding, "kind" | "loss" | "next">>>> = {
  memory_short: {
    kind: "memory",
    loss: "none, because clients receive an error for each rejected write",
    next:
      "search the server's log for 'memory:', which names the limit. Then delete znodes, stop a client that " +
      "leaks watches or sessions, or raise that limit and restart the server",
  },
  slow_disk: { kind: "disk", loss: "none, but writes may wait", next: "check the disk of dataLogDir" },
  not_committed: { kind: "server", loss: "none, but writes wait", next: "check the disks of all members" },
  no_quorum: { kind: "server", loss: noWrites, next: "check the other voters and the network" },
  leader_silent: { kind: "server", loss: noWrites, next: "check the leader and the network" },
};

/** Turns the conditions that a running server reports in /readyz into findings. */
export function checkHealthConditions(conditions: readonly HealthReason[] = []): Finding[] {
  return conditions.flatMap(({ code, text }): Finding[] => {
    const advice = adviceByCode[code];
    return advice === undefined ? [] : [{ ...advice, weight: "todo", cause: text }];
  });
}
