/**
 * What `zabra console` finds out about an ensemble, as the file `servers.json` beside the page has it. Times
 * are milliseconds since 1970.
 */
export interface Survey {
  readonly at: number;
  /** Those of the command line, then the other members of /zookeeper/config. */
  readonly servers: readonly SurveyedServer[];
  /** The lines `server.N=…` of /zookeeper/config as a session has read them last. Empty if none could. */
  readonly members: readonly string[];
  /** Number of members that vote, and how many of them a leader needs. Missing if that is not known. */
  readonly voters?: number;
  readonly needed?: number;
  /** When it was first seen that no server takes writes. Missing while one does. */
  readonly leaderlessAt?: number;
  /** Why the last attempt of a page has got no session. Missing if it has got one. */
  readonly refusal?: string;
}

export interface SurveyedServer {
  /** `host:port` for clients. */
  readonly address: string;
  /** Its server id. Missing if nothing tells which member it is. */
  readonly id?: string;
  /** `looking`: it answers, and serves no clients. `unknown`: it answers, and does not tell its role. */
  readonly role:
    "leader" | "follower" | "observer" | "standalone" | "read-only" | "looking" | "unknown" | "gone";
  /** Present if /zookeeper/config gives it no vote. */
  readonly isObserver?: true;
  /** Why it is `gone`, and when that was first seen. */
  readonly silence?: { readonly why: string; readonly at: number };
  /** The lines of its answer to `srvr` by their names, such as `Zxid` and `Node count`. */
  readonly facts: Readonly<Record<string, string | undefined>>;
}

/**
 * The four-letter words that the page may ask for, by `word.json?server=host:port&word=mntr`. None changes
 * anything.
 */
export const surveyWords = ["mntr", "conf", "cons", "wchs", "dirs", "envi"] as const;

/** What a server has answered to such a word, or why it has not. */
export interface WordAnswer {
  readonly text: string;
}
