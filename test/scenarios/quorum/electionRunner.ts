import { PeerState, type Notification } from "../../../protocol/records/election.ts";
import { FastLeaderElection } from "../../../src/core/zab/election/fastLeaderElection.ts";
import { noVote } from "../../../src/core/zab/election/votes.ts";
import { QuorumConfig } from "../../../src/core/zab/quorum/quorumConfig.ts";
import { defaultEnsembleConfig } from "../../harness/defaultOptions.ts";
import { formatZxid, parseZxid } from "./learnerRunner.ts";

interface ElectionPeer {
  readonly election: FastLeaderElection;
  startElection(): void;
}

const finalizeWaitMs = 200;

/**
 * Runs a leader election scenario. Each notification is printed when it is sent, and stays in flight until a
 * `deliver` command.
 */
export class ElectionRunner {
  readonly #servers = new Map<bigint, ElectionPeer>();
  #inFlightMessages: { readonly from: bigint; readonly to: bigint; readonly notification: Notification }[] =
    [];
  #output: string[] = [];
  #nowMs = 0;
  #config = new QuorumConfig([], 0n);

  run([verb, ...args]: string[]): string[] {
    this.#output = [];
    if (verb === "ensemble") this.#config = QuorumConfig.fromText(args.map(toServerLine).join("\n"));
    else if (verb === "server") this.#addServer(args);
    else if (verb === "start-election") for (const sid of args) this.#getServer(BigInt(sid)).startElection();
    else if (verb === "deliver") this.#deliver(args);
    else if (verb === "wait") this.#advancePastFinalizeWait();
    else throw new Error(`unknown command ${verb}`);
    return this.#output;
  }

  #getServer(sid: bigint): ElectionPeer {
    const server = this.#servers.get(sid);
    if (server === undefined) throw new Error(`unknown server ${sid}`);
    return server;
  }

  #addServer([id, ...args]: string[]): void {
    const sid = BigInt(id);
    const fields = new Map(args.map((arg) => arg.split("=", 2) as [string, string]));
    const currentEpoch = BigInt(fields.get("epoch") ?? 0);
    const electionState = {
      sid,
      isParticipant: !args.includes("observer"),
      lastLoggedZxid: parseZxid(fields.get("at") ?? "0:0"),
      currentEpoch,
      dataLoss: currentEpoch === 0n ? "empty" : null,
    } as const;
    const configs = { committed: this.#config, lastSeen: null };
    const election = new FastLeaderElection(
      electionState,
      configs,
      {
        send: (to, notification) => this.#send(sid, to, notification),
        onDecided: (state, vote) =>
          this.#output.push(
            state === PeerState.LEADING ? `${sid} LEADING` : `${sid} ${formatState(state)} ${vote.leader}`,
          ),
        adoptConfig: () => undefined,
        onVoterLooking: () => undefined,
        onSuspectCandidacy: () => undefined,
      },
      defaultEnsembleConfig,
    );
    this.#servers.set(sid, {
      election,
      startElection: () => election.startElection(electionState, configs, this.#nowMs),
    });
  }

  #send(from: bigint, to: bigint, notification: Notification): void {
    const { leader, zxid, electionEpoch, peerEpoch, state } = notification;
    const vote = leader === noVote ? "no vote" : `${leader} (${formatZxid(zxid)}, epoch ${peerEpoch})`;
    const stateSuffix = state === PeerState.LOOKING ? "" : `, ${formatState(state)}`;
    this.#output.push(`${from} to ${to}: ${vote}, round ${electionEpoch}${stateSuffix}`);
    if (this.#servers.has(to)) this.#inFlightMessages.push({ from, to, notification });
  }

  /**
   * Delivers in-flight notifications until none remain. If `args` lists server IDs, delivers only to those
   * servers.
   */
  #deliver(args: string[]): void {
    const recipients = new Set(args.map(BigInt));
    for (;;) {
      const index = this.#inFlightMessages.findIndex(
        (message) => recipients.size === 0 || recipients.has(message.to),
      );
      if (index < 0) return;
      const [{ from, to: sid, notification }] = this.#inFlightMessages.splice(index, 1);
      this.#getServer(sid).election.handleNotification(
        from,
        { ...notification, senderConfig: null },
        this.#nowMs,
      );
    }
  }

  /**
   * Advances the clock by `finalizeWaitMs` without delivering notifications, so that an agreed vote becomes
   * final.
   */
  #advancePastFinalizeWait(): void {
    this.#nowMs += finalizeWaitMs;
    for (const { election } of this.#servers.values()) election.tick(this.#nowMs);
  }
}

function toServerLine(arg: string): string {
  const [sid, role = "participant"] = arg.split("=");
  return `server.${sid}=127.0.0.1:${2000 + Number(sid)}:${3000 + Number(sid)}:${role}`;
}

function formatState(state: number): string {
  if (state === PeerState.LEADING) return "LEADING";
  return state === PeerState.FOLLOWING ? "FOLLOWING" : "OBSERVING";
}
