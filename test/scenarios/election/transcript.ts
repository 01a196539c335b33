import type { VirtualTime } from "../../simulation/ensemble/virtualTime.ts";

/** What a line reports. A command selects the topics that it prints. */
export type Topic = "state" | "log" | "vote" | "discovery";

interface Line {
  readonly elapsedMs: number;
  readonly sid: bigint;
  /** Empty unless the line is a message. */
  readonly recipientSids: bigint[];
  readonly text: string;
}

/** Collects the output of one command. */
export class Transcript {
  readonly #time: VirtualTime;
  #topics: readonly Topic[] = [];
  #startMs = 0;
  #lines: Line[] = [];

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  begin(topics: readonly Topic[]): void {
    this.#topics = topics;
    this.#startMs = this.#time.nowMs;
    this.#lines = [];
  }

  /** Adds an event on server `sid`, or its message to `recipientSid`. A broadcast takes one line. */
  add(topic: Topic, sid: bigint, text: string, recipientSid?: bigint): void {
    if (!this.#topics.includes(topic)) return;
    const elapsedMs = this.#time.nowMs - this.#startMs;
    const last = this.#lines.at(-1);
    const isSameMessage = last?.sid === sid && last.text === text && last.elapsedMs === elapsedMs;
    if (recipientSid === undefined) this.#lines.push({ elapsedMs, sid, recipientSids: [], text });
    else if (isSameMessage && !last.recipientSids.includes(recipientSid))
      last.recipientSids.push(recipientSid);
    else this.#lines.push({ elapsedMs, sid, recipientSids: [recipientSid], text });
  }

  format(): string[] {
    return this.#lines.flatMap(({ elapsedMs, sid, recipientSids, text }, i) => {
      const line = `${sid}${recipientSids.length === 0 ? "" : `>${recipientSids.join(",")}`} ${text}`;
      const previousMs = i === 0 ? 0 : this.#lines[i - 1].elapsedMs;
      return elapsedMs === previousMs ? [line] : [`[${elapsedMs} ms]`, line];
    });
  }
}
