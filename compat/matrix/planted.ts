import { int, text } from "../../test/support/rawClient.ts";
import type { Lie } from "./clients/lyingRelay.ts";
import { Mode, Op, sync, textAt, type Request } from "./clients/requests.ts";
import type { Cluster, Setup } from "./machines/cluster.ts";
import type { Column } from "./rowForm.ts";

/** A bug that is planted from outside. The servers are the same as in any other row. */
export interface Planted extends Setup {
  /** The fault of its row; `none` by default. */
  readonly fault?: string;
  /** Each of these columns must turn red. */
  readonly turnsRed: readonly Column[];
  /** Returns what a relay before each member does to the traffic of one connection. */
  lie?(): Lie;
  plant?(cluster: Cluster): void;
}

function isFor({ type, body }: Request, op: number, prefix: string): boolean {
  return type === op && textAt(body).startsWith(prefix);
}

/** Returns a function that answers true at each nth call. */
function everyNth(n: number): () => boolean {
  let count = 0;
  return () => ++count % n === 0;
}

/** A request whose last field, a version or the mode of a znode, has another value. */
function endingWith({ type, body }: Request, value: number): Request {
  return { type, body: Buffer.concat([body.subarray(0, -4), int(value)]) };
}

/** The planted bugs, each with the checkers that must find it. */
export const allPlanted: Readonly<Record<string, Planted>> = {
  staleRead: {
    turnsRed: ["register"],
    lie() {
      const [isDue, replies] = [everyNth(5), new Array<Buffer>()];
      return {
        reply(request, body) {
          if (!isFor(request, Op.getData, "/register")) return undefined;
          replies.push(body);
          return isDue() ? replies.at(-4) : undefined;
        },
      };
    },
  },
  ignoredVersion: {
    turnsRed: ["register", "counter"],
    lie: () => ({
      request: (request) =>
        isFor(request, Op.setData, "/counter") || isFor(request, Op.setData, "/register")
          ? endingWith(request, -1)
          : undefined,
    }),
  },
  droppedCreate: {
    turnsRed: ["sequence"],
    lie() {
      const isDue = everyNth(10);
      // The reply to a sync looks like the reply to a create: it holds the path of the request.
      const forged = sync("/sequence/n-0000099999");
      return {
        request: (request) => (isFor(request, Op.create, "/sequence/") && isDue() ? forged : undefined),
      };
    },
  },
  hiddenHolder: {
    turnsRed: ["lock"],
    lie() {
      let created = "";
      return {
        reply(request, body) {
          if (isFor(request, Op.create, "/lock/")) created = textAt(body).slice("/lock/".length);
          // Each client sees its own znode alone.
          return isFor(request, Op.getChildren2, "/lock")
            ? Buffer.concat([int(1), text(created)])
            : undefined;
        },
      };
    },
  },
  swallowedEvent: {
    turnsRed: ["watches"],
    lie() {
      const isDue = everyNth(5);
      return { swallowsEvent: (body) => textAt(body, 8) === "/watches" && isDue() };
    },
  },
  halfMulti: {
    turnsRed: ["transfers"],
    lie() {
      const isDue = everyNth(3);
      return {
        request({ type, body }) {
          if (type !== Op.multi || !isDue()) return undefined;
          // The header of an operation, and that of the end, has nine bytes. A path has four before it.
          const last = body.lastIndexOf("/transfers/") - 4 - 9;
          return { type, body: Buffer.concat([body.subarray(0, last), body.subarray(-9)]) };
        },
      };
    },
  },
  lastingEphemeral: {
    turnsRed: ["sessions"],
    lie: () => ({
      request: (request) =>
        isFor(request, Op.create, "/sessions/closed") ? endingWith(request, Mode.persistent) : undefined,
    }),
  },
  swappedReply: {
    turnsRed: ["replies"],
    lie() {
      let previous: Buffer | undefined;
      return {
        reply(request, body) {
          if (!isFor(request, Op.create, "/replies/")) return undefined;
          const swapped = previous;
          previous = body;
          return swapped;
        },
      };
    },
  },
  lostLock: {
    turnsRed: ["leases"],
    lie: () => ({
      request: (request) => (isFor(request, Op.create, "/leases/") ? sync(textAt(request.body)) : undefined),
    }),
  },
  changedProposal: {
    turnsRed: ["trees"],
    isRelayed: true,
    plant({ relay }) {
      let victim: string | undefined;
      relay.tamper = (bytes, toHost) => {
        const at = bytes.indexOf("entry ");
        if (at !== -1 && toHost === (victim ??= toHost)) bytes.write("E", at);
      };
    },
  },
  unguardedReads: {
    fault: "pausedLeaderPlainReads",
    turnsRed: ["register"],
    keys: { "zabra.linearizableReads": "false" },
  },
  noSync: {
    fault: "powerCut",
    turnsRed: ["register", "counter", "sequence", "transfers"],
    keys: { forceSync: "no", snapCount: "100000" },
  },
};
