import { delay, steadyMs } from "../../node/realTime.ts";
import type { ZabraError } from "../../core/zabraError.ts";
import { sayProgress } from "../transfer/progressLine.ts";
import { impossible } from "./findEnsemble.ts";
import type { GuestLog } from "./guestLog.ts";
import { electionFault, learnerPortFault } from "./joinFaults.ts";
import type { Observation } from "./observation.ts";

const lookMs = 20;
/** How long to wait for the leader's first response before diagnosing the problem, and before giving up. */
const examineMs = 3000;
const patienceMs = 30_000;
/** Maximum number of connections that a leader may close without responding while it is being elected. */
const unansweredMax = 4;
/**
 * How long to delay the first output line for a sync. After the sync, even the first digest mismatch is no
 * longer tolerated.
 */
const restMsMax = 500;

/**
 * Resolves when the observer has the complete tree, or when `signal` is aborted. Rejects with a `ZabraError`
 * that explains why no leader responds. Once any leader has responded, the observer waits indefinitely for
 * the next one.
 */
export async function firstJoin(guest: Observation, log: GuestLog, signal: AbortSignal): Promise<void> {
  const { machines } = guest.server.context;
  const startMs = steadyMs();
  let examinedMs = startMs;
  sayProgress("looking for the leader");
  while (machines.core === null && !signal.aborted) {
    await delay(lookMs);
    if (guest.leaderLink.wasAnswered || steadyMs() - examinedMs < examineMs) continue;
    const isLast = steadyMs() - startMs >= patienceMs;
    const fault = await findFault(guest, log);
    examinedMs = steadyMs() + examineMs;
    if (isAnswered(guest)) continue;
    if (fault !== null) throw fault;
    if (isLast)
      throw impossible(
        `no leader has let this observer in for ${patienceMs / 1000} s${log.warning === "" ? "" : ` (${log.warning})`}`,
        "the logs of the voters say why; --config takes the keys for TLS and logins between servers",
      );
  }
  const restMs = steadyMs() + restMsMax;
  const { comparison } = guest;
  while (comparison.proof.by === "digests" && comparison.digests.awaitsRest && steadyMs() < restMs)
    await delay(lookMs);
}

function isAnswered({ leaderLink }: Observation): boolean {
  return leaderLink.wasAnswered;
}

async function findFault(guest: Observation, log: GuestLog): Promise<ZabraError | null> {
  const { context, member } = guest.server;
  const { ensemble } = context.config;
  const { called } = guest.leaderLink;
  if (ensemble === null) return null;
  const voters = [...member.peer.config.servers.values()].filter(({ isParticipant }) => isParticipant);
  if (called === null && guest.unknownLeader !== null)
    return impossible(
      `server ${guest.unknownLeader} leads, and is not among the members that were named`,
      "write the client ports of all members, or name each one, as in --server 1=zk1:2888:3888",
    );
  if (called === null) {
    const silent = voters.filter(({ sid }) => !guest.heardOf.has(sid));
    const ports = silent.flatMap(({ sid, addresses }) =>
      addresses.map(({ host, electionPort }) => ({ sid, host, port: electionPort })),
    );
    const heardCount = guest.heardOf.size;
    const fault = ports.length === 0 ? null : await electionFault(ports, ensemble, log.connectionErrors);
    // Discard the diagnosis if a voter responded in the meantime, because it was only slow.
    return guest.heardOf.size === heardCount && guest.leaderLink.called === null ? fault : null;
  }
  if (guest.leaderLink.connectionCount > unansweredMax)
    return impossible(
      `server ${called.sid} hangs up without an answer, as Zabra does if another observer has the id ${ensemble.sid}`,
      `stop that one, or write --id ${ensemble.sid - 1n}`,
    );
  const { observerMasterPort } = ensemble;
  const addresses = voters
    .filter(({ sid }) => observerMasterPort !== null || sid === called.sid)
    .flatMap((server) => server.addresses);
  const ports = addresses.map(({ host, quorumPort }) => ({ host, port: observerMasterPort ?? quorumPort }));
  return learnerPortFault(observerMasterPort === null ? "leader's quorum" : "observer master", ports);
}
