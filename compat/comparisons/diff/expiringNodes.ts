import { Create2Response, Stat } from "../../../protocol/records/client.ts";
import { MultiResponse } from "../../../protocol/records/multiRecords.ts";
import { poll } from "../../../test/harness/poll.ts";
import { RawClient, requests } from "../../../test/harness/rawClient.ts";
import type { MultiOp, Request } from "./steps.ts";

/**
 * TTLs up to this value expire while a test sequence runs. All other TTLs are much longer than any sequence.
 */
export const maxShortTtlMs = 10_000;

const timeoutMs = 10_000;
const pollIntervalMs = 10;

/**
 * Tracks nodes that the server will delete automatically: containers that have become empty and nodes with a
 * short TTL. The timing of these deletions is nondeterministic, so each step waits until all nodes that are
 * due have been deleted.
 */
export class ExpiringNodes {
  readonly #kindByPath = new Map<string, "container" | "ttl">();

  /** Records the container and TTL nodes that a reply reports as created. */
  trackReply(request: Request, reply: Buffer): void {
    if (reply.readInt32BE(12) !== 0) return;
    const body = reply.subarray(16);
    if (request.op === "multi") {
      const results = MultiResponse.decode(body);
      request.ops.forEach((op, i) => {
        const result = results[i];
        if (result?.type === 15) this.#add(op, result.record.path);
      });
    } else if (request.op === "createContainer" || request.op === "createTTL") {
      this.#add(request, Create2Response.decode(body).path);
    }
  }

  #add(op: Request | MultiOp, path: string | null): void {
    if (path === null) return;
    // In a multi, a plain create returns a create2 result only if it has the container flag.
    if (op.op === "createContainer" || ("flags" in op && op.flags === 4))
      this.#kindByPath.set(path, "container");
    if (op.op === "createTTL" && op.flags >= 5 && op.ttl <= maxShortTtlMs) this.#kindByPath.set(path, "ttl");
  }

  /** Waits until no node is due for deletion. Resolves with false on timeout. */
  async waitForDeletions(admin: RawClient): Promise<boolean> {
    const isSettled = async (): Promise<boolean> => !(await this.#hasDueNodes(admin));
    return (await poll(isSettled, { timeoutMs, intervalMs: pollIntervalMs })) ?? false;
  }

  async #hasDueNodes(admin: RawClient): Promise<boolean> {
    const entries = [...this.#kindByPath];
    for (const [path] of entries) admin.submit(requests.exists(path));
    let hasDueNode = false;
    for (const [path, kind] of entries) {
      const reply = await admin.next();
      if (reply === null) throw new Error("the superuser connection was closed");
      if (reply.err !== 0) {
        // The node has been deleted, which may leave its parent empty and due for deletion, so poll again.
        this.#kindByPath.delete(path);
        hasDueNode = true;
      } else if (isDueForDeletion(kind, reply.body)) hasDueNode = true;
    }
    return hasDueNode;
  }
}

function isDueForDeletion(kind: "container" | "ttl", body: Buffer): boolean {
  const { numChildren, cversion } = Stat.decode(body);
  // A container that has never had a child is not deleted.
  return numChildren === 0 && (kind === "ttl" || cversion > 0);
}
