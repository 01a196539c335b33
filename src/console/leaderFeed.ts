import { computed, effect, signal, type ReadonlySignal } from "@preact/signals";
import { MemberFeed } from "./memberFeed.ts";
import { hear, loginPart, ownFeed, provenLogin, server, type ShownServer } from "./pageFeed.ts";

/** A member, and what it tells the page. */
export interface FedMember {
  readonly id: number;
  readonly feed: MemberFeed;
}

const all = signal<readonly FedMember[]>([]);

/** All members by id, the page's own among them. Empty until its server has said who they are. */
export const feeds: ReadonlySignal<readonly FedMember[]> = all;

/**
 * The ensemble as far as anybody can tell. A follower hears no acks but its own, and knows only the leader.
 * So its page listens to the leader's console, too, if there is one.
 */
export const ensemble: ReadonlySignal<ShownServer | null> = computed(() => {
  const own = server.value;
  if (own?.role !== "follower" && own?.role !== "observer") return own;
  // The last words of a former leader say nothing of the present.
  const leader = all.value
    .map(({ feed }) => feed.server.value)
    .find((other) => other?.role === "leader" && other.epoch === own.epoch);
  return { ...own, members: leader?.members ?? own.members };
});

/** Ids and consoles as a text, which changes only with them. The page's own member has no URL here. */
const places = computed(() => {
  const { id: own, members = [] } = server.value ?? {};
  const urls = new Map(members.map(({ id, consoleUrl = "" }) => [id, consoleUrl]));
  return JSON.stringify(own === undefined ? [] : [...new Map<number, string | null>([...urls, [own, null]])]);
});

effect(() => {
  const listed: [id: number, url: string | null][] = JSON.parse(places.value);
  const login = loginPart(provenLogin.value);
  const ends: (() => void)[] = [];
  all.value = listed.map(([id, url]) => {
    if (url === null) return { id, feed: ownFeed };
    const feed = otherFeed();
    if (url === "") feed.refusal.value = "zabra.consoles does not name the consoles of all members";
    // The page's session has its logins at its own member alone, so it is a visitor at the others.
    else ends.push(feed.open(`${url.replace("http", "ws")}console/feed`, () => ({ visit: true, ...login })));
    return { id, feed };
  });
  return () => ends.forEach((end) => end());
});

/** All members tell the same transactions. The leader knows the most of them. */
function otherFeed(): MemberFeed {
  const feed = new MemberFeed((told) => {
    const now = feed.server.peek();
    const txns = told.filter(({ kind }) => kind === "txn");
    if (now?.role === "leader") hear(txns, now.members);
  });
  return feed;
}
