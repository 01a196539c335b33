import type {
  CountedEvent,
  FiguresEvent,
  MemberRole,
  MissedEvent,
  RoleEvent,
  TxnEvent,
  VoteEvent,
} from "./happeningForm.ts";

export type * from "./happeningForm.ts";

/**
 * What passes between the console and its server over the WebSocket `/console/feed`, as JSON texts. The page
 * sends one `PageMessage` in each. The server sends an `Answer`, or, at most four times a second, a
 * `FeedEvent[]`.
 *
 * Times are milliseconds since 1970, zxids are written `0x100000002`, and session ids as `cons` writes them.
 * A member of an ensemble is named by its server id, a lone server by 0.
 */
export type PageMessage = FeedLogin | FeedVisit | AdminLogin | Ask;

/**
 * The first message. It names the page's own ZooKeeper session on this server, with the password in hex. The
 * feed then shows paths that this session may read. The server closes the feed with code 1008 and a reason if
 * there is no such session, or once it has ended.
 */
export interface FeedLogin {
  readonly session: string;
  readonly password: string;
  /** As in `AdminLogin`, if the page has one already. */
  readonly login?: string;
}

/**
 * The first message of a page without a session, since a server without a leader gives none. The feed shows
 * what a session without a login would see.
 */
export interface FeedVisit {
  readonly visit: true;
  /** As in `AdminLogin`, if the page has one already. */
  readonly login?: string;
}

/**
 * The AdminServer's login, in the form of the header `Authorization`: `digest super:secret`. An `AccessEvent`
 * says whether it holds. The page may send it again.
 */
export interface AdminLogin {
  readonly login: string;
}

/** Questions. `ask` is a number that the page chooses and the answer repeats. */
export type Ask = AskSessions | AskSession | AskWatchers | AskConfiguration | AskFigures | AskTransactions;

/** Open sessions by id: those from number `from` on (0 is the first), `count` of them and never above 200. */
export interface AskSessions {
  readonly ask: number;
  readonly what: "sessions";
  readonly from: number;
  readonly count: number;
  /** A part of the id or of the address. Empty for all. */
  readonly filter: string;
  /** Whether only those count that are connected to this server. */
  readonly isHere?: boolean;
}

/** One session with its timeline. Also one of the last that have ended here. */
export interface AskSession {
  readonly ask: number;
  readonly what: "session";
  readonly id: string;
}

/** Who watches a path on this server. */
export interface AskWatchers {
  readonly ask: number;
  readonly what: "watchers";
  readonly path: string;
}

/** The configuration in effect. */
export interface AskConfiguration {
  readonly ask: number;
  readonly what: "configuration";
}

/** The figures of the last hour. A page may ask for them once a second. */
export interface AskFigures {
  readonly ask: number;
  readonly what: "figures";
}

/**
 * Transactions in a row, `count` of them and never above 100. They are the newest ones, unless one of
 * `until`, `after` and `at` is there. A page has at most four such questions open.
 */
export interface AskTransactions {
  readonly ask: number;
  readonly what: "transactions";
  readonly count: number;
  /** The last ones up to this zxid. */
  readonly until?: string;
  /** The first ones after this zxid. */
  readonly after?: string;
  /** The last ones up to this time. */
  readonly at?: number;
}

/** The answer to a question. `error` is a sentence for the reader. */
export type Answer =
  | SessionsAnswer
  | SessionAnswer
  | WatchersAnswer
  | ConfigurationAnswer
  | FiguresAnswer
  | TransactionsAnswer
  | { readonly answer: number; readonly error: string };

export interface FiguresAnswer {
  readonly answer: number;
  /** Oldest first. `agoMs` is the time since the end of each, which no change of a clock alters. */
  readonly figures: readonly (FiguresEvent & { readonly agoMs: number })[];
}

export interface TransactionsAnswer {
  readonly answer: number;
  /** Oldest first. */
  readonly txns: readonly TxnEvent[];
  /** False if the server has no log on disk. The transactions are then the sample that it keeps in memory. */
  readonly hasLog: boolean;
  /** False on a member that has had no leader since its start. It tells no paths then. */
  readonly knowsAcls: boolean;
}

export interface SessionsAnswer {
  readonly answer: number;
  /** Sessions that match the filter; `total` counts all. */
  readonly matching: number;
  readonly total: number;
  readonly sessions: readonly SessionRow[];
}

export interface SessionAnswer {
  readonly answer: number;
  readonly session: SessionRow;
  /** Oldest first. Only the last entries are kept. */
  readonly timeline: readonly SessionMoment[];
  /** Since when this server notes what happens to sessions. It does so while a console is open. */
  readonly notedSince: number;
  /** Paths of its ephemeral nodes, as far as the page may read them; at most 100. `ephemerals` counts all. */
  readonly ephemeralPaths: readonly string[];
}

/** A session as this server knows it. What only the member with its connection knows is missing elsewhere. */
export interface SessionRow {
  readonly id: string;
  /** `connected` to this server, `away` (on another member, or between two connections), or `ended`. */
  readonly state: "connected" | "away" | "ended";
  /** The other member through which it has spoken last. Only the leader knows it. */
  readonly via?: number;
  /** Address and port of the client, as in `cons`. */
  readonly address?: string;
  /** 0 if nobody knows it any more. */
  readonly timeoutMs: number;
  readonly connectedAt?: number;
  /** When this server last heard from it. */
  readonly heardAt?: number;
  readonly received?: number;
  readonly sent?: number;
  readonly outstanding?: number;
  readonly averageLatencyMs?: number;
  readonly maxLatencyMs?: number;
  readonly ephemerals: number;
  readonly watches?: number;
  /** Whether it is the page's own. */
  readonly isOwn: boolean;
}

