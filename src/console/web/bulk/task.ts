import { effect } from "@preact/signals";
import type { Identities } from "../../../client/subtree/storedAcl.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Stat } from "../../../../protocol/records/client.ts";
import { connect, NoNodeError, UnimplementedError } from "../../../client/browser/browserClient.ts";
import { toServerPath } from "../../../client/chroot.ts";
import { ignoreError } from "../../../client/ignoreError.ts";
import type { AnyCall, ReplyBody, RequestBody, RequestType } from "../../../client/session/pendingRequest.ts";
import { runConcurrently, type ConcurrencyOptions } from "../../../client/subtree/concurrency.ts";
import { getSession } from "../../../client/zooKeeper.ts";
import { environment } from "../environment.ts";
import { buildWebSocketUrl, connectionStatus, zk } from "../session.ts";
import { isOutcomeUnknown } from "../writeErrors.ts";

/** Thrown when a resumable operation is interrupted. A write that fails with this error was not sent. */
export class InterruptedError extends Error {}

/** Maximum time to run before yielding to the browser. */
const timeSliceMs = 30;
/**
 * Concurrency options that send requests in batches of 100. Each batch starts when the previous batch has
 * finished.
 */
export const concurrencyOptions: ConcurrencyOptions = { limit: 100, refillAt: 0 };

const isConnected = (state?: string): boolean => state === "connected" || state === "read-only";

/** Returns the chroot of `zabra console`, or an empty string. */
export const getChroot = (): string => environment.peek().gateway?.chroot ?? "";

/** Whether the console uses a chroot, which hides quotas and makes `/zookeeper` an ordinary znode. */
export const hasChroot = (): boolean => getChroot() !== "";

/** Prepends the chroot of `zabra console` to a request's paths, because raw requests bypass the chroot. */
function applyChroot<T extends object>(request: T): T {
  const chroot = getChroot();
  if (chroot === "") return request;
  if (Array.isArray(request)) return request.map((op) => ({ ...op, record: applyChroot(op.record) })) as T;
  return "path" in request ? { ...request, path: toServerPath(String(request.path), chroot) } : request;
}

/** Whether the ensemble behind `zabra console` implements `whoAmI`. Undefined until a probe has succeeded. */
let isWhoAmISupported: boolean | undefined;

/**
 * Checks whether the server supports `whoAmI`. Uses a separate session, because ZooKeeper before 3.7 closes
 * the connection after an unknown request.
 */
async function probeWhoAmI(): Promise<void> {
  const probeClient = await connect(buildWebSocketUrl("zk"), { ...environment.peek().gateway?.session });
  try {
    isWhoAmISupported = (await probeClient.whoAmI().catch(ignoreError(UnimplementedError, null))) !== null;
  } finally {
    void probeClient.close();
  }
}

/** One run of a bulk operation. Sends requests, reports progress, and can be stopped. */
export class BulkTask {
  /** Human-readable progress message. */
  progressText = "";
  /** Progress from 0 to 1, or undefined if unknown. */
  progress: number | undefined;
  /** The zxid of the latest response. */
  lastZxid = 0n;
  /** The size of the largest request that got no response. */
  maxUnansweredRequestBytes = 0;
  readonly #pendingCalls = new Set<AnyCall>();
  #stopError: InterruptedError | null = null;
  #lastYieldMs = performance.now();

  /** Runs `action` once the console is connected, and interrupts it if the connection is lost. */
  async run<T>(action: () => Promise<T>): Promise<T> {
    // Check the session state too, because the `connectionStatus` signal can lag behind it.
    while (!isConnected(connectionStatus.value.state) || !isConnected(zk.value?.session.state)) {
      this.progressText = "Waiting for the connection…";
      await new Promise((resolve) => setTimeout(resolve, timeSliceMs));
      this.progressText = "";
      this.throwIfStopped();
    }
    // Stop on disconnect, so that a queued request is not sent later when the user no longer expects it.
    const dispose = effect(() => {
      if (!isConnected(connectionStatus.value.state)) this.stop("Connection lost");
    });
    try {
      return await action();
    } finally {
      dispose();
      // Cancel any reads that are still in flight after a failure.
      this.stop();
    }
  }

