import type { Mutant, Mutants } from "./mutant.ts";

const suspendedClientsFile = "requests/suspendedClients.ts";

function replace(file: string, before: string, after: string): Mutant {
  return { patches: [{ file, before, after }] };
}

const directed: Mutant = {
  faultKinds: ["interruptWrites"],
  settings: { variationRate: 0, "zabra.keepConnections": true },
};

/** Each mutant breaks one rule of docs/design/failover.md. The general ones specify no faults or settings. */
export const failoverMutants: Mutants = {
  "general: a kept connection ignores the session moves that its member has seen": replace(
    suspendedClientsFile,
    "connection.foreignResumeCount !== 0",
    "false",
  ),
  "general: a member keeps connections although it has missed a session move": replace(
    "zab/leader/moveAnnouncer.ts",
    " && report.count >= this.#requiredCount",
    "",
  ),
  "general: a kept connection receives output before the new leader is established": {
    patches: [
      {
        file: "requests/clients/sessionLeases.ts",
        before: "if (this.#state.suspension !== null) return false;",
        after: "",
      },
    ],
  },
  "a dropped connection receives the output that was held for it": {
    ...directed,
    ...replace(suspendedClientsFile, "connection.isOutputHeld = true;", ""),
  },
  "connections are kept through a truncation or a snapshot": {
    ...directed,
    ...replace("zab/peer/peerTxnHistory.ts", 'this.data.dropSuspendedClients("history_replaced");', ""),
  },
  "a kept connection resubmits a logged write that is queued behind a sync": {
    ...directed,
    ...replace(
      suspendedClientsFile,
      'this.#drop(connection, "session_changed");\n    return false;',
      "return false;",
    ),
  },
  "a resubmitted write gains the credentials that its client added later": {
    ...directed,
    faultKinds: ["moveClients", "pauseLeader"],
    workloads: ["logins"],
    ...replace(suspendedClientsFile, "entry.forwardedRequest?.authIds !== connection.authIds", "false"),
  },
  "general: a kept connection loses its unanswered requests": replace(
    suspendedClientsFile,
    "next.effects.unread(connection, frames);",
    "",
  ),
};
