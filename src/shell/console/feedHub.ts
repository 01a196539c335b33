import type { WebSocket } from "ws";
import type { FeedEvent, RoleEvent, ServerEvent, VoteEvent } from "../../core/stats/feedForm.ts";
import { formatHex } from "../../../protocol/longs.ts";
import { noVote } from "../../core/election/vote.ts";
import type { Gate } from "../admin/commandAccess.ts";
import { callerOf } from "../admin/callerAddress.ts";
import { versionText } from "../views/versionText.ts";
import { isLoopback } from "../config/listenAddress.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import type { LoggedRole, LoggedVote } from "../quorum/memberLog.ts";
import { clearInterval, clearTimeout, setInterval, setTimeout } from "../../node/realTime.ts";
import { FeedPage } from "./feedPage.ts";
import { Figures, TimeSample } from "./figures.ts";
import { ReadTimes } from "./readTimes.ts";
import { stateName } from "./searchPicture.ts";
import { serverPicture } from "./serverPicture.ts";
import { SessionBook } from "./sessionBook.ts";
import { TxnWatch } from "./txnWatch.ts";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { AuthId } from "../../core/auth/authId.ts";

const tickMs = 250;
/** How long the timelines of sessions outlast the last page, which may only be loaded again. */
const forgetMs = 60_000;
const ticksPerSecond = 1000 / tickMs;
/** Votes and roles from before the first look that a page gets. */
const earlierMax = 40;

/** What all open consoles see. It listens to the server while there is one. */
export class FeedHub {
  readonly #source: OperationsSource;
  readonly #gate: Gate;
  /** Those that have named their session. */
  readonly #pages = new Set<FeedPage>();
  readonly #txns: TxnWatch;
  readonly #book: SessionBook;
  readonly #version = versionText();
  /** How long requests have taken in this second. */
  readonly #latencies = new TimeSample();
  #figures = new Figures(null);
  #timer: NodeJS.Timeout | null = null;
  #forgetting: NodeJS.Timeout | undefined;
  #ticks = 0;
  #seenEntries = 0;

  constructor(source: OperationsSource, gate: Gate) {
    const { machines, config } = source;
    const ownId = Number(config.ensemble?.sid ?? 0n);
    const leaderId = (): number => {
      const { peer } = machines;
      return peer === null || peer.leader !== null ? ownId : Number(peer.currentVote.leader);
    };
    this.#source = source;
    this.#gate = gate;
    this.#txns = new TxnWatch(() => machines.core, ownId, leaderId);
    this.#book = new SessionBook(() => machines.core);
  }

