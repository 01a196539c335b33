import { int, text } from "../../test/support/rawClient.ts";
import type { Lie } from "./clients/lyingRelay.ts";
import { Mode, Op, sync, textAt, type Request } from "./clients/requests.ts";
import type { Cluster, Setup } from "./machines/cluster.ts";
import type { Column } from "./rowForm.ts";

/** A bug that is injected from outside the servers. The servers are the same as in any other row. */
export interface Planted extends Setup {
  /** The fault to run in this bug's row. Defaults to `none`. */
  readonly fault?: string;
  /** Columns that must all report a failure. */
  readonly turnsRed: readonly Column[];
  /** Returns the hooks that the proxy in front of each member applies to one connection. */
  lie?(): Lie;
  plant?(cluster: Cluster): void;
}

function isFor({ type, body }: Request, op: number, prefix: string): boolean {
  return type === op && textAt(body).startsWith(prefix);
}

/** Returns a function that returns true on every nth call. */
function everyNth(n: number): () => boolean {
  let count = 0;
  return () => ++count % n === 0;
}

/** Returns a copy of the request with its last field (a version or a create mode) replaced by `value`. */
function endingWith({ type, body }: Request, value: number): Request {
  return { type, body: Buffer.concat([body.subarray(0, -4), int(value)]) };
}

/** The injected bugs, each with the checkers that must detect it. */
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
      // A sync reply has the same format as a create reply: it contains the request's path.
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
          // Each client sees only its own znode.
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
          // Each operation header and the end marker are 9 bytes long. A path has a 4-byte length prefix.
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
