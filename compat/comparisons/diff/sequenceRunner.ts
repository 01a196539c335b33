import { setTimeout as delay } from "node:timers/promises";
import { poll } from "../../../test/harness/poll.ts";
import { CreateFlags, encodeInt, RawClient, requests } from "../../../test/harness/rawClient.ts";
import { Connection } from "./connection.ts";
import { minSessionTimeoutMs, type DiffServer } from "./diffServer.ts";
import type { EncodeContext } from "./encodeRequest.ts";
import { ExpiringNodes } from "./expiringNodes.ts";
import type { LastSeenZxid, OpenStep, Request, SendStep, Step } from "./steps.ts";
import type { ReceivedItem, StepTrace } from "./trace.ts";

const futureZxidOffset = 1000n;
const longSessionTimeoutMs = 60_000;
const expirationTimeoutMs = 10_000;

interface Session {
  readonly id: bigint;
  readonly password: Buffer;
}

/** Returns the path that holds the quotas for the nodes under `basePath`. */
export function getQuotaPath(basePath: string): string {
  return `/zookeeper/quota${basePath}`;
}

/** Runs one sequence against one server and records the responses. */
export class SequenceRunner implements EncodeContext {
  readonly base: string;
  readonly root: string;
  readonly trace: StepTrace[] = [];
  readonly #server: DiffServer;
  readonly #conns = new Map<number, Connection>();
  readonly #sessions = new Map<number, Session>();
  readonly #lastZxids = new Map<number, bigint>();
  readonly #expiringNodes = new ExpiringNodes();
  #currentStep: StepTrace | null = null;

  /** Places the sequence's root znode under `basePath`, so that the sequence can delete the root itself. */
  constructor(server: DiffServer, basePath: string) {
    this.#server = server;
    this.base = basePath;
    this.root = `${basePath}/r`;
  }

  resolveZxid(lastSeenZxid: LastSeenZxid): bigint {
    if (lastSeenZxid === "zero") return 0n;
    if (lastSeenZxid !== "ahead")
      return this.#conns.get(lastSeenZxid.conn)?.lastZxid ?? this.#lastZxids.get(lastSeenZxid.conn) ?? 0n;
    const openZxids = [...this.#conns.values()].map(({ lastZxid }) => lastZxid);
    return (
      [0n, ...openZxids, ...this.#lastZxids.values()].reduce((a, b) => (a > b ? a : b)) + futureZxidOffset
    );
  }

  /** Creates the root, runs the steps, and closes all remaining sessions. */
  async run(steps: readonly Step[]): Promise<StepTrace[]> {
    await this.#createRoot();
    for (const step of steps) await this.#runStep(step);
    for (const session of this.#sessions.keys()) await this.#closeSession(session);
    return this.trace;
  }

  /** Creates a dedicated subtree for this sequence, with an open ACL. */
  async #createRoot(): Promise<void> {
    const { admin } = this.#server;
    for (const path of [this.base, this.root, getQuotaPath(this.base)])
      await admin.call(requests.create(path));
  }

  async #runStep(step: Step): Promise<void> {
    const stepTrace: StepTrace = { step, byConn: new Map(), startMs: Date.now(), endMs: 0 };
    this.#currentStep = stepTrace;
    await this.#executeStep(step);
    if (!("hold" in step)) await this.#expiringNodes.waitForDeletions(this.#server.admin);
    await Promise.all([...this.#conns.values()].map((conn) => conn.sendFence()));
    stepTrace.endMs = Date.now();
    this.trace.push(stepTrace);
    this.#removeClosedConnections();
  }

  #removeClosedConnections(): void {
    for (const conn of this.#conns.values()) if (conn.isClosed) this.#removeConnection(conn);
  }

  #removeConnection(conn: Connection): void {
    conn.client.close();
    this.#lastZxids.set(conn.number, conn.lastZxid);
    this.#conns.delete(conn.number);
  }

  async #executeStep(step: Step): Promise<void> {
    switch (step.kind) {
      case "open":
        await this.#open(step);
        return;
      case "send":
        await this.#send(step);
        return;
      case "drop": {
        const conn = this.#conns.get(step.conn);
        if (conn !== undefined) this.#removeConnection(conn);
        return;
      }
      case "expire":
        await this.#expire(step.conn, step.session, step.silent);
        return;
      case "restart":
        await this.#restart(step.signal);
        return;
      case "pause":
        await delay(step.ms);
        return;
    }
  }

  #createRecorder(connId: number): (received: ReceivedItem) => void {
    return (received) => {
      const frames = this.#currentStep?.byConn.get(connId);
      if (frames === undefined) this.#currentStep?.byConn.set(connId, [received]);
      else frames.push(received);
      if (received.kind === "reply") this.#trackReply(connId, received.request, received.bytes);
    };
  }

