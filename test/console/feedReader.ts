import { formatHex } from "../../protocol/longs.ts";
import type { WebSocket } from "ws";
import type { Answer, Ask, FeedEvent } from "../../src/core/stats/feedForm.ts";
import type { RawClient } from "../support/rawClient.ts";
import { openWeb } from "./webClient.ts";

type EventOf<Kind extends FeedEvent["kind"]> = Extract<FeedEvent, { readonly kind: Kind }>;
type Question = Ask extends infer Each ? (Each extends Ask ? Omit<Each, "ask"> : never) : never;

/** A headless console client that identifies its session, collects feed events and sends queries. */
export class FeedReader {
  readonly web: WebSocket;
  readonly events: FeedEvent[] = [];
  readonly #answers = new Map<number, (answer: Answer) => void>();
  readonly #waiting = new Set<() => void>();
  #asked = 0;

  private constructor(web: WebSocket) {
    this.web = web;
    web.on("message", (data: Buffer) => {
      const message = JSON.parse(data.toString()) as Answer | FeedEvent[];
      if ("answer" in message) return this.#answers.get(message.answer)?.(message);
      this.events.push(...message);
      for (const look of this.#waiting) look();
    });
  }

  /** @param client The client whose session the console uses. */
  static async open(
    port: number,
    client: RawClient,
    more: Readonly<Record<string, string>> = {},
    headers: Readonly<Record<string, string>> = {},
  ): Promise<FeedReader> {
    const web = await openWeb(`ws://127.0.0.1:${port}/console/feed`, { headers });
    const reader = new FeedReader(web);
    const password = client.password.toString("hex");
    web.send(JSON.stringify({ session: formatHex(client.sessionId), password, ...more }));
    return reader;
  }

  /** Opens the feed without a session. */
  static async visit(port: number): Promise<FeedReader> {
    const web = await openWeb(`ws://127.0.0.1:${port}/console/feed`);
    const reader = new FeedReader(web);
    web.send(JSON.stringify({ visit: true }));
    return reader;
  }

  /** Resolves with the first event of the given kind, past or future, that satisfies `passes`. */
  next<Kind extends FeedEvent["kind"]>(
    kind: Kind,
    passes: (event: EventOf<Kind>) => boolean = () => true,
  ): Promise<EventOf<Kind>> {
    const find = (): EventOf<Kind> | undefined =>
      this.events.find(
        (event): event is EventOf<Kind> => event.kind === kind && passes(event as EventOf<Kind>),
      );
    return new Promise((resolve) => {
      const look = (): void => {
        const found = find();
        if (found === undefined) return void this.#waiting.add(look);
        this.#waiting.delete(look);
        resolve(found);
      };
      look();
    });
  }

  ask(question: Question): Promise<Answer> {
    const ask = ++this.#asked;
    this.web.send(JSON.stringify({ ask, ...question }));
    return new Promise((resolve) => this.#answers.set(ask, resolve));
  }
}
