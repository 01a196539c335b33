import { batch, computed, effect, signal } from "@preact/signals";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { toHex } from "../../core/auth/hashFunctions.ts";
import {
  getSampleDurationMs,
  type AccessEvent,
  type ConfigurationResponse,
  type ConsoleMessage,
  type FeedEvent,
  type MemberStatus,
  type MetricsResponse,
  type Query,
  type QueryResponse,
  type ServerEvent,
  type SessionHandshake,
  type SessionResponse,
  type SessionsResponse,
  type TransactionsResponse,
  type WatchersResponse,
} from "../messages/feed.ts";
import { formatTime } from "./format.ts";
import { mergeEvents, type EnsembleEvent, type MetricsSample, type ReceivedEvent } from "./mergeEvents.ts";
import { maxReportAgeMs, mergeMembers } from "./mergeMembers.ts";
import {
  buildWebSocketUrl,
  currentCredentials,
  logoutCount,
  onLogout,
  zk,
  type Credentials,
} from "./session.ts";

/** Maximum number of metrics samples retained per member: about an hour at one sample per second. */
const maxSamples = 3700;
const retryDelayMs = 1000;
/** Idle time after which a server's last report is considered stale. Servers send a message every second. */
const idleTimeoutMs = 4000;

/** A server's latest report. The role becomes `unknown` when the server stops responding. */
export type ServerReport = Omit<ServerEvent, "role"> & { readonly role: ServerEvent["role"] | "unknown" };

/** Maps each kind of query to its response type. */
export interface ResponseByKind {
  readonly sessions: SessionsResponse;
  readonly session: SessionResponse;
  readonly watchers: WatchersResponse;
  readonly configuration: ConfigurationResponse;
  readonly figures: MetricsResponse;
  readonly transactions: TransactionsResponse;
}

/** The parameters of a query, without its request ID and kind. */
export type QueryParams<Kind> = Omit<Extract<Query, { readonly what: Kind }>, "ask" | "what">;

/**
 * Client for one server's WebSocket event feed. Receives events and sends queries. Views must treat its
 * signals as read-only.
 */
export class MemberFeed {
  /** The server's latest status report, or null until the first report arrives. */
  readonly server = signal<ServerReport | null>(null);
  /** If the server is unresponsive, the time of its last message in ms since the epoch. Otherwise null. */
  readonly unresponsiveSince = signal<number | null>(null);
  /**
   * Whether the server grants access to sessions, transactions and configuration. Null until the server
   * reports it.
   */
  readonly access = signal<AccessEvent | null>(null);
  /** Metrics samples, oldest first. */
  readonly samples = signal<readonly MetricsSample[]>([]);
  /** The server's votes and role changes, including those from before the feed was opened. */
  readonly electionEvents = signal<readonly ReceivedEvent[]>([]);
  /**
   * Incremented whenever the server responds after a reconnect or a period of unresponsiveness. 0 until the
   * first response.
   */
  readonly connectCount = signal(0);
  /** Why the initial connection failed. Null once the feed has connected. */
  readonly connectError = signal<string | null>(null);
  /**
   * User-facing reason that the server cannot be queried. Null if the server is reachable or the first
   * connection attempt is still pending.
   */
  readonly unavailableReason = computed(() => {
    const unresponsiveSinceMs = this.unresponsiveSince.value;
    return (
      this.connectError.value ??
      (unresponsiveSinceMs === null ? null : `no response since ${formatTime(unresponsiveSinceMs)}`)
    );
  });
  /** Offset of the server's clock from the console's monotonic clock, in ms. */
  clockOffsetMs = 0;
  readonly #onEvents: (events: readonly EnsembleEvent[]) => void;
  readonly #pendingQueries = new Map<number, (response: QueryResponse | { error: string }) => void>();
  #socket: WebSocket | null = null;
  #lastRequestId = 0;
  #isNewConnection = true;
  /** Time of the last message, on the monotonic clock. */
  #lastMessageMs = 0;

  /** @param onEvents Receives the events that occur while the feed is open. */
  constructor(onEvents: (events: readonly EnsembleEvent[]) => void) {
    this.#onEvents = onEvents;
  }

