import type { RemoteProcess } from "../../simulation/ensemble/processInterfaces.ts";
import { SimulatedNetwork } from "../../simulation/ensemble/simulatedNetwork.ts";
import { VirtualTime } from "../../simulation/ensemble/virtualTime.ts";
import { SeededRandom } from "../../simulation/random.ts";
import { parseSids } from "./notation.ts";

/** One direction of the connections between two servers. */
export type Link = readonly [from: bigint, to: bigint];

/** Parses `1>2,3` (one direction) or `1<>2,3` (both directions). */
export function parseLinks(text: string): Link[] {
  const [fromSids, toSids] = text.split(/<?>/).map(parseSids);
  const links = fromSids.flatMap((from) => toSids.map((to): Link => [from, to]));
  return text.includes("<>")
    ? links.flatMap(([from, to]): Link[] => [
        [from, to],
        [to, from],
      ])
    : links;
}

/** Returns a proxy for the closed quorum port of `server`. It accepts each connection and then closes it. */
export function createClosingProxy(sid: bigint, server: RemoteProcess | null): RemoteProcess {
  return {
    sid,
    isAlive: true,
    pausedUntilMs: 0,
    listeningPort: "quorum",
    accept: (socket) => socket.close(),
    receiveNotification: (from, bytes) => server?.receiveNotification(from, bytes),
    onElectionConnectionLost: (from) => server?.onElectionConnectionLost?.(from),
  };
}

/** Virtual time in which a server's own work, such as writing a snapshot, takes no time. */
class InstantTime extends VirtualTime {
  override sleep(): Promise<void> {
    return super.sleep(0);
  }
}

interface HeldVote {
  readonly link: Link;
  readonly deliver: () => void;
}

/** A network without latency or randomness, on which a scenario can hold, drop and delay votes. */
export class ScriptedNetwork extends SimulatedNetwork {
  readonly #heldLinks = new Set<string>();
  #heldVotes: HeldVote[] = [];

  constructor() {
    super(new InstantTime(), new SeededRandom(1));
  }

  override get delayMs(): number {
    return 0;
  }

  /** Returns a note for the transcript if a vote on this link does not arrive at once. */
  describeLink([from, to]: Link): string {
    if (this.isPartitioned(from, to)) return " (lost)";
    if (this.#heldLinks.has(`${from}>${to}`)) return " (held)";
    return this.getLinkDelayMs(from, to) > 0 ? " (delayed)" : "";
  }

  sendVote(link: Link, deliver: () => void): void {
    const [from, to] = link;
    if (this.isPartitioned(from, to)) return;
    if (this.#heldLinks.has(`${from}>${to}`)) this.#heldVotes.push({ link, deliver });
    else this.time.schedule(this.getLinkDelayMs(from, to), deliver);
  }

  hold(links: readonly Link[]): void {
    for (const [from, to] of links) this.#heldLinks.add(`${from}>${to}`);
  }

  /** Stops holding votes on these links, and returns the deliveries of the held votes, oldest first. */
  release(links: readonly Link[]): (() => void)[] {
    for (const [from, to] of links) this.#heldLinks.delete(`${from}>${to}`);
    const releasedVotes = this.#heldVotes.filter(({ link }) => !this.#heldLinks.has(link.join(">")));
    if (releasedVotes.length === 0) throw new Error("no vote is held on these links");
    this.#heldVotes = this.#heldVotes.filter((vote) => !releasedVotes.includes(vote));
    return releasedVotes.map(({ deliver }) => deliver);
  }
}
