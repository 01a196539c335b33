import { CreateFlags, encodeInt, encodeString, Op, requests } from "../../../test/harness/rawClient.ts";
import { readString, type Request } from "./clients/requests.ts";
import type { TamperHooks } from "./clients/tamperingProxy.ts";
import type { Cluster, ClusterOptions } from "./machines/cluster.ts";
import type { Column } from "./rowTypes.ts";

/** A server bug that is simulated through a proxy or a setting, without modifying the server code. */
export interface InjectedBug extends ClusterOptions {
  /** The fault to inject together with this bug. Defaults to `none`. */
  readonly fault?: string;
  /** The result columns that must report a failure for the bug to count as detected. */
  readonly failingColumns: readonly Column[];
  /**
   * Creates the hooks that tamper with one client connection. If defined, clients connect through a proxy in
   * front of each member.
   */
  createHooks?(): TamperHooks;
  inject?(cluster: Cluster): void;
}

function matchesRequest({ type, body }: Request, opCode: number, prefix: string): boolean {
  return type === opCode && readString(body).startsWith(prefix);
}

/** Returns a function that returns true on every nth call. */
function createNthCallTrigger(n: number): () => boolean {
  let count = 0;
  return () => ++count % n === 0;
}

/** Returns a copy of the request with its last field (a version or a create mode) replaced by `value`. */
function replaceLastField({ type, body }: Request, value: number): Request {
  return { type, body: Buffer.concat([body.subarray(0, -4), encodeInt(value)]) };
}

/** The injected bugs, each with the checkers that must detect it. */
export const injectedBugs: Readonly<Record<string, InjectedBug>> = {
  staleRead: {
    failingColumns: ["register"],
    createHooks() {
      const [shouldTrigger, replies] = [createNthCallTrigger(5), new Array<Buffer>()];
      return {
        onReply(request, body) {
          if (!matchesRequest(request, Op.getData, "/register")) return undefined;
          replies.push(body);
          return shouldTrigger() ? replies.at(-4) : undefined;
        },
      };
    },
  },
  ignoredVersion: {
    failingColumns: ["register", "counter"],
    createHooks: () => ({
      onRequest: (request) =>
        matchesRequest(request, Op.setData, "/counter") || matchesRequest(request, Op.setData, "/register")
          ? replaceLastField(request, -1)
          : undefined,
    }),
  },
  droppedCreate: {
    failingColumns: ["sequence"],
    createHooks() {
      const shouldTrigger = createNthCallTrigger(10);
      // Replace the create with a sync, whose reply echoes the path and therefore looks like a create reply.
      const forgedRequest = requests.sync("/sequence/n-0000099999");
      return {
        onRequest: (request) =>
          matchesRequest(request, Op.create, "/sequence/") && shouldTrigger() ? forgedRequest : undefined,
      };
    },
  },
  hiddenHolder: {
    failingColumns: ["lock"],
    createHooks() {
      let createdName = "";
      return {
        onReply(request, body) {
          if (matchesRequest(request, Op.create, "/lock/"))
            createdName = readString(body).slice("/lock/".length);
          // Hide the other lock nodes, so that each client believes it holds the lock.
          return matchesRequest(request, Op.getChildren2, "/lock")
            ? Buffer.concat([encodeInt(1), encodeString(createdName)])
            : undefined;
        },
      };
    },
  },
  swallowedEvent: {
    failingColumns: ["watches"],
    createHooks() {
      const shouldTrigger = createNthCallTrigger(5);
      return { shouldDropEvent: (body) => readString(body, 8) === "/watches" && shouldTrigger() };
    },
  },
  halfMulti: {
    failingColumns: ["transfers"],
    createHooks() {
      const shouldTrigger = createNthCallTrigger(3);
      return {
        onRequest({ type, body }) {
          if (type !== Op.multi || !shouldTrigger()) return undefined;
          // Each operation header and the end marker are 9 bytes long. A path has a 4-byte length prefix.
          const lastOpOffset = body.lastIndexOf("/transfers/") - 4 - 9;
          return { type, body: Buffer.concat([body.subarray(0, lastOpOffset), body.subarray(-9)]) };
        },
      };
    },
  },
  lastingEphemeral: {
    failingColumns: ["sessions"],
    createHooks: () => ({
      onRequest: (request) =>
        matchesRequest(request, Op.create, "/sessions/closed")
          ? replaceLastField(request, CreateFlags.persistent)
          : undefined,
    }),
  },
  swappedReply: {
    failingColumns: ["replies"],
    createHooks() {
      let lastReply: Buffer | undefined;
      return {
        onReply(request, body) {
          if (!matchesRequest(request, Op.create, "/replies/")) return undefined;
          const previousReply = lastReply;
          lastReply = body;
          return previousReply;
        },
      };
    },
  },
  lostLock: {
    failingColumns: ["leases"],
    createHooks: () => ({
      onRequest: (request) =>
        matchesRequest(request, Op.create, "/leases/") ? requests.sync(readString(request.body)) : undefined,
    }),
  },
  changedProposal: {
    failingColumns: ["trees"],
    isRelayed: true,
    inject({ relay }) {
      let targetHost: string | undefined;
      relay.tamper = (bytes, toHost) => {
        const offset = bytes.indexOf("entry ");
        if (offset !== -1 && toHost === (targetHost ??= toHost)) bytes.write("E", offset);
      };
    },
  },
  unguardedReads: {
    fault: "abandonedLeaderPlainReads",
    failingColumns: ["register"],
    settings: { "zabra.linearizableReads": "false" },
  },
  noDirectorySync: {
    fault: "powerCut",
    failingColumns: ["register", "counter", "sequence", "transfers"],
    inject: ({ members }) => members.forEach(({ disk }) => disk.set("ignoresDirectorySyncs", 1)),
  },
  noSyncFlag: {
    fault: "powerCut",
    failingColumns: ["register", "counter", "sequence", "transfers"],
    settings: { snapCount: "100000" },
    inject: ({ members }) => members.forEach(({ disk }) => disk.set("ignoresSyncFlag", 1)),
  },
  noSync: {
    fault: "powerCut",
    failingColumns: ["register", "counter", "sequence", "transfers"],
    settings: { forceSync: "no", snapCount: "100000" },
  },
};
