import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import type { SessionState } from "../../client/clientSession.ts";
import { sessionOf, type ZooKeeper } from "../../client/zooKeeper.ts";
import { AuthFailedError, ConnectionLossError } from "../../client/zooKeeperErrors.ts";
import { isError } from "../../core/thrown.ts";
import { clearInterval, setInterval } from "../../node/realTime.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { explainConnection } from "../connection/explainConnection.ts";
import type { CliOutput } from "./cliOutput.ts";
import { CliWatches } from "./cliWatches.ts";
import { WireClient } from "./wireClient.ts";

/** Interval for polling the session state, in ms. */
const lookMs = 200;
/** Pending requests fail after the client has been disconnected for this long, in ms. */
const lostMsMax = 5000;

/** The Java client's names for each session state and for the event that reports it. */
const javaNames: Readonly<Record<SessionState, { readonly state: string; readonly event: string }>> = {
  connecting: { state: "CONNECTING", event: "Disconnected" },
  connected: { state: "CONNECTED", event: "SyncConnected" },
  "read-only": { state: "CONNECTEDREADONLY", event: "ConnectedReadOnly" },
  closed: { state: "CLOSED", event: "Closed" },
  expired: { state: "CLOSED", event: "Expired" },
  "auth-failed": { state: "AUTH_FAILED", event: "AuthFailed" },
};

/** The session that shell commands use. `connect` replaces it with a new one. */
export class CliSession {
  readonly watches: CliWatches;
  readonly #output: CliOutput;
  readonly #options: ConnectOptions;
  #server = "";
  #opening: Promise<WireClient> | null = null;
  #client: WireClient | null = null;
  #state: SessionState = "connecting";
  #stopLooking: () => void = () => {};
  #isClosed = false;

  constructor(output: CliOutput, options: ConnectOptions) {
    this.#output = output;
    this.#options = { ...options, oneRound: true };
    this.watches = new CliWatches(output, () => this.client());
  }

  /** The connect string, as the user entered it. */
  get server(): string {
    return this.#server;
  }

  /** False after `close`, or after the servers have terminated the session. */
  get isAlive(): boolean {
    return !this.#isClosed && !["closed", "expired", "auth-failed"].includes(this.#state);
  }

  get javaState(): string {
    return this.#isClosed ? "CLOSED" : javaNames[this.#client === null ? "connecting" : this.#state].state;
  }

  /** Replaces the current session with a new one, without waiting for it to connect. */
  async connect(server: string): Promise<void> {
    if (this.#client !== null && this.isAlive) await this.close();
    this.#server = server;
    this.#isClosed = false;
    this.#client = null;
    this.#state = "connecting";
    void this.#open();
  }

  /**
   * Resolves once a server has accepted the session. Rejects with a `ConnectionLossError` if no server does,
   * in which case the next call retries.
   */
  client(): Promise<WireClient> {
    return this.#opening ?? this.#open();
  }

  /** Closes the session, which deletes its ephemeral znodes. */
  async close(): Promise<void> {
    const client = await this.#opening?.catch(() => null);
    this.#isClosed = true;
    this.#stopLooking();
    await client?.zk.close();
    this.#tell("closed");
  }

  /**
   * Disconnects without closing the session. The servers retain the session and its ephemeral znodes until it
   * times out, as they do after a single zkCli command.
   */
  leave(): void {
    this.#stopLooking();
    // A command may finish before the session is established.
    if (this.#client === null) void this.#opening?.then(() => this.leave()).catch(() => {});
    else if (this.isAlive)
      sessionOf(this.#client.zk).abandon(new ConnectionLossError("", "the shell has ended"));
  }

  #open(): Promise<WireClient> {
    const server = this.#server;
    const opening = connect(server, this.#options).then(
      (zk) => this.#opened(zk, server),
      (error: unknown) => {
        if (this.#opening === opening) this.#opening = null;
        if (isError(error) && error.name === "TypeError") throw new ZabraError(error.message);
        this.#tellCause(error);
        throw explainConnection(error, this.#options.tls !== undefined);
      },
    );
    this.#opening = opening;
    // Avoid an unhandled rejection. Callers that need the session still receive the error.
    opening.catch(() => {});
    return opening;
  }

  #opened(zk: ZooKeeper, server: string): WireClient {
    const client = new WireClient(zk, server);
    this.#client = client;
    // The shell reports a lost connection itself.
    sessionOf(zk).onRetry = () => {};
    this.#state = zk.session.state;
    this.#tell(this.#state);
    let lostMs = 0;
    const look = setInterval(() => {
      const { state } = zk.session;
      lostMs = state === "connecting" ? lostMs + lookMs : 0;
      if (lostMs >= lostMsMax) client.failOpen((path) => new ConnectionLossError(path));
      if (state === this.#state) return;
      this.#state = state;
      this.#tell(state);
      if (!this.isAlive) this.#stopLooking();
    }, lookMs);
    look.unref();
    void zk.closed.then(({ error }) => this.#tellCause(error, true));
    this.#stopLooking = () => clearInterval(look);
    return client;
  }

  /**
   * Prints the cause of a Kerberos authentication failure. There are many possible causes, and the Java
   * client logs them too. In interactive mode, an initial failure is already shown as the command's error.
   */
  #tellCause(error: unknown, isLater = false): void {
    if (!(error instanceof AuthFailedError) || this.#options.kerberos === undefined) return;
    if (isLater || !this.#output.isPerson) this.#output.warn(error.message);
  }

  #tell(state: SessionState): void {
    if (!this.#output.isPerson) this.watches.printJava(javaNames[state].event);
    else if (state === "connecting") this.#output.warn("the connection is lost; trying the servers again");
    else if (state === "expired") this.#output.warn("the session has expired; write connect for another one");
    else if (state === "auth-failed")
      this.#output.warn("the servers refuse the login; write connect for another session");
  }
}
