import { Code, requests } from "../../../../test/harness/rawClient.ts";
import { getData, parseVersions, readString } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { defaultTimeoutMs, waitUntil, withTimeoutFallback } from "../timeouts.ts";
import { checkLinearizable, type RegisterOperation } from "./linearizability.ts";
import { Workload, type Step, type Tree } from "./workload.ts";

const path = "/register";
const pinnedReaderCount = 8;

/** Readers that stay connected to one member while it is paused or partitioned. */
export interface PinnedReaders {
  /** Reads from all sessions concurrently. Resolves when each has received a reply or lost its connection. */
  read(): Promise<void>;
}

/**
 * Clients write a single znode, both conditionally and unconditionally, and read it after a sync. The history
 * must be linearizable.
 */
export class Register extends Workload {
  readonly name = "register";
  readonly history: RegisterOperation[] = [];
  shouldReadWithoutSync = false;
  #valueCount = 0;

  protected getInitialZnodes(): [string, string][] {
    return [[path, ""]];
  }

  protected createClients(): Step[] {
    return this.createClientPerMember((session) => async () => {
      const version = await this.#read(session);
      await this.#write(session, this.context.random() < 0.5 ? version : -1);
    });
  }

  verify(tree: Tree): void {
    const znode = tree.get(path);
    if (znode === undefined) return this.reportViolation("the register znode is missing");
    const nowMs = performance.now();
    const finalRead = { value: znode.data, version: znode.stat.version, sentMs: nowMs, receivedMs: nowMs };
    this.history.push({ kind: "read", expectedVersion: -1, sid: 0, ...finalRead });
    checkLinearizable(this.history, (message, staleSid) =>
      staleSid === undefined
        ? this.reportViolation(message)
        : this.reportMemberViolation(staleSid, "stale", message),
    );
  }

  /** Resolves when a write sent after this call has been acknowledged. */
  async waitForNextWrite(): Promise<void> {
    const nowMs = performance.now();
    await waitUntil("a write to the register is acknowledged", () =>
      this.history.some(({ kind, sentMs }) => kind === "write" && sentMs > nowMs),
    );
  }

  async openPinnedReaders(sid: number): Promise<PinnedReaders> {
    const endpoints = this.context.endpoints.filter((endpoint) => endpoint.sid === sid);
    const sessions = Array.from({ length: pinnedReaderCount }, () =>
      this.createUnmanagedSession({ endpoints, shouldWaitForever: true }),
    );
    await Promise.all(sessions.map((session) => session.sendWithRetry(requests.sync(path))));
    return {
      read: async () => {
        const reads = sessions.filter(({ isConnected }) => isConnected).map((session) => this.#read(session));
        await withTimeoutFallback(Promise.all(reads), defaultTimeoutMs, null);
        for (const session of sessions) session.disconnect();
      },
    };
  }

  /** Reads the register and returns its version, or -1 if no reply was received. */
  async #read(session: Session): Promise<number> {
    const reads = this.shouldReadWithoutSync ? [getData(path)] : [requests.sync(path), getData(path)];
    const replies = await Promise.all(reads.map((request) => this.sendChecked(session, request)));
    if (replies.some(({ err }) => err !== Code.ok)) return -1;
    const readReply = replies[replies.length - 1];
    const { version } = parseVersions(readReply.body);
    const timestamps = { sentMs: replies[0].sentMs, receivedMs: readReply.receivedMs };
    this.history.push({
      kind: "read",
      value: readString(readReply.body),
      version,
      expectedVersion: -1,
      sid: readReply.sid,
      ...timestamps,
    });
    this.completedCount++;
    return version;
  }

  async #write(session: Session, expectedVersion: number): Promise<void> {
    const value = `value ${++this.#valueCount}`;
    const allowedErrors = expectedVersion === -1 ? [] : [Code.badVersion];
    const reply = await this.sendChecked(
      session,
      requests.setData(path, value, expectedVersion),
      ...allowedErrors,
    );
    const { err, sid, sentMs, receivedMs } = reply;
    const kind = err === Code.ok ? "write" : err === Code.connectionLoss ? "lost" : "rejected";
    const version = kind === "write" ? parseVersions(reply.body).version : -1;
    this.history.push({ kind, value, version, expectedVersion, sid, sentMs, receivedMs });
    if (kind !== "lost") this.completedCount++;
  }
}
