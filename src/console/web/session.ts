import { batch, signal } from "@preact/signals";
import {
  connect,
  SessionClosedRequireAuthError,
  type ZooKeeper,
} from "../../client/browser/browserClient.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { environment, refreshEnvironment } from "./environment.ts";

/** The connection state of the console's session. */
export type ConnectionStatus =
  | { readonly state: "connecting" | "connected" | "read-only" }
  /** The connection was lost. The console reconnects automatically. */
  | { readonly state: "lost"; readonly reason: string }
  /** The server requires authentication that the console lacks, so the console does not connect. */
  | { readonly state: "rejected"; readonly reason: string };

/** Username and password for the `digest` scheme. */
export interface Credentials {
  readonly name: string;
  readonly password: string;
}

/**
 * The console's ZooKeeper client, or null until a session is established. The session survives reconnects but
 * is replaced when it expires, so views must reload their data whenever this signal changes.
 */
export const zk = signal<ZooKeeper | null>(null);

/** The connection state, for display in the status bar. */
export const connectionStatus = signal<ConnectionStatus>({ state: "connecting" });

/** The credentials of the logged-in user, or null. */
export const currentCredentials = signal<Credentials | null>(null);

/**
 * The names of the session's identities, from a login, a certificate or the options of `zabra console`. Empty
 * for an anonymous session. Set before `zk`, and kept while the console has no session.
 */
export const identityNames = signal<readonly string[]>([]);

/** A new session and the names of its identities. */
interface OpenedSession {
  readonly client: ZooKeeper;
  readonly names: readonly string[];
}

/** Incremented by each logout. Use it as a `key` to discard the state of a component. */
export const logoutCount = signal(0);

const logoutListeners: (() => void)[] = [];

/** Registers a function that clears state outside components, which the next user must not see. */
export function onLogout(listener: () => void): void {
  logoutListeners.push(listener);
}

const retryDelayMs = 1000;
const statePollIntervalMs = 250;
/**
 * Incremented whenever the console deliberately replaces its session, which stops the previous reconnect
 * loop.
 */
let sessionGeneration = 0;

/**
 * Opens an authenticated session to replace the current session. Rejects if no server accepts the connection.
 */
export async function logIn(credentials: Credentials, abortSignal: AbortSignal): Promise<void> {
  const rejection = findRejection(credentials);
  if (rejection !== null) throw new Error(rejection);
  const opened = await openSession(credentials);
  if (abortSignal.aborted) return opened.client.close();
  const previousClient = zk.value;
  batch(() => {
    currentCredentials.value = credentials;
    void maintainSession(opened);
  });
  void previousClient?.close();
}

/**
 * Ends all logins and discards what they revealed, even if no server is reachable. Then opens an anonymous
 * session.
 */
export function logOut(): void {
  const previousClient = zk.value;
  batch(() => {
    currentCredentials.value = null;
    zk.value = null;
    identityNames.value = [];
    connectionStatus.value = { state: "connecting" };
    logoutCount.value++;
    for (const listener of logoutListeners) listener();
  });
  void maintainSession();
  void previousClient?.close();
}

/** Keeps a session open, starting with `initialSession` if it is provided. */
export async function maintainSession(initialSession: OpenedSession | null = null): Promise<void> {
  sessionGeneration += 1;
  const startGeneration = sessionGeneration;
  const isCurrent = (): boolean => startGeneration === sessionGeneration;
  const waitForRetry = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, retryDelayMs));
  for (let existingSession = initialSession; isCurrent(); existingSession = null) {
    const reason = findRejection(currentCredentials.value);
    // The server would report repeated attempts as a health problem.
    if (reason !== null) {
      batch(() => {
        zk.value = null;
        connectionStatus.value = { state: "rejected", reason };
      });
      await waitForRetry();
      await refreshEnvironment();
      continue;
    }
    try {
      const opened = existingSession ?? (await openSession(currentCredentials.value));
      if (!isCurrent()) return await opened.client.close();
      await monitorSession(opened, isCurrent);
    } catch (error) {
      if (isCurrent()) connectionStatus.value = { state: "lost", reason: getErrorMessage(error) };
      if (error instanceof SessionClosedRequireAuthError) await refreshEnvironment();
      await waitForRetry();
    }
  }
}

/** Returns why the server would reject a session with these credentials, or null. */
function findRejection(credentials: Credentials | null): string | null {
  const { rejection } = environment.peek();
  return rejection === undefined || (rejection.acceptsPassword && credentials !== null)
    ? null
    : rejection.reason;
}

/** Updates the signals from a session until it ends. */
async function monitorSession({ client, names }: OpenedSession, isCurrent: () => boolean): Promise<void> {
  identityNames.value = names;
  zk.value = client;
  publishState(client);
  const pollTimer = setInterval(() => isCurrent() && publishState(client), statePollIntervalMs);
  const { error } = await client.closed;
  clearInterval(pollTimer);
  if (isCurrent()) connectionStatus.value = { state: "lost", reason: error.message };
}

function publishState({ session: { state } }: ZooKeeper): void {
  if (state === connectionStatus.value.state) return;
  if (state === "connected" || state === "read-only") connectionStatus.value = { state };
  else connectionStatus.value = { state: "lost", reason: "no response" };
}

async function openSession(credentials: Credentials | null): Promise<OpenedSession> {
  const { gateway } = environment.peek();
  const { chroot = "", session } = gateway ?? {};
  const auth =
    credentials === null ? [] : [{ scheme: "digest", auth: `${credentials.name}:${credentials.password}` }];
  const client = await connect(`${buildWebSocketUrl("zk")}${chroot}`, { ...session, auth });
  // `zabra console` also serves ZooKeeper before 3.7, which has no `whoAmI`.
  if (gateway !== undefined)
    return { client, names: [...(credentials === null ? [] : [credentials.name]), ...gateway.logins] };
  try {
    const identities = (await client.whoAmI()).filter(({ scheme }) => scheme !== "ip");
    return { client, names: identities.map(({ scheme, id }) => id || scheme) };
  } catch (error) {
    void client.close();
    throw error;
  }
}

/** Resolves a URL relative to the console and converts it to a WebSocket URL. */
export function buildWebSocketUrl(relativeUrl: string): string {
  const url = new URL(relativeUrl, location.href);
  url.protocol = url.protocol.replace("http", "ws");
  url.hash = "";
  return url.href;
}
