import { batch, signal } from "@preact/signals";
import { connect, type ZooKeeper } from "../../client/browser/browserClient.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { environment } from "./environment.ts";

/** The connection state of the console's session. */
export type ConnectionStatus =
  | { readonly state: "connecting" | "connected" | "read-only" }
  /** The connection was lost. The console reconnects automatically. */
  | { readonly state: "lost"; readonly reason: string };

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
  const client = await connectWithCredentials(credentials);
  if (abortSignal.aborted) return client.close();
  const previousClient = zk.value;
  batch(() => {
    currentCredentials.value = credentials;
    void maintainSession(client);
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
    connectionStatus.value = { state: "connecting" };
    logoutCount.value++;
    for (const listener of logoutListeners) listener();
  });
  void maintainSession();
  void previousClient?.close();
}

/** Keeps a session open, starting with `initialClient` if it is provided. */
export async function maintainSession(initialClient: ZooKeeper | null = null): Promise<void> {
  sessionGeneration += 1;
  const startGeneration = sessionGeneration;
  for (let existingClient = initialClient; startGeneration === sessionGeneration; existingClient = null)
    try {
      const client = existingClient ?? (await connectWithCredentials(currentCredentials.value));
      if (startGeneration !== sessionGeneration) return await client.close();
      await monitorSession(client, () => startGeneration === sessionGeneration);
    } catch (error) {
      if (startGeneration === sessionGeneration)
        connectionStatus.value = { state: "lost", reason: getErrorMessage(error) };
      await new Promise((resolve) => setTimeout(resolve, retryDelayMs));
    }
}

/** Updates the `zk` and `connectionStatus` signals from `client` until its session ends. */
async function monitorSession(client: ZooKeeper, isCurrent: () => boolean): Promise<void> {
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

function connectWithCredentials(credentials: Credentials | null): Promise<ZooKeeper> {
  const { chroot = "", session } = environment.peek().gateway ?? {};
  const auth =
    credentials === null ? [] : [{ scheme: "digest", auth: `${credentials.name}:${credentials.password}` }];
  return connect(`${buildWebSocketUrl("zk")}${chroot}`, { ...session, auth });
}

/** Resolves a URL relative to the console and converts it to a WebSocket URL. */
export function buildWebSocketUrl(relativeUrl: string): string {
  const url = new URL(relativeUrl, location.href);
  url.protocol = url.protocol.replace("http", "ws");
  url.hash = "";
  return url.href;
}
