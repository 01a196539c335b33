import { signal } from "@preact/signals";
import { connect, type ZooKeeper } from "../client/browser/browserClient.ts";
import { errorText } from "../core/thrown.ts";
import { place } from "./pagePlace.ts";

/** How the page is connected. */
export type Connection =
  | { readonly state: "connecting" | "connected" | "read-only" }
  /** It tries again by itself. */
  | { readonly state: "lost"; readonly why: string };

/** A name and a password of the scheme `digest`. */
export interface Login {
  readonly name: string;
  readonly password: string;
}

/**
 * The page's own ZooKeeper session, or null until there is one. It lasts over reconnects. After it has
 * expired there is another one, so a view reads again whenever this signal changes.
 */
export const zk = signal<ZooKeeper | null>(null);

/** How the session is connected, for a note to the reader. */
export const connection = signal<Connection>({ state: "connecting" });

/** Who the session has logged in as, or null. */
export const login = signal<Login | null>(null);

const retryMs = 1000;
const stateMs = 250;
/** Rises with each session that the page opens on purpose; the one before it is then left alone. */
let generation = 0;

/** Replaces the session by one that has logged in. Rejects if no server lets it in. */
export async function logIn(next: Login, cancel: AbortSignal): Promise<void> {
  const opened = await connectAs(next);
  if (cancel.aborted) return opened.close();
  const former = zk.value;
  login.value = next;
  void keepSession(opened);
  void former?.close();
}

/** Ends the session that has logged in, also while no server answers, and opens one without a login. */
export function logOut(): void {
  const former = zk.value;
  login.value = null;
  zk.value = null;
  connection.value = { state: "connecting" };
  void keepSession();
  void former?.close();
}

/** Opens the page's session, unless it is given, and keeps one open from then on. */
export async function keepSession(first: ZooKeeper | null = null): Promise<void> {
  generation += 1;
  const own = generation;
  for (let next = first; own === generation; next = null)
    try {
      const opened = next ?? (await connectAs(login.value));
      if (own !== generation) return await opened.close();
      await untilClosed(opened, () => own === generation);
    } catch (error) {
      if (own === generation) connection.value = { state: "lost", why: errorText(error) };
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
}

/** Shows a session until it has ended. */
async function untilClosed(opened: ZooKeeper, isCurrent: () => boolean): Promise<void> {
  zk.value = opened;
  showState(opened);
  const timer = setInterval(() => isCurrent() && showState(opened), stateMs);
  const { error } = await opened.closed;
  clearInterval(timer);
  if (isCurrent()) connection.value = { state: "lost", why: error.message };
}

function showState({ session: { state } }: ZooKeeper): void {
  if (state === connection.value.state) return;
  if (state === "connected" || state === "read-only") connection.value = { state };
  else connection.value = { state: "lost", why: "no response" };
}

function connectAs(form: Login | null): Promise<ZooKeeper> {
  const { chroot = "", session } = place.peek().gateway ?? {};
  const auth = form === null ? [] : [{ scheme: "digest", auth: `${form.name}:${form.password}` }];
  return connect(`${addressOf("zk")}${chroot}`, { ...session, auth });
}

/** Returns the address of a WebSocket beside the page. */
export function addressOf(name: string): string {
  const url = new URL(name, location.href);
  url.protocol = url.protocol.replace("http", "ws");
  url.hash = "";
  return url.href;
}
