import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { WebSocket } from "ws";
import type { AuthId } from "../../core/auth/authId.ts";
import { clearInterval, clearTimeout, setInterval, setTimeout } from "../../node/realTime.ts";
import type { AccessGuard } from "../../server/admin/commandAuthorization.ts";
import { identifyCaller } from "../../server/admin/hostAndOriginChecks.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import { isLoopback } from "../../server/config/listenAddress.ts";
import { formatVersion } from "../../server/runtime/productVersion.ts";
import type { ServerEvent } from "../messages/feed.ts";
import { FeedConnection } from "./feedConnection.ts";
import { getRecorder, type FeedRecorder } from "./feedRecorder.ts";
import { getServerStatus } from "./serverStatus.ts";
import { SessionTimelines } from "./sessionTimelines.ts";
import { TxnHistory } from "./txnHistory.ts";

const tickIntervalMs = 250;
/**
 * How long session timelines are retained after the last console closes, in case the console is only
 * reloading.
 */
const timelineRetentionMs = 60_000;
const ticksPerSecond = 1000 / tickIntervalMs;

/** Publishes the event feed to all open consoles. Subscribes to server events while a console is open. */
export class FeedHub {
  readonly #context: AdminContext;
  readonly #accessGuard: AccessGuard;
  /** Consoles that have completed the handshake. */
  readonly #connections = new Set<FeedConnection>();
  readonly #recorder: FeedRecorder;
  readonly #txnHistory: TxnHistory;
  readonly #timelines: SessionTimelines;
  readonly #version = formatVersion();
  #tickTimer: NodeJS.Timeout | null = null;
  #retentionTimer: NodeJS.Timeout | undefined;
  #tickCount = 0;

  constructor(context: AdminContext, accessGuard: AccessGuard) {
    this.#context = context;
    this.#accessGuard = accessGuard;
    this.#recorder = getRecorder(context);
    this.#txnHistory = new TxnHistory(context, this.#recorder);
    this.#timelines = new SessionTimelines(() => context.stateMachines.core);
  }

  /** Registers a console connection, which receives no events until it completes the handshake. */
  addConnection(webSocket: WebSocket, upgradeRequest: UpgradeRequest): void {
    const connection: FeedConnection = new FeedConnection(webSocket, {
      context: this.#context,
      timelines: this.#timelines,
      recorder: this.#recorder,
      txnHistory: this.#txnHistory,
      isAuthExempt: isAuthExempt(this.#context, upgradeRequest.request),
      verifyCredentials: (credentials) => this.#verifyCredentials(credentials, upgradeRequest),
      onHandshake: () => {
        this.#startPublishing();
        this.#connections.add(connection);
        // Send the initial state: the current status and the election history.
        const pastEvents = this.#recorder.history.electionEvents;
        connection.sendEvents(
          [this.#getServerEvent(), ...pastEvents.map((event) => ({ ...event, isPast: true as const }))],
          [],
        );
      },
    });
    webSocket.on("close", () => {
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#stopPublishing();
    });
  }

  /** Verifies credentials the same way as for an admin command that requires authentication. */
  async #verifyCredentials(
    credentials: string,
    { request, identities }: UpgradeRequest,
  ): Promise<string | null> {
    const rejection = await this.#accessGuard.verifyCredentials(credentials, request, identities);
    return rejection?.error ?? null;
  }

  #startPublishing(): void {
    if (this.#tickTimer !== null) return;
    clearTimeout(this.#retentionTimer);
    this.#context.hooks.sessions = this.#timelines;
    this.#timelines.start();
    this.#recorder.startBuffering();
    this.#tickTimer = setInterval(() => this.#tick(), tickIntervalMs);
    this.#tickTimer.unref();
  }

  #stopPublishing(): void {
    if (this.#tickTimer === null) return;
    clearInterval(this.#tickTimer);
    this.#tickTimer = null;
    this.#retentionTimer = setTimeout(() => this.#clearTimelines(), timelineRetentionMs).unref();
    this.#recorder.stopBuffering();
  }

  #clearTimelines(): void {
    this.#context.hooks.sessions = null;
    this.#timelines.clear();
  }

  #tick(): void {
    const { stateMachines, clock } = this.#context;
    clock.update();
    const { events, txns } = this.#recorder.drainEvents();
    const isNewSecond = ++this.#tickCount % ticksPerSecond === 0;
    if (isNewSecond) {
      if (stateMachines.core !== null) this.#timelines.checkIdleSessions(stateMachines.core);
      for (const connection of this.#connections) connection.resetRateLimits();
    }
    // Send the status every second as a heartbeat, so that a console can detect a stalled feed.
    if (isNewSecond || events.some(({ kind }) => kind === "role")) events.push(this.#getServerEvent());
    for (const connection of this.#connections) connection.sendEvents(events, txns);
  }

  #getServerEvent(): ServerEvent {
    return { ...getServerStatus(this.#context, this.#version), keptSince: this.#recorder.startedAt };
  }

  close(): void {
    this.#stopPublishing();
    clearTimeout(this.#retentionTimer);
    this.#clearTimelines();
  }
}

/** A connection that has requested a WebSocket upgrade. */
export interface UpgradeRequest {
  readonly request: IncomingMessage;
  readonly socket: Socket;
  /** Bytes received after the upgrade request. */
  readonly head: Buffer;
  /** Identities from the client certificate. */
  readonly identities: readonly AuthId[];
}

/**
 * Returns true if a console may skip authentication: the server listens only on loopback addresses, and the
 * request did not come through a proxy. The console of `zabra observe` always requires authentication.
 */
export function isAuthExempt({ config, unlistedObserver }: AdminContext, request: IncomingMessage): boolean {
  if (unlistedObserver !== undefined) return false;
  const { admin, network, auth } = config;
  const hosts = [admin?.address, network.clientAddress, network.secureClientAddress].flatMap(
    (address) => address ?? [],
  );
  const isLoopbackOnly = hosts.every(({ host }) => host !== null && isLoopback(host));
  return isLoopbackOnly && identifyCaller(request, auth.useXForwardedFor).isLocal;
}