/** Something that happened to a session. */
export interface SessionMoment {
  readonly at: number;
  /**
   * `silent`: nothing was heard for half of its timeout. `expired`: nothing was heard for all of it.
   * `moved`: it has gone on to another member.
   */
  readonly event:
    | "created"
    | "connected"
    | "disconnected"
    | "silent"
    | "heard"
    | "moved"
    | "watchSet"
    | "watchFired"
    | "closed"
    | "expired";
  /** Of a watch, if the page may read it. */
  readonly path?: string;
  /** The reason, in words. */
  readonly why?: string;
}

export interface WatchersAnswer {
  readonly answer: number;
  readonly path: string;
  /**
   * At most 200, and only the page's own session if a login is needed. One session may wait in several ways.
   */
  readonly watchers: readonly {
    readonly session: string;
    readonly address?: string;
    /** What it waits for. `all` is a persistent watch, `below` one that is recursive. */
    readonly waitsFor: "data" | "children" | "all" | "below";
  }[];
  /** Number of sessions that watch, on this server. Nobody tells it those of the other members. */
  readonly total: number;
}

export interface ConfigurationAnswer {
  readonly answer: number;
  /** Secrets have the value `***`. */
  readonly settings: readonly {
    readonly key: string;
    readonly value: string;
    /** Where the value comes from, such as `default` or `conf/zoo.cfg:3`. */
    readonly from: string;
  }[];
}

/** Events, in the order in which they happened. */
export type FeedEvent =
  AccessEvent | ServerEvent | VoteEvent | RoleEvent | TxnEvent | CountedEvent | FiguresEvent | MissedEvent;

/** The first event, and the answer to each `AdminLogin`. */
export interface AccessEvent {
  readonly kind: "access";
  /**
   * Whether the feed shows sessions, transactions and configuration. `needed`: not without a login. `free`:
   * the server is on the loopback alone, so that none is needed.
   */
  readonly login: "free" | "given" | "needed";
  /** Why the last login does not hold. */
  readonly error?: string;
}

/** What a server is, and what it knows of the others. It comes first, after changes, and once a second. */
export interface ServerEvent {
  readonly kind: "server";
  /** When the server said so. */
  readonly at: number;
  readonly id: number;
  readonly role: MemberRole | "standalone" | "read-only";
  readonly version: string;
  /** Null without a plain client port. */
  readonly clientPort: number | null;
  /** Missing while the data are being loaded, as `zxid` is. */
  readonly epoch?: number;
  /** The last transaction that it has applied, with or without a leader. */
  readonly zxid?: string;
  /** By id. A lone server is its only member. */
  readonly members: readonly Member[];
  /** Missing while this server has a leader, and on a lone one. */
  readonly search?: LeaderSearch;
  /** What else is not as it should be, in words for people. */
  readonly concerns: readonly string[];
  /** Since when it keeps figures, votes and the steps of transactions: its start. */
  readonly keptSince?: number;
  /** Present if `zabra observe` runs this server. */
  readonly guest?: GuestProof;
}

/** What an observer beside an ensemble has compared. */
export interface GuestProof {
  readonly by: "digests" | "reads";
  /** Transactions after which its tree had the leader's digest, and znodes that were equal to a voter's. */
  readonly compared: number;
  /** Ids of the voters, one list for each tree that they have. Empty unless they differ among themselves. */
  readonly voterGroups: readonly (readonly number[])[];
}

/** How a member without a leader is in touch with the others. */
export interface LeaderSearch {
  /** For how long it has served no writes. */
  readonly forMs: number;
  /** Number of members that vote, this one included. */
  readonly voters: number;
  /** Whether those that answer could elect a leader. */
  readonly isQuorum: boolean;
  /** How many have to answer. Missing if groups or weights decide. */
  readonly needed?: number;
  /** Those that answer and do not vote, because their data is damaged or missing. Missing if none is. */
  readonly withoutData?: readonly number[];
  /** The voters that do not answer, and for how long. */
  readonly silent: readonly { readonly id: number; readonly forMs: number }[];
}

/** A member as one of them sees it. The leader sees the whole, the others only themselves and the leader. */
export interface Member {
  readonly id: number;
  /** Where it speaks to the other members: `host:port`. Empty for a guest, which has no such port. */
  readonly address: string;
  readonly clientAddress?: string;
  readonly consoleUrl?: string;
  /**
   * `gone`: the leader has no connection to it, or it does not answer in an election. `unknown`: this server
   * cannot tell.
   */
  readonly role: MemberRole | "standalone" | "read-only" | "gone" | "unknown";
  /** Present if it has no vote, also while nobody knows its role. */
  readonly isObserver?: true;
  /** For how long nothing has come from it. Missing if it answers, or if this server does not know. */
  readonly silentMs?: number;
  /** Only in a member's own entry: its health check says that writes through it do not commit. */
  readonly isStalled?: true;
  readonly epoch?: number;
  /** The last transaction that is on its disk. */
  readonly zxid?: string;
  /** How far it is behind the leader, in transactions and in time. */
  readonly behindTxns?: number;
  readonly behindMs?: number;
}