  /**
   * Connects after `delayMs` and reconnects whenever the connection is lost. Returns a function that closes
   * the feed.
   */
  open(url: string, createHandshake: () => ConsoleMessage, delayMs = 0): () => void {
    const timeoutMessage = `the console at ${new URL(url).host} is not responding`;
    if (this.connectCount.peek() === 0) this.#lastMessageMs = performance.now();
    const connect = (): void => {
      const socket = createWebSocket(url);
      if (socket === null)
        return void (this.connectError.value =
          "this page uses HTTPS, so zabra.consoles must list HTTPS URLs");
      this.#socket = socket;
      this.#isNewConnection = true;
      socket.addEventListener("open", () => socket.send(JSON.stringify(createHandshake())));
      socket.addEventListener("message", ({ data }: MessageEvent<string>) => {
        if (socket === this.#socket) batch(() => this.#handleMessage(JSON.parse(data)));
      });
      socket.addEventListener("close", ({ reason }) => {
        if (socket !== this.#socket) return;
        this.#rejectPendingQueries();
        if (this.connectCount.peek() === 0) this.connectError.value = reason || timeoutMessage;
        reconnectTimer = setTimeout(connect, retryDelayMs);
      });
    };
    let reconnectTimer = setTimeout(connect, delayMs);
    const idleTimer = setInterval(() => this.#checkIdleTimeout(timeoutMessage), retryDelayMs);
    return () => {
      clearTimeout(reconnectTimer);
      clearInterval(idleTimer);
      this.#socket?.close();
      this.#socket = null;
      this.#rejectPendingQueries();
    };
  }

  /** Time since the last message, in ms. */
  get idleMs(): number {
    return performance.now() - this.#lastMessageMs;
  }

  /** Sends a message. Returns false if the feed is not connected. */
  send(message: object): boolean {
    if (this.#socket?.readyState !== WebSocket.OPEN) return false;
    this.#socket.send(JSON.stringify(message));
    return true;
  }

  /**
   * Sends a query. Rejects with a user-facing message if the query fails, the connection is lost, or the
   * server stops responding.
   */
  query<Kind extends keyof ResponseByKind>(
    kind: Kind,
    params: QueryParams<Kind>,
  ): Promise<ResponseByKind[Kind]> {
    return new Promise((resolve, reject) => {
      const requestId = ++this.#lastRequestId;
      if (this.unresponsiveSince.peek() !== null || !this.send({ ask: requestId, what: kind, ...params }))
        return reject(new Error("the console has no connection to the server"));
      // The cast is safe because the response type always matches the kind of query.
      this.#pendingQueries.set(requestId, (response) =>
        "error" in response ? reject(new Error(response.error)) : resolve(response as ResponseByKind[Kind]),
      );
    });
  }

  /**
   * Merges the server's metrics history. Samples that the console received before the server restarted are
   * kept.
   */
  #handleMetrics({ figures: samples }: MetricsResponse): void {
    const nowMs = performance.now();
    const historySamples = samples.map((sample) => ({ ...sample, receivedMs: nowMs - sample.agoMs }));
    if (historySamples.length === 0) return;
    const startMs = historySamples[0].receivedMs - getSampleDurationMs(historySamples[0]);
    this.samples.value = [
      ...this.samples.peek().filter(({ receivedMs }) => receivedMs < startMs),
      ...historySamples,
    ];
  }

  #rejectPendingQueries(): void {
    for (const settle of this.#pendingQueries.values()) settle({ error: "the connection was lost" });
    this.#pendingQueries.clear();
  }

  /**
   * Detects an unresponsive server. A suspended process keeps its connections open, so waiting for a
   * disconnect is not enough.
   */
  #checkIdleTimeout(timeoutMessage: string): void {
    const report = this.server.peek();
    const idleMs = this.idleMs;
    if (report?.role === "unknown" || idleMs < idleTimeoutMs) return;
    if (report === null) return void (this.connectError.value ??= timeoutMessage);
    const { search: _, ...reportFields } = report;
    const members = report.members.map(
      ({ behindTxns: _behindTxns, behindMs: _behindMs, silentMs: _silentMs, ...member }) => ({
        ...member,
        role: "unknown" as const,
      }),
    );
    batch(() => {
      this.unresponsiveSince.value = Date.now() - idleMs;
      this.server.value = { ...reportFields, role: "unknown", concerns: [], members };
    });
    this.#rejectPendingQueries();
  }

  #handleMessage(message: QueryResponse | readonly FeedEvent[]): void {
    if ("answer" in message) {
      if ("figures" in message) this.#handleMetrics(message);
      this.#pendingQueries.get(message.answer)?.(message);
      this.#pendingQueries.delete(message.answer);
      return;
    }
    const receivedMs = performance.now();
    const idleMs = receivedMs - this.#lastMessageMs;
    const nowMs = Date.now();
    // The server does not replay transactions that were committed while the feed was disconnected.
    const hasGap = this.#isNewConnection && this.connectCount.peek() > 0 && idleMs > idleTimeoutMs;
    const events: EnsembleEvent[] = hasGap ? [{ kind: "gap", at: nowMs, since: nowMs - idleMs }] : [];
    this.#lastMessageMs = receivedMs;
    for (const event of message) {
      if (event.kind === "server") this.#handleServerEvent(event);
      else if (event.kind === "access") this.access.value = event;
      else if (event.kind === "figures")
        this.samples.value = [...this.samples.peek().slice(1 - maxSamples), { ...event, receivedMs }];
      else events.push(event);
    }
    const electionEvents = events.filter(({ kind }) => kind === "vote" || kind === "role");
    if (electionEvents.length > 0)
      this.electionEvents.value = mergeEvents(this.electionEvents.peek(), electionEvents, {
        receivedMs,
        members: [],
      });
    this.#onEvents(events.filter((event) => !("isPast" in event)));
  }

