import type { WebSocket } from "ws";
import type { ServerEvent } from "../../core/stats/feedForm.ts";
import type { Gate } from "../admin/commandAccess.ts";
import { callerOf } from "../admin/callerAddress.ts";
import { versionText } from "../views/versionText.ts";
import { isLoopback } from "../config/listenAddress.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import { clearInterval, clearTimeout, setInterval, setTimeout } from "../../node/realTime.ts";
import { FeedPage } from "./feedPage.ts";
import { recorderOf, type FeedRecorder } from "./feedRecorder.ts";
import { PastTxns } from "./pastTxns.ts";
import { serverPicture } from "./serverPicture.ts";
import { SessionBook } from "./sessionBook.ts";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { AuthId } from "../../core/auth/authId.ts";

const tickMs = 250;
/** How long session timelines are retained after the last page closes, in case the page is only reloading. */
const forgetMs = 60_000;
const ticksPerSecond = 1000 / tickMs;

/** Publishes the event feed to all open consoles. Subscribes to server events while a console is open. */
export class FeedHub {
  readonly #source: OperationsSource;
  readonly #gate: Gate;
  /** Pages that have identified their session. */
  readonly #pages = new Set<FeedPage>();
  readonly #recorder: FeedRecorder;
  readonly #past: PastTxns;
  readonly #book: SessionBook;
  readonly #version = versionText();
  #timer: NodeJS.Timeout | null = null;
  #forgetting: NodeJS.Timeout | undefined;
  #ticks = 0;

  constructor(source: OperationsSource, gate: Gate) {
    this.#source = source;
    this.#gate = gate;
    this.#recorder = recorderOf(source);
    this.#past = new PastTxns(source, this.#recorder);
    this.#book = new SessionBook(() => source.machines.core);
  }

  /** Registers a new page. The page receives no events until it has identified its session. */
  add(web: WebSocket, asking: AskingSocket): void {
    const page: FeedPage = new FeedPage(web, {
      source: this.#source,
      book: this.#book,
      recorder: this.#recorder,
      past: this.#past,
      isFree: this.#source.guest === undefined && this.#isFree(asking),
      judge: (login) => this.#judge(login, asking),
      joined: () => {
        this.#begin();
        this.#pages.add(page);
        // Send the initial state: the current status and the election history.
        const earlier = this.#recorder.hour.ballots;
        page.tell([this.#picture(), ...earlier.map((event) => ({ ...event, isPast: true as const }))], []);
      },
    });
    web.on("close", () => {
      this.#pages.delete(page);
      if (this.#pages.size === 0) this.#end();
    });
  }

  /**
   * Returns true if authentication can be skipped: the server listens only on loopback addresses, and the
   * request did not come through a proxy.
   */
  #isFree({ request }: AskingSocket): boolean {
    const { admin, network, auth } = this.#source.config;
    const hosts = [admin?.address, network.clientAddress, network.secureClientAddress].flatMap(
      (place) => place ?? [],
    );
    const isAlone = hosts.every(({ host }) => host !== null && isLoopback(host));
    return isAlone && callerOf(request, auth.useXForwardedFor).isLocal;
  }

  /** Verifies credentials the same way as for an admin command that requires authentication. */
  async #judge(login: string, { request, identities }: AskingSocket): Promise<string | null> {
    const refusal = await this.#gate.judgeLogin(login, request, identities);
    return refusal?.error ?? null;
  }

  #begin(): void {
    if (this.#timer !== null) return;
    clearTimeout(this.#forgetting);
    this.#source.taps.sessions = this.#book;
    this.#book.begin();
    this.#recorder.beginNews();
    this.#timer = setInterval(() => this.#tick(), tickMs);
    this.#timer.unref();
  }

  #end(): void {
    if (this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
    this.#forgetting = setTimeout(() => this.#forgetSessions(), forgetMs).unref();
    this.#recorder.endNews();
  }

  #forgetSessions(): void {
    this.#source.taps.sessions = null;
    this.#book.forget();
  }

  #tick(): void {
    const { machines, clock } = this.#source;
    clock.enter();
    const { events, txns } = this.#recorder.takeNews();
    const isSecond = ++this.#ticks % ticksPerSecond === 0;
    if (isSecond) {
      if (machines.core !== null) this.#book.look(machines.core);
      for (const page of this.#pages) page.secondBegins();
    }
    // Send the status every second, so that a page can treat a few seconds without events as a sign of stale
    // data.
    if (isSecond || events.some(({ kind }) => kind === "role")) events.push(this.#picture());
    for (const page of this.#pages) page.tell(events, txns);
  }

  #picture(): ServerEvent {
    return { ...serverPicture(this.#source, this.#version), keptSince: this.#recorder.since };
  }

  close(): void {
    this.#end();
    clearTimeout(this.#forgetting);
    this.#forgetSessions();
  }
}

/** A connection that has requested a WebSocket upgrade. */
export interface AskingSocket {
  readonly request: IncomingMessage;
  readonly socket: Socket;
  /** Bytes received after the upgrade request. */
  readonly head: Buffer;
  /** Identities from the client certificate. */
  readonly identities: readonly AuthId[];
}
