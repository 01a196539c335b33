import { computed, effect, signal } from "@preact/signals";
import { formatHex } from "../../protocol/longs.ts";
import { hex } from "../core/auth/hashFunctions.ts";
import type { FeedLogin, Member } from "../core/stats/feedForm.ts";
import { joined, withoutPaths, type Happening, type Told } from "./happenings.ts";
import { MemberFeed } from "./memberFeed.ts";
import { addressOf, login, zk } from "./pageSession.ts";

/** How long a page waits for a session before it looks without one. */
const visitMs = 1000;

const adminLogin = signal<string | null>(null);

/** The feed of the server that the page has come from. */
export const ownFeed = new MemberFeed(hear);

export const { server, silentSince, access } = ownFeed;

/** The last happenings, oldest first. A transaction that is told again takes its former place. */
export const happenings = signal<readonly Happening[]>([]);

/** The AdminServer's login, once the page's own server has accepted it. */
export const provenLogin = signal<string | null>(null);

/** Sends the AdminServer's login, such as `digest super:secret`. `access` says whether it holds. */
export function logInAsAdmin(login: string): void {
  adminLogin.value = login;
  ownFeed.send({ login });
}

/** What opens a feed for the page's session. Null without a session. */
export const feedLogin = computed<FeedLogin | null>(() => {
  const session = zk.value?.session;
  return session === undefined ? null : { session: formatHex(session.id), password: hex(session.password) };
});

/** Opens the feed for the page's session, and again whenever it is lost or the session is another one. */
export function openFeed(): void {
  effect(() => {
    const form = feedLogin.value;
    return ownFeed.open(
      addressOf("console/feed"),
      () => ({ ...(form ?? { visit: true }), ...loginPart(adminLogin.peek()) }),
      // Without a leader there are no sessions, and that is when somebody looks.
      form === null ? visitMs : 0,
    );
  });
  effect(() => {
    if (access.value?.login === "given") provenLogin.value = adminLogin.peek();
  });
  let former = login.peek();
  effect(() => {
    // What one reader may know is nothing for the next one.
    if (former !== null && login.value !== former) happenings.value = withoutPaths(happenings.peek());
    former = login.value;
  });
}

/** Returns what the first message of a feed says of the AdminServer's login. */
export function loginPart(login: string | null): { readonly login?: string } {
  return login === null ? {} : { login };
}

/** Takes happenings. Another member than the page's own tells its view of the members, too. */
export function hear(events: readonly Told[], other: readonly Member[] | null = null): void {
  if (events.length === 0) return;
  const heard = { heardMs: performance.now(), members: other ?? server.peek()?.members ?? [] };
  happenings.value = joined(happenings.peek(), events, heard, other === null);
}