  #trackReply(connId: number, request: Request, reply: Buffer): void {
    const conn = this.#conns.get(connId);
    if (request.op === "closeSession" && conn !== undefined) this.#sessions.delete(conn.session);
    this.#expiringNodes.trackReply(request, reply);
  }

  /** Opens a connection. Returns null if the step is skipped or the server rejects the session. */
  async #open(step: OpenStep): Promise<Connection | null> {
    if (this.#conns.has(step.conn)) return null;
    const session = step.resume === null ? undefined : this.#sessions.get(step.resume);
    // Shrinking may have removed the step that created the session.
    if (step.resume !== null && session === undefined) return null;
    const client = await RawClient.open(this.#server.port);
    const conn = new Connection(client, step.conn, step.resume ?? step.conn);
    conn.record = this.#createRecorder(step.conn);
    client.socket.write(encodeConnectRequest(step, session, this.resolveZxid(step.seen ?? "zero")));
    const response = await client.nextFrame();
    if (response === null) {
      conn.record({ kind: "closed" });
      return null;
    }
    conn.record({ kind: "connect", bytes: response });
    const id = response.readBigInt64BE(8);
    if (id !== 0n && !this.#sessions.has(conn.session))
      this.#sessions.set(conn.session, { id, password: Buffer.from(response.subarray(20, 36)) });
    this.#conns.set(step.conn, conn);
    return id === 0n ? null : conn;
  }

  async #send({ conn: connId, requests }: SendStep): Promise<void> {
    const conn = this.#conns.get(connId);
    if (conn === undefined) return;
    conn.send(requests, this);
    await conn.waitForReplies(requests);
  }

  /** Resumes the session with the minimum timeout and waits for it to expire. */
  async #expire(connId: number, session: number, keepOpen: boolean): Promise<void> {
    const previousZxid = await this.#readLastZxid();
    const conn = await this.#open({
      kind: "open",
      conn: connId,
      resume: session,
      timeoutMs: minSessionTimeoutMs,
    });
    if (conn === null) return;
    const markerPath = `/expiry-of-${this.base.slice(1)}-${connId}`;
    if (!keepOpen) {
      await conn.client.call(requests.create(markerPath, "", CreateFlags.ephemeral));
      this.#removeConnection(conn);
      await this.#waitForDeletion(markerPath);
      return;
    }
    await conn.waitForClose();
    // Zabra disconnects a session that owns ephemeral znodes before the session expires, so also wait for the
    // closeSession transaction.
    const isCommitted = async (): Promise<boolean> => (await this.#readLastZxid()) > previousZxid;
    await poll(isCommitted, { timeoutMs: expirationTimeoutMs, intervalMs: 10 });
  }

  async #readLastZxid(): Promise<bigint> {
    return (await this.#server.admin.call(requests.exists("/"))).zxid;
  }

  async #waitForDeletion(path: string): Promise<void> {
    const isDeleted = async (): Promise<boolean> =>
      (await this.#server.admin.call(requests.exists(path))).err !== 0;
    await poll(isDeleted, { timeoutMs: expirationTimeoutMs, intervalMs: 10 });
  }

  async #restart(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    await this.#server.stop(signal);
    await Promise.all([...this.#conns.values()].map((conn) => conn.waitForClose()));
    this.#removeClosedConnections();
    await this.#server.start();
  }

  /** Closes the session through a recorded step, so that the resulting watch events are also compared. */
  async #closeSession(session: number): Promise<void> {
    const openConn = [...this.#conns.values()].find((conn) => conn.session === session);
    const connId = openConn?.number ?? -1 - session;
    if (openConn === undefined)
      await this.#runStep({ kind: "open", conn: connId, resume: session, timeoutMs: longSessionTimeoutMs });
    await this.#runStep({ kind: "send", conn: connId, requests: [{ op: "closeSession" }] });
  }
}

function encodeConnectRequest(step: OpenStep, session: Session | undefined, lastSeenZxid: bigint): Buffer {
  const parts = [
    encodeInt(0),
    encodeLong(lastSeenZxid),
    encodeInt(step.timeoutMs),
    encodeLong(session?.id ?? 0n),
    encodePassword(step, session),
  ];
  if (step.readOnly !== "absent") parts.push(Buffer.of(step.readOnly === "yes" ? 1 : 0));
  const body = Buffer.concat(parts);
  return Buffer.concat([encodeInt(body.length), body]);
}

function encodePassword(step: OpenStep, session: Session | undefined): Buffer {
  if (step.password === "none") return encodeInt(-1);
  const password = Buffer.from(session?.password ?? Buffer.alloc(16));
  if (step.password === "wrong") password[0] ^= 1;
  return Buffer.concat([encodeInt(password.length), password]);
}

function encodeLong(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return bytes;
}
