import { counterOf } from "../../../protocol/longs.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { ReconfigRequest } from "../../../protocol/records/client.ts";
import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import { hostsOf, type QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { silentTicksMax } from "../../core/stats/healthReasons.ts";
import { delay, steadyMs } from "../../node/realTime.ts";
import { openTransport } from "../quorum/openTransport.ts";
import type { ServerContext } from "../running/serverContext.ts";
import { askServers } from "./askServers.ts";
import { whyNoLeader, whyOtherMembers } from "./memberTroubles.ts";
import { nextMembers, ownMembers, type MemberStep } from "./nextMembers.ts";
import type { Scaling } from "./scalingSettings.ts";
import { doubtOf, named, sidsUpTo, type Trouble, type TroubleNote } from "./troubleNote.ts";

/** Time between two questions for the number of servers: of a leader, and of the others, who only explain. */
const leaderPauseMs = 1000;
const otherPauseMs = 5000;
/** Time between two looks at the state of this server. */
const glanceMs = 100;
/** Longest wait of a server that stops for its removal. Its container must be given more. */
const leaveMsMax = 45_000;
/** Time for which a server that stops asks again whether it goes for good, if it gets no answer. */
const doubtMsMax = 5000;
/** The id of a session has one byte for its server. */
const sidMax = 255;

/** Keeps the members at the number that is asked for. Only the leader changes them, one at a time. */
export class MemberKeeper {
  readonly #context: ServerContext;
  readonly #peer: QuorumPeer;
  readonly #scaling: Scaling;
  readonly #note: TroubleNote;

  constructor(context: ServerContext, peer: QuorumPeer, scaling: Scaling, note: TroubleNote) {
    this.#context = context;
    this.#peer = peer;
    this.#scaling = scaling;
    this.#note = note;
  }

  /** Resolves when the server ends. */
  async run(): Promise<void> {
    let [seen, askedMs] = ["", -Infinity];
    for (; this.#context.life.state === "serving"; await delay(glanceMs)) {
      const leads = this.#leads();
      const state = leads ? [this.#peer.config.version, ...this.#following()].join() : "";
      if (state === seen && steadyMs() - askedMs < (leads ? leaderPauseMs : otherPauseMs)) continue;
      seen = state;
      this.#note.set(
        await this.#round().catch((error: unknown) => doubtOf(error, "the members stay as they are")),
      );
      askedMs = steadyMs();
    }
  }

  /**
   * Called before the server stops. If it goes for good, this resolves when it is removed and follows the
   * leader of the rest: until then its vote may be needed. In doubt it is a stop, and the server stays a
   * member.
   */
  async leave(): Promise<void> {
    const { ensemble, source, serverOf } = this.#scaling;
    const { log, life, machines } = this.#context;
    const own = (): bigint[] => ownMembers(this.#peer.config, serverOf);
    // One that only the proposed list has is about to be a member.
    const isOut = (): boolean =>
      this.#peer.config.servers.has(ensemble.sid)
        ? !own().includes(ensemble.sid)
        : this.#peer.addressesOf(ensemble.sid) === null;
    const untilMs = steadyMs() + leaveMsMax;
    let doubtUntilMs = steadyMs() + doubtMsMax;
    for (let askedMs = -Infinity; life.state === "serving"; await delay(glanceMs)) {
      if (isOut() && machines.core !== null && this.#peer.leader === null)
        return log.info(
          this.#peer.config.servers.has(ensemble.sid)
            ? "this server stays a member"
            : "this server has left the ensemble",
        );
      if (steadyMs() > untilMs)
        return log.warn(`this server stops, and its removal is not complete after ${leaveMsMax / 1000} s`);
      if (steadyMs() - askedMs < leaderPauseMs) continue;
      try {
        const replicas = await source.replicas(own());
        if (replicas === 0 || ensemble.sid <= replicas) return;
        doubtUntilMs = Infinity;
      } catch (error) {
        if (steadyMs() > doubtUntilMs)
          return log.info(doubtOf(error, "this server stops and stays a member").reason);
      }
      askedMs = steadyMs();
    }
  }

  /** Asks for the number of servers, and takes one step towards it if this server leads. */
  async #round(): Promise<Trouble | null> {
    const { ensemble, source, serverOf } = this.#scaling;
    const { config } = this.#peer;
    const own = ownMembers(config, serverOf);
    const replicas = await source.replicas(own);
    if (this.#leads() && replicas > 0) {
      const going = new Set<bigint>();
      for (const sid of own) if (sid > replicas && (await source.isGoing(sid))) going.add(sid);
      const sight = { sid: ensemble.sid, config, replicas, following: this.#following(), going };
      const step = nextMembers(sight, serverOf);
      const hindrance = step === null ? null : await this.#unable(config, going);
      if (hindrance !== null) return hindrance;
      if (step !== null) this.#propose(step);
    }
    return this.#trouble(replicas);
  }

  /** Whether this server leads, and no change is under way. */
  #leads(): boolean {
    const core = this.#peer.leader?.server ?? null;
    if (core?.role.kind !== "leader" || core.writePath.isStopped) return false;
    const { lastSeen, committed } = core.role.ensemble;
    return lastSeen.version === committed.version;
  }

  #following(): ReadonlySet<bigint> {
    const { clock, config } = this.#context;
    clock.enter();
    const fromMs = clock.monotonicMs - silentTicksMax * config.sessions.tickTimeMs;
    const sids = new Set([this.#scaling.ensemble.sid]);
    for (const { sid, isParticipant, servesClients, heardMs } of this.#peer.leader?.learners ?? [])
      if (isParticipant && servesClients && heardMs >= fromMs) sids.add(sid);
    return sids;
  }

  /**
   * While an ensemble is moved to these settings, some members run without reconfigEnabled. They keep their
   * list whatever the leader commits, so none of them may stay, and those that go must be a minority.
   */
  async #unable(config: QuorumConfig, going: ReadonlySet<bigint>): Promise<Trouble | null> {
    const { ensemble } = this.#scaling;
    // Otherwise a reconfiguration has made the list.
    if (counterOf(config.version) !== 0) return null;
    const { log, config: settings } = this.#context;
    const others = [...config.servers.values()].filter(
      ({ sid, isParticipant }) => isParticipant && sid !== ensemble.sid,
    );
    const transport = await openTransport(ensemble, log, () => hostsOf(config), settings.disk);
    const words = await askServers(ensemble, transport, others).finally(() => transport.close());
    const unable = others.map(({ sid }) => sid).filter((sid) => (words.get(sid)?.version ?? 0n) === 0n);
    const able = new Set([...config.votingMembers].filter((sid) => !unable.includes(sid)));
    if (config.containsQuorum(able) && unable.every((sid) => going.has(sid))) return null;
    return {
      reason: `the members stay as they are, because ${named(unable)} may run without reconfigEnabled`,
      advice: "restart them with the settings of this server, one after the other",
    };
  }

  /** The core refuses the change if the list is not the one that it was made from, or lacks a majority. */
  #propose({ kind, sid, config }: MemberStep): void {
    const { life, log, clock, turn } = this.#context;
    if (life.state !== "serving" || !this.#leads() || this.#peer.config.version !== config.version) return;
    const body = ReconfigRequest.encode({
      joiningServers: null,
      leavingServers: null,
      newMembers: config.fileText.replaceAll("\n", ","),
      curConfigId: config.version,
    });
    const writes = this.#peer.leader?.server?.leaderWrites;
    clock.enter();
    life.guarded(
      () => writes?.propose(OpCode.reconfig, 0n, body, null, [{ scheme: "super", id: "" }]),
      undefined,
    );
    turn.request();
    log.info(
      `${kind === "add" ? "adding" : "removing"} server ${sid}: the members are to be ${named([...config.servers.keys()])}`,
    );
  }

  #trouble(replicas: number): Trouble | null {
    const peer = this.#peer;
    const { config } = peer;
    const sight = {
      sid: this.#scaling.ensemble.sid,
      config,
      proposed: sidsUpTo(sidMax).filter((sid) => !config.servers.has(sid) && peer.addressesOf(sid) !== null),
      replicas,
      hasData: peer.lastZxid !== -1n,
      dataDir: this.#context.config.disk.dataDir,
    };
    this.#context.clock.enter();
    const contact = peer.contact();
    if (contact.state === "looking") return whyNoLeader(sight, contact, this.#scaling);
    return whyOtherMembers(sight, contact.state === "leading" ? contact.silent : [], this.#scaling);
  }
}