  #handleServerEvent(event: ServerEvent): void {
    if (this.#isNewConnection || this.unresponsiveSince.peek() !== null) this.connectCount.value++;
    this.#isNewConnection = false;
    this.clockOffsetMs = event.at - this.#lastMessageMs;
    this.unresponsiveSince.value = this.connectError.value = null;
    this.server.value = event;
  }
}

/** Returns null if the browser forbids the connection, because an HTTPS page must not use plain HTTP. */
function createWebSocket(url: string): WebSocket | null {
  try {
    return new WebSocket(url);
  } catch (error) {
    if (error instanceof DOMException && error.name === "SecurityError") return null;
    throw error;
  }
}

/** How long to wait for a ZooKeeper session before opening the feed anonymously. */
const sessionWaitTimeoutMs = 1000;

const adminCredentials = signal<string | null>(null);

/** The feed of the local server, which is the server that served this page. */
export const localFeed = new MemberFeed(recordEvents);

export const { server, unresponsiveSince, access } = localFeed;

/** Recent events, oldest first. Repeated reports of a transaction are merged in place. */
export const recentEvents = signal<readonly ReceivedEvent[]>([]);

/** The AdminServer credentials, once the local server has accepted them. */
const acceptedAdminCredentials = signal<string | null>(null);

/** The user name of the administrator login, or null. */
export const adminName = computed(
  () => acceptedAdminCredentials.value?.replace(/^digest |:.*/gs, "") ?? null,
);

/** Whether the server withholds sessions, transactions and the configuration from this console. */
export const isAdminLoginNeeded = computed(() => access.value?.login === "needed");

onLogout(() => {
  adminCredentials.value = acceptedAdminCredentials.value = null;
  recentEvents.value = [];
  if (access.peek()?.login === "given") access.value = { kind: "access", login: "needed" };
});

/**
 * Sends AdminServer credentials such as `digest super:secret`. `access` reports whether they were accepted.
 */
export function logInAsAdmin(credentials: string): void {
  adminCredentials.value = credentials;
  localFeed.send({ login: credentials });
}

/** The console's session, or null if there is no session. */
export const sessionHandshake = computed<SessionHandshake | null>(() => {
  const session = zk.value?.session;
  return session === undefined ? null : { session: formatHex(session.id), password: toHex(session.password) };
});

/**
 * Opens the feed for the console's session, and reopens it when the connection is lost, or the session or the
 * login changes.
 */
