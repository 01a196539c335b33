import { PeerState } from "../../../../protocol/records/election.ts";
import type { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import type { Cluster } from "../cluster.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";

/** An outdated vote can prevent a decision for 5 s. The rest allows for another round. */
const limitMs = 8000;

/**
 * Requires an election to end in time if the network is healthy and the rules let a quorum vote, however long
 * the resend intervals have become. This also holds if no quorum has kept its data, when the run would
 * otherwise be inconclusive.
 */
export class ElectionDeadline {
  readonly #cluster: Cluster;
  /** Each running process and the result of its last election, which only a new result replaces. */
  #state: readonly unknown[] = [];
  #sinceMs = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Call periodically. */
  check(): void {
    const cluster = this.#cluster;
    const { time, reporter } = cluster;
    const processes = cluster.sids.flatMap((sid) => cluster.getProcess(sid) ?? []);
    const voters = this.#findElectors(processes);
    const state = [...processes, ...voters.map(({ peer }) => peer?.currentVote)];
    if (state.length !== this.#state.length || state.some((item, i) => item !== this.#state[i]))
      this.#sinceMs = time.nowMs;
    this.#state = state;
    if (voters.length > 0 && time.nowMs - this.#sinceMs > limitMs)
      reporter.reportViolation(
        `servers ${voters.map(({ sid }) => sid).join(", ")} elected no leader within ${limitMs} ms ` +
          "without faults",
      );
  }

  /** Returns the LOOKING voters that may vote, if they are a quorum and no fault hinders them. */
  #findElectors(processes: readonly SimulatedProcess[]): SimulatedProcess[] {
    const { network, storedConfigs, time } = this.#cluster;
    const looking = processes.filter(({ peer }) => peer?.state === PeerState.LOOKING);
    const config = looking.at(0)?.peer?.config;
    if (config === undefined || network.hasFaults) return [];
    // Differing member lists and a pending reconfiguration can require more than one quorum.
    const isSettled = ({ sid, pausedUntilMs }: SimulatedProcess): boolean => {
      const { committed, lastSeen } = storedConfigs.get(sid) ?? {};
      const hasSameConfig = committed?.text === config.text && (lastSeen ?? config).version <= config.version;
      return hasSameConfig && pausedUntilMs <= time.nowMs;
    };
    if (!processes.every(isSettled)) return [];
    const electors = selectElectors(looking, config);
    return config.containsQuorum(new Set(electors.map(({ sid }) => sid))) ? electors : [];
  }
}

/** See docs/design/ensemble.md#members-that-may-be-missing-writes. */
function selectElectors(looking: readonly SimulatedProcess[], config: QuorumConfig): SimulatedProcess[] {
  const present = looking.filter(
    ({ sid, data }) =>
      config.votingMembers.has(sid) && data !== null && !data.isSuspect && data.dataLoss !== "noDatabase",
  );
  const otherSids = new Set(config.votingMembers);
  for (const { sid, data } of present) if ((data?.epochs.current ?? 0) > 0) otherSids.delete(sid);
  if (!config.containsQuorum(otherSids)) return present;
  const areAllPresent = present.length === config.votingMembers.size;
  return present.filter(
    ({ data }) => data?.dataLoss === null || (areAllPresent && data?.dataLoss === "empty"),
  );
}
