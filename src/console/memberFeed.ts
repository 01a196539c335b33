import { batch, computed, signal } from "@preact/signals";
import type {
  AccessEvent,
  Answer,
  Ask,
  ConfigurationAnswer,
  FeedEvent,
  FiguresAnswer,
  PageMessage,
  ServerEvent,
  SessionAnswer,
  SessionsAnswer,
  TransactionsAnswer,
  WatchersAnswer,
} from "../core/stats/feedForm.ts";
import { spanOf } from "../core/stats/joinFigures.ts";
import { joined, type Figure, type Happening, type Told } from "./happenings.ts";
import { clockTime } from "./timeWords.ts";

/** Figures that the page keeps of a member: an hour of seconds. */
const figuresMax = 3700;
const retryMs = 1000;
/** The server tells something each second. After this time, what it told last is the past. */
const silentMsMax = 4000;

/** What a server told last. Its role is unknown once nothing more comes. */
export type ShownServer = Omit<ServerEvent, "role"> & { readonly role: ServerEvent["role"] | "unknown" };

/** The answers by what was asked. */
export interface Answers {
  readonly sessions: SessionsAnswer;
  readonly session: SessionAnswer;
  readonly watchers: WatchersAnswer;
  readonly configuration: ConfigurationAnswer;
  readonly figures: FiguresAnswer;
  readonly transactions: TransactionsAnswer;
}

/** What a question has beside its kind. */
export type Question<What> = Omit<Extract<Ask, { readonly what: What }>, "ask" | "what">;

/** What one server tells the page, and the way to ask it. Views only read its signals. */
export class MemberFeed {
  /** Null until the server has said what it is. */
  readonly server = signal<ShownServer | null>(null);
  /** When the last message came, in ms since 1970, if the server is silent. Null while it is heard. */
  readonly silentSince = signal<number | null>(null);
  /** Whether the server shows sessions, transactions and configuration. Null until it has said so. */
  readonly access = signal<AccessEvent | null>(null);
  /** Oldest first. */
  readonly figures = signal<readonly Figure[]>([]);
  /** Its votes and roles, also those from before the page looked. */
  readonly ballots = signal<readonly Happening[]>([]);
  /** Rises whenever the server is heard again after a new connection or a silence. 0 until it is heard. */
  readonly meetings = signal(0);
  /** Why the page has never heard the server. */
  readonly refusal = signal<string | null>(null);
  /** Why it cannot be asked, for the reader. Null if it can, and during the first attempt. */
  readonly trouble = computed(() => {
    const since = this.silentSince.value;
    return this.refusal.value ?? (since === null ? null : `no response since ${clockTime(since)}`);
  });
  /** What the server's clock is ahead of the page's monotonic one, in ms. */
  clockMs = 0;
  readonly #onTold: (told: readonly Told[]) => void;
  readonly #waiting = new Map<number, (answer: Answer | { error: string }) => void>();
  #socket: WebSocket | null = null;
  #asked = 0;
  #isNew = true;
  /** When the last message came, on the monotonic clock. */
  #heardMs = 0;

  /** @param onTold Gets what happens while the page looks. */
  constructor(onTold: (told: readonly Told[]) => void) {
    this.#onTold = onTold;
  }