export function openFeed(): void {
  effect(() => {
    const handshake = sessionHandshake.value;
    // A connection keeps its credentials until it closes, and a console without a session can also log out.
    void logoutCount.value;
    const userCredentials = currentCredentials.value;
    return localFeed.open(
      buildWebSocketUrl("console/feed"),
      () => ({
        ...(handshake ?? { visit: true }),
        ...toCredentialFields(userCredentials, adminCredentials.peek()),
      }),
      // Without a session, open the feed anyway after a short wait. Sessions cannot be created while there is
      // no leader, which is when the console is needed most.
      handshake === null ? sessionWaitTimeoutMs : 0,
    );
  });
  effect(() => {
    if (access.value?.login === "given") acceptedAdminCredentials.value = adminCredentials.peek();
  });
  // The server filtered the events for the previous permissions. The views query them again.
  effect(() => {
    void [currentCredentials.value, isAdminLoginNeeded.value];
    recentEvents.value = [];
  });
}

/** Returns the credentials for the first message of a feed. */
function toCredentialFields(
  user: Credentials | null,
  admin: string | null,
): Pick<SessionHandshake, "digest" | "login"> {
  return {
    ...(user === null ? {} : { digest: `${user.name}:${user.password}` }),
    ...(admin === null ? {} : { login: admin }),
  };
}

/**
 * Adds events to `recentEvents`. `remoteMembers` is the remote member's view of the ensemble, or null for
 * local events.
 */
function recordEvents(
  events: readonly EnsembleEvent[],
  remoteMembers: readonly MemberStatus[] | null = null,
): void {
  if (events.length === 0) return;
  const context = { receivedMs: performance.now(), members: remoteMembers ?? server.peek()?.members ?? [] };
  recentEvents.value = mergeEvents(recentEvents.peek(), events, context, remoteMembers === null);
}

/** An ensemble member and its feed. */
export interface MemberWithFeed {
  readonly id: number;
  readonly feed: MemberFeed;
}

/**
 * The feeds of all members, including the local one, ordered by ID. Empty until the local server has reported
 * the members.
 */
export const feeds = signal<readonly MemberWithFeed[]>([]);

/** Whether the server is standalone, in which case the console must not mention members or a leader. */
export const isStandalone = computed(() => server.value?.members.length === 1);

/** The latest report from each member that is currently reachable. */
export const memberReports = computed<readonly ServerReport[]>(() =>
  feeds.value.flatMap(({ feed }) => {
    const report = feed.server.value;
    return report !== null && report.role !== "unknown" && feed.idleMs < maxReportAgeMs ? report : [];
  }),
);

/** The local server's report, with `members` merged from all reachable feeds. */
export const ensemble = computed<ServerReport | null>(() => {
  const localReport = server.value;
  return localReport === null
    ? null
    : { ...localReport, members: mergeMembers(localReport.members, memberReports.value) };
});

/**
 * Member IDs and console URLs, serialized so that the signal changes only when the values change. The local
 * member's URL is null.
 */
const feedTargetsJson = computed(() => {
  const { id: localId, members = [] } = server.value ?? {};
  const urlsById = new Map(members.map(({ id, consoleUrl = "" }) => [id, consoleUrl]));
  return JSON.stringify(
    localId === undefined ? [] : [...new Map<number, string | null>([...urlsById, [localId, null]])],
  );
});

effect(() => {
  const targets: [id: number, url: string | null][] = JSON.parse(feedTargetsJson.value);
  const credentialFields = toCredentialFields(currentCredentials.value, acceptedAdminCredentials.value);
  const disposers: (() => void)[] = [];
  feeds.value = targets.map(([id, url]) => {
    if (url === null) return { id, feed: localFeed };
    const feed = createRemoteFeed();
    if (url === "") feed.connectError.value = "zabra.consoles must list a console URL for every member";
    // The console's session is authenticated only on the local member, so connect to remote members without a
    // session.
    else
      disposers.push(
        feed.open(`${url.replace("http", "ws")}console/feed`, () => ({ visit: true, ...credentialFields })),
      );
    return { id, feed };
  });
  return () => disposers.forEach((dispose) => dispose());
});

/**
 * Creates the feed of a remote member. Its transactions are recorded only if it is the leader, because all
 * members report the same transactions and the leader's reports are the most detailed.
 */
function createRemoteFeed(): MemberFeed {
  const feed = new MemberFeed((events) => {
    const report = feed.server.peek();
    const txns = events.filter(({ kind }) => kind === "txn");
    if (report?.role === "leader") recordEvents(txns, report.members);
  });
  return feed;
}
