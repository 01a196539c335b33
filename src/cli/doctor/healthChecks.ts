import type { HealthCondition } from "../health/healthcheckCommand.ts";
import { getReconnectAdvice } from "./reconnectAdvice.ts";
import type { Finding } from "./reportFormat.ts";

type Advice = Pick<Finding, "kind" | "weight" | "loss" | "next">;

const noWrites = "none detected, but the clients of this server cannot write";
const runOnHost = "run zabra doctor <zoo.cfg> on that server's host";
const renewCertificate =
  "put a renewed certificate in the key store, and then restart the server unless it reloads that store";

function createOutageAdvice(next: string): Advice {
  return { kind: "server", weight: "todo", loss: noWrites, next };
}

/** Has every health code and warning, so that the doctor cannot miss a problem that /readyz reports. */
const adviceByCode: Readonly<Record<Exclude<HealthCondition["code"], "client_reconnecting">, Advice>> = {
  starting: createOutageAdvice("wait for the server to start"),
  loading: createOutageAdvice("wait until the data is loaded"),
  damaged: { kind: "server", weight: "todo", loss: "unknown", next: runOnHost },
  other_history: {
    kind: "server",
    weight: "refused",
    loss: "none on this server. The other members lack its writes, which they may have lost",
    next: "compare the histories with zabra export <dataDir> on each member, and keep a copy of both",
  },
  no_leader: createOutageAdvice(
    `start any voter that is not running, and check the network; then ${runOnHost}`,
  ),
  synchronising: createOutageAdvice(
    "wait; if this persists, check the server's disk and its network, and run zabra doctor on the other members",
  ),
  no_quorum: createOutageAdvice("check the other voters and the network"),
  leader_silent: createOutageAdvice("check the leader and the network"),
  not_committed: {
    kind: "server",
    weight: "todo",
    loss: "none, but writes wait",
    next: "check the disks of all members",
  },
  slow_disk: {
    kind: "disk",
    weight: "todo",
    loss: "none, but writes may wait",
    next: "check the disk of dataLogDir",
  },
  memory_short: {
    kind: "memory",
    weight: "todo",
    loss: "none, because clients receive an error for each rejected request",
    next:
      "find the largest subtrees with zabra shell du, or a client that leaks watches with the AdminServer " +
      "command top_clients. Delete the znodes that you no longer need, or stop that client. Otherwise, " +
      "raise the limit that the server's log names after 'memory:', and restart the server",
  },
  read_only: createOutageAdvice("restore the quorum"),
  clients_not_served: { kind: "server", weight: "note", loss: "none", next: null },
  certificate_expired: {
    kind: "certificate",
    weight: "todo",
    loss: "none, but new TLS connections fail",
    next: renewCertificate,
  },
  stopping: createOutageAdvice("start the server again once it has exited"),
  ended: createOutageAdvice("read the last lines of the server's log"),
  clients_rejected: {
    kind: "port",
    weight: "todo",
    loss: "none, but new clients may be unable to connect",
    next:
      "look for a client that leaks connections in most_connections of the AdminServer command top_clients, " +
      "and stop that client. Otherwise, raise the limit",
  },
  slow_fsyncs: {
    kind: "disk",
    weight: "todo",
    loss: "none, but writes are slow",
    next: "check the disk of dataLogDir with iostat -x 5, and move other work off that disk",
  },
  voters_missing: {
    kind: "member",
    weight: "note",
    loss:
      "none detected, but an unresponsive server may have data that this leader lacks, and another failure " +
      "may stop all writes",
    next: "run zabra doctor <zoo.cfg> on each unresponsive server",
  },
  leader_timeout_raised: {
    kind: "member",
    weight: "note",
    loss: "none, but a frozen leader may be replaced later, which disconnects clients and can cost short sessions",
    next: "check that server for pauses and CPU throttling, and check the network",
  },
  sequence_high: {
    kind: "sequence",
    weight: "todo",
    loss: "none, but at the limit, sequential creates under that znode fail, which stops locks and queues",
    next: "find the znode in the server's log, and recreate it or let its clients use another parent",
  },
  audit_slow: {
    kind: "disk",
    weight: "todo",
    loss: "none, but the writes of this server's clients are slow",
    next: "check the disk of the audit file with iostat -x 5, and move other work off that disk",
  },
  audit_incomplete: {
    kind: "disk",
    weight: "todo",
    loss: "no znodes, but audit entries",
    next: "find the error for audit.file in the server's log, and free up space or repair that disk",
  },
  certificate_expiring: {
    kind: "certificate",
    weight: "todo",
    loss: "none, but TLS connections will fail once the certificate expires",
    next: renewCertificate,
  },
};

/** Replaces the advice for `clients_not_served` in read-only mode, where that condition is not intended. */
const localSessionsAdvice: Advice = {
  kind: "configuration",
  weight: "todo",
  loss: "none, but clients cannot read from this server while it has no leader",
  next: "set localSessionsEnabled=true and localSessionsUpgradingEnabled=true, and restart the server",
};

export type ConditionCodes = readonly HealthCondition["code"][];

/**
 * Turns the conditions that a running server reports in /readyz into findings. Each code counts as one
 * problem, because a server repeats it for each port that presents the same certificate.
 *
 * @param explainedCodes The conditions for which the caller has a more specific finding.
 * @param countedCodes The conditions that the caller has already counted as problems, which become notes.
 */
export function checkHealthConditions(
  conditions: readonly HealthCondition[] = [],
  explainedCodes: ConditionCodes = [],
  countedCodes: ConditionCodes = [],
): Finding[] {
  const codes = conditions.map(({ code }) => code);
  const getAdvice = ({ code, reason, isWarning }: HealthCondition): Advice => {
    if (code === "client_reconnecting") return getReconnectAdvice(reason);
    if (code === "clients_not_served" && codes.includes("read_only")) return localSessionsAdvice;
    // A later release may have more codes.
    if (Object.hasOwn(adviceByCode, code)) return adviceByCode[code];
    return { kind: "server", weight: isWarning === true ? "note" : "todo", loss: "unknown", next: runOnHost };
  };
  return conditions.flatMap((condition, index) => {
    const { code, text } = condition;
    if (explainedCodes.includes(code)) return [];
    const finding = { ...getAdvice(condition), cause: text };
    return countedCodes.includes(code) || codes.indexOf(code) < index
      ? { ...finding, weight: "note" }
      : finding;
  });
}

/** Reports a server that is running, but does not answer a health check. */
export function createUnresponsiveFinding(detail: string): Finding {
  return {
    kind: "server",
    weight: "refused",
    cause: detail,
    loss: "none detected, but this server is unavailable to clients",
    next: "check whether the process is paused, swapping or short of CPU time; restart it if that persists",
  };
}