  /** Connects after a delay, and again whenever the connection is lost. Returns what ends that. */
  open(url: string, greeting: () => PageMessage, delayMs = 0): () => void {
    const unanswered = `its console at ${new URL(url).host} is not responding`;
    if (this.meetings.peek() === 0) this.#heardMs = performance.now();
    const connect = (): void => {
      const socket = new WebSocket(url);
      this.#socket = socket;
      this.#isNew = true;
      socket.addEventListener("open", () => socket.send(JSON.stringify(greeting())));
      socket.addEventListener("message", ({ data }: MessageEvent<string>) => {
        if (socket === this.#socket) batch(() => this.#take(JSON.parse(data)));
      });
      socket.addEventListener("close", ({ reason }) => {
        if (socket !== this.#socket) return;
        this.#failAll();
        if (this.meetings.peek() === 0) this.refusal.value = reason || unanswered;
        timer = setTimeout(connect, retryMs);
      });
    };
    let timer = setTimeout(connect, delayMs);
    const watch = setInterval(() => this.#noticeSilence(unanswered), retryMs);
    return () => {
      clearTimeout(timer);
      clearInterval(watch);
      this.#socket?.close();
      this.#socket = null;
      this.#failAll();
    };
  }

  /** Time since the last message, in ms. */
  get quietMs(): number {
    return performance.now() - this.#heardMs;
  }

  /** Returns false if there is no connection. */
  send(message: object): boolean {
    if (this.#socket?.readyState !== WebSocket.OPEN) return false;
    this.#socket.send(JSON.stringify(message));
    return true;
  }

  /** Rejects with a sentence for the reader, also if the connection is lost or the server falls silent. */
  ask<What extends keyof Answers>(what: What, question: Question<What>): Promise<Answers[What]> {
    return new Promise((resolve, reject) => {
      const ask = ++this.#asked;
      if (this.silentSince.peek() !== null || !this.send({ ask, what, ...question }))
        return reject(new Error("the server is unreachable"));
      // The server answers a question by the answer of its kind.
      this.#waiting.set(ask, (answer) =>
        "error" in answer ? reject(new Error(answer.error)) : resolve(answer as Answers[What]),
      );
    });
  }

  /** Takes the figures that the server has kept. Those from before its restart stay, if the page has them. */
  #takeFigures({ figures }: FiguresAnswer): void {
    const nowMs = performance.now();
    const kept = figures.map((figure) => ({ ...figure, heardMs: nowMs - figure.agoMs }));
    if (kept.length === 0) return;
    const beginMs = kept[0].heardMs - spanOf(kept[0]);
    this.figures.value = [...this.figures.peek().filter(({ heardMs }) => heardMs < beginMs), ...kept];
  }

  #failAll(): void {
    for (const settle of this.#waiting.values()) settle({ error: "the connection was lost" });
    this.#waiting.clear();
  }

  /** A stopped process keeps its connections, so a lost one is not the only sign. */
  #noticeSilence(unanswered: string): void {
    const now = this.server.peek();
    const silentMs = this.quietMs;
    if (now?.role === "unknown" || silentMs < silentMsMax) return;
    if (now === null) return void (this.refusal.value ??= unanswered);
    const { search: _, ...known } = now;
    const members = now.members.map(({ behindTxns: _txns, behindMs: _ms, silentMs: __, ...member }) => ({
      ...member,
      role: "unknown" as const,
    }));
    batch(() => {
      this.silentSince.value = Date.now() - silentMs;
      this.server.value = { ...known, role: "unknown", concerns: [], members };
    });
    this.#failAll();
  }

  #take(message: Answer | readonly FeedEvent[]): void {
    if ("answer" in message) {
      if ("figures" in message) this.#takeFigures(message);
      this.#waiting.get(message.answer)?.(message);
      this.#waiting.delete(message.answer);
      return;
    }
    const heardMs = performance.now();
    const silentMs = heardMs - this.#heardMs;
    const at = Date.now();
    // Nobody tells a new feed what was written while there was none.
    const isGap = this.#isNew && this.meetings.peek() > 0 && silentMs > silentMsMax;
    const told: Told[] = isGap ? [{ kind: "gap", at, since: at - silentMs }] : [];
    this.#heardMs = heardMs;
    for (const event of message) {
      if (event.kind === "server") this.#takeServer(event);
      else if (event.kind === "access") this.access.value = event;
      else if (event.kind === "figures")
        this.figures.value = [...this.figures.peek().slice(1 - figuresMax), { ...event, heardMs }];
      else told.push(event);
    }
    const ballots = told.filter(({ kind }) => kind === "vote" || kind === "role");
    if (ballots.length > 0)
      this.ballots.value = joined(this.ballots.peek(), ballots, { heardMs, members: [] });
    this.#onTold(told.filter((event) => !("isPast" in event)));
  }

  #takeServer(event: ServerEvent): void {
    if (this.#isNew || this.silentSince.peek() !== null) this.meetings.value++;
    this.#isNew = false;
    this.clockMs = event.at - this.#heardMs;
    this.silentSince.value = this.refusal.value = null;
    this.server.value = event;
  }
}