  /** Stops sending requests, including queued writes. In-flight writes still receive their responses. */
  stop(reason = "Stopped"): void {
    this.#stopError = new InterruptedError(reason);
    for (const call of this.#pendingCalls) if (call.isRetryable || !call.wasSent) call.fail(this.#stopError);
  }

  get isStopped(): boolean {
    return this.#stopError !== null;
  }

  /** Throws `InterruptedError` if the task has been stopped. */
  throwIfStopped(): void {
    if (this.#stopError !== null) throw this.#stopError;
  }

  /**
   * Sends a raw protocol request. The client's methods are bypassed because they do not distinguish null data
   * from empty data.
   */
  async request<Type extends RequestType>(
    type: Type,
    path: string,
    record: RequestBody<Type>,
  ): Promise<ReplyBody<Type>> {
    return this.requestWithoutChroot(type, path, applyChroot(record));
  }

  /** Like `request`, for a record that already has the paths as the server sees them. */
  async requestWithoutChroot<Type extends RequestType>(
    type: Type,
    path: string,
    record: RequestBody<Type>,
  ): Promise<ReplyBody<Type>> {
    this.throwIfStopped();
    if (zk.value === null) throw new InterruptedError("Not connected");
    const call = getSession(zk.value).request(type, path, record);
    this.#pendingCalls.add(call);
    try {
      const { body, zxid } = await call.reply;
      this.lastZxid = zxid;
      return body;
    } catch (error) {
      if (isOutcomeUnknown(error))
        this.maxUnansweredRequestBytes = Math.max(this.maxUnansweredRequestBytes, call.bytes);
      throw error;
    } finally {
      this.#pendingCalls.delete(call);
    }
  }

  /** Sends a read request whose only argument is a path. */
  read<Type extends ReadOpCode>(type: Type, path: string): Promise<ReplyBody<Type>> {
    return this.request(type, path, { path, watch: false } as RequestBody<Type>);
  }

  async stat(path: string): Promise<Stat | null> {
    return (await this.read(OpCode.exists, path).catch(ignoreError(NoNodeError, null)))?.stat ?? null;
  }

  /**
   * Resolves with the session's identities, or with an empty list if the server is too old to report them.
   */
  async getIdentities(): Promise<Identities> {
    if (environment.peek().gateway && isWhoAmISupported === undefined) {
      probeWhoAmI().catch(
        () => isWhoAmISupported ?? this.stop("Cannot open a second connection to the server"),
      );
      // Poll instead of awaiting the probe, so that the Stop button still takes effect.
      for (; isWhoAmISupported === undefined; this.throwIfStopped())
        await new Promise((resolve) => setTimeout(resolve, timeSliceMs));
    }
    if (isWhoAmISupported === false) return [];
    const response = await this.request(OpCode.whoAmI, "", {}).catch(ignoreError(UnimplementedError, null));
    return (response?.clientInfo ?? []).map((info) => ({
      scheme: info.authScheme ?? "",
      id: info.user ?? "",
    }));
  }

  /** Collects the items of a slow iterable, periodically yielding to the browser. */
  async collect<T>(items: Iterable<T>): Promise<T[]> {
    const results: T[] = [];
    for (const item of items) {
      results.push(item);
      if (performance.now() - this.#lastYieldMs < timeSliceMs) continue;
      await new Promise((resolve) => setTimeout(resolve));
      this.throwIfStopped();
      this.#lastYieldMs = performance.now();
    }
    return results;
  }

  /** Calls `callback` for each item, with limited concurrency. */
  forEachConcurrently<T>(items: readonly T[], callback: (item: T) => Promise<unknown>): Promise<void> {
    const iterator = items.values();
    return runConcurrently(() => iterator.next().value, concurrencyOptions, callback);
  }
}

type ReadOpCode = (typeof OpCode)["exists" | "getData" | "getACL" | "getChildren2" | "sync"];
