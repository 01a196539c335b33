import { TouchTable } from "../../../../../protocol/records/quorum.ts";
import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import { toHex } from "../reporter.ts";
import type { Member } from "./member.ts";
import type { QuorumResponses } from "./quorumResponses.ts";

interface LeaseRequest {
  /** The sessions that were closing or unknown when the request arrived. */
  readonly endedIds: readonly bigint[];
  readonly isConfirmed: () => boolean;
}

/**
 * Checks one leader's responses to LEASE requests, which `LeaseOracle` trusts on the learner. See
 * src/core/requests/clients/README.md.
 */
export class LeaseGrantOracle {
  readonly #member: Member;
  readonly #server: ZooKeeperServer;
  readonly #responses: QuorumResponses;
  /** The unanswered requests of each connection, oldest first. */
  readonly #requestsBySocket = new WeakMap<object, LeaseRequest[]>();

  constructor(member: Member, server: ZooKeeperServer, responses: QuorumResponses) {
    this.#member = member;
    this.#server = server;
    this.#responses = responses;
  }

  /** Call before the leader handles the request. */
  onRequest(socket: object, sid: bigint, data: Uint8Array): void {
    const requests = this.#requestsBySocket.get(socket) ?? [];
    this.#requestsBySocket.set(socket, requests);
    const endedIds = decodeSessionIds(data).filter((id) => this.#server.sessions.get(id)?.closing !== false);
    requests.push({ endedIds, isConfirmed: this.#responses.startConfirmation(sid) });
  }

  onResponse(socket: object, data: Uint8Array): void {
    const request = this.#requestsBySocket.get(socket)?.shift();
    if (request === undefined) return;
    if (!request.isConfirmed())
      this.#member.report("granted a lease before a quorum had confirmed the leader");
    const rejectedIds = decodeSessionIds(data);
    for (const id of request.endedIds) {
      this.#member.recordCase("lease requests for ended sessions");
      if (!rejectedIds.includes(id))
        this.#member.report(`renewed the lease of the ended session ${toHex(id)}`);
    }
  }
}

/** Call after a learner has handled the response to its own LEASE request. */
export function checkRejectedLeases(member: Member, server: ZooKeeperServer, data: Uint8Array): void {
  for (const id of decodeSessionIds(data))
    if (server.sessions.get(id)?.connection?.phase === "open")
      member.report(`still serves session ${toHex(id)}, although the leader has rejected its lease`);
}

function decodeSessionIds(data: Uint8Array): bigint[] {
  return TouchTable.decode(data).map(({ sessionId }) => sessionId);
}
