import { computed, effect, signal } from "@preact/signals";
import { MemberFeed, type ShownServer } from "./memberFeed.ts";
import { mergeMembers, reportMsMax } from "./mergeMembers.ts";
import { hear, loginPart, ownFeed, provenLogin, server } from "./pageFeed.ts";

/** A member, and what it tells the page. */
export interface FedMember {
  readonly id: number;
  readonly feed: MemberFeed;
}

/** All members by id, the page's own among them. Empty until its server has said who they are. */
export const feeds = signal<readonly FedMember[]>([]);

/** The latest report of each member that the page can currently reach. */
export const reports = computed<readonly ShownServer[]>(() =>
  feeds.value.flatMap(({ feed }) => {
    const report = feed.server.value;
    return report !== null && report.role !== "unknown" && feed.quietMs < reportMsMax ? report : [];
  }),
);

/** The page's own server, with the members as all reachable feeds report them. */
export const ensemble = computed<ShownServer | null>(() => {
  const own = server.value;
  return own === null ? null : { ...own, members: mergeMembers(own.members, reports.value) };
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
  feeds.value = listed.map(([id, url]) => {
    if (url === null) return { id, feed: ownFeed };
    const feed = otherFeed();
    if (url === "") feed.refusal.value = "zabra.consoles does not list all members";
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
