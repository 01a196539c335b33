import type { HealthCondition } from "../health/healthcheckCommand.ts";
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
const adviceByCode: Readonly<Record<HealthCondition["code"], Advice>> = {
  starting: createOutageAdvice("wait for the server to start"),
  loading: createOutageAdvice("wait until the data is loaded"),
  damaged: { kind: "server", weight: "todo", loss: "unknown", next: runOnHost },
  no_leader: createOutageAdvice(
    `start the unresponsive voters or, if they are running, check the network; then ${runOnHost}`,
  ),
  synchronising: createOutageAdvice("wait; if this persists, check the server's disk and its network"),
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
      "command top_clients. Delete those znodes or stop that client. Otherwise, raise the limit that the " +
      "server's log names after 'memory:', and restart the server",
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
    loss: "none, but another failure may stop all writes",
    next: "run zabra doctor <zoo.cfg> on each unresponsive server",
  },
  certificate_expiring: {
    kind: "certificate",
    weight: "todo",
    loss: "none, but TLS connections will fail once the certificate expires",
    next: renewCertificate,
  },
};

/**
 * Turns the conditions that a running server reports in /readyz into findings.
 *
 * @param explainedCodes The conditions for which the caller has a more specific finding.
 */
export function checkHealthConditions(
  conditions: readonly HealthCondition[] = [],
  explainedCodes: readonly HealthCondition["code"][] = [],
): Finding[] {
  return conditions
    .filter(({ code }) => !explainedCodes.includes(code))
    .map(({ code, text }) => ({
      // A later release may have more codes.
      ...(Object.hasOwn(adviceByCode, code) ? adviceByCode[code] : createOutageAdvice(runOnHost)),
      cause: text,
    }));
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