  /** Takes a new page. It is told nothing until it has named its session. */
  add(web: WebSocket, asking: AskingSocket): void {
    const page: FeedPage = new FeedPage(web, {
      source: this.#source,
      book: this.#book,
      isFree: this.#isFree(asking),
      judge: (login) => this.#judge(login, asking),
      joined: () => {
        this.#begin();
        this.#pages.add(page);
        // What is there already: the present state, and how the leader was elected.
        const earlier = this.#entries(this.#source.memberLog.count - earlierMax);
        page.tell([this.#picture(), ...earlier.map((event) => ({ ...event, isPast: true as const }))], []);
      },
    });
    web.on("close", () => {
      this.#pages.delete(page);
      if (this.#pages.size === 0) this.#end();
    });
  }

  /** Nobody on another machine reaches such a server, and no proxy has passed the request on. */
  #isFree({ request }: AskingSocket): boolean {
    const { admin, network, auth } = this.#source.config;
    const hosts = [admin?.address, network.clientAddress, network.secureClientAddress].flatMap(
      (place) => place ?? [],
    );
    const isAlone = hosts.every(({ host }) => host !== null && isLoopback(host));
    return isAlone && callerOf(request, auth.useXForwardedFor).isLocal;
  }

  /** Judges a login as that of a command that needs one. */
  async #judge(login: string, { request, identities }: AskingSocket): Promise<string | null> {
    const refusal = await this.#gate.judgeLogin(login, request, identities);
    return refusal?.error ?? null;
  }

  #begin(): void {
    if (this.#timer !== null) return;
    clearTimeout(this.#forgetting);
    const { taps, memberLog, machines } = this.#source;
    taps.txns = this.#txns;
    taps.sessions = this.#book;
    this.#book.begin();
    this.#figures = new Figures(machines.core);
    this.#seenEntries = memberLog.count;
    this.#timer = setInterval(() => this.#tick(), tickMs);
    this.#timer.unref();
  }

  #end(): void {
    if (this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
    this.#forgetting = setTimeout(() => this.#forgetSessions(), forgetMs).unref();
    this.#source.taps.txns = null;
    this.#source.turn.tap = null;
    this.#txns.forget();
  }

  #forgetSessions(): void {
    this.#source.taps.sessions = null;
    this.#book.forget();
  }

  #tick(): void {
    const { machines, clock, memberLog, turn } = this.#source;
    const events: FeedEvent[] = this.#entries(this.#seenEntries);
    this.#seenEntries = memberLog.count;
    if (events.some((event) => event.kind === "role" && event.role === "looking")) this.#txns.roleEnded();
    this.#ticks++;
    const { core } = machines;
    clock.enter();
    // There are no metrics until the data are loaded.
    if (machines.metrics !== null) turn.tap ??= new ReadTimes(machines.metrics, clock, this.#latencies);
    if (this.#ticks % ticksPerSecond === 0) {
      const { uncounted, fsyncMs } = this.#txns.endSecond(this.#latencies);
      const times = { fsyncMs, latencyMs: this.#latencies.take() };
      if (uncounted > 0) events.push({ kind: "counted", at: clock.wallMs, txns: uncounted });
      if (core === null) this.#figures = new Figures(null);
      const figures = core === null ? null : this.#figures.next(core, times);
      if (figures !== null) events.push(figures);
      if (core !== null) this.#book.look(core);
      for (const page of this.#pages) page.secondBegins();
    }
    // A page that hears nothing for some seconds knows that it shows the past.
    if (this.#ticks % ticksPerSecond === 0 || events.some(({ kind }) => kind === "role"))
      events.push(this.#picture());
    const taken = this.#txns.take();
    // The times of an observer are those of one packet on its way through it.
    const txns = machines.peer?.isParticipant === false ? taken.map((txn) => ({ ...txn, steps: [] })) : taken;
    for (const page of this.#pages) page.tell(events, txns);
  }

  #picture(): ServerEvent {
    return serverPicture(this.#source, this.#version);
  }

  #entries(seen: number): (VoteEvent | RoleEvent)[] {
    // An observer has no vote, and says so.
    return this.#source.memberLog
      .since(Math.max(0, seen))
      .filter((entry) => entry.kind === "role" || entry.leader !== noVote)
      .map((entry) => this.#shown(entry));
  }

  #shown(entry: LoggedVote | LoggedRole): VoteEvent | RoleEvent {
    const { at } = entry;
    if (entry.kind === "role") {
      const { mode: role, epoch, leader } = entry;
      const id = Number(this.#source.config.ensemble?.sid ?? 0n);
      return { kind: "role", at, id, role, epoch, ...(leader === null ? {} : { leader: Number(leader) }) };
    }
    return {
      kind: "vote",
      at,
      from: Number(entry.from),
      for: entry.leader === null ? null : Number(entry.leader),
      round: Number(entry.round),
      epoch: Number(entry.epoch),
      zxid: formatHex(entry.zxid),
      state: stateName(entry.state),
    };
  }

  close(): void {
    this.#end();
    clearTimeout(this.#forgetting);
    this.#forgetSessions();
  }
}

/** A connection that asks to become a WebSocket. */
export interface AskingSocket {
  readonly request: IncomingMessage;
  readonly socket: Socket;
  /** What has come after the request. */
  readonly head: Buffer;
  /** Ids from the client's certificate. */
  readonly identities: readonly AuthId[];
}
