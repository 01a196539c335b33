/**
 * What passes between the console and the stage of `zabra ensemble` or `zabra dev`, as JSON texts over the
 * WebSocket that `PagePlace.breaking` names. The page sends `BreakOrder`s. The stage sends a `StageState` at
 * first and after each change.
 */
export type BreakOrder =
  | { readonly do: MemberAct; readonly id: number }
  /** The line between two members, in both directions. */
  | { readonly do: "cut" | "mend"; readonly id: number; readonly other: number };

export const memberActs = ["stop", "start", "pause", "resume", "slow", "quicken"] as const;
export type MemberAct = (typeof memberActs)[number];

/** How long a slow disk takes for each sync of the log, in ms. */
export const slowDiskMs = 400;

/** A member as the stage knows it. Ids begin with 1, also that of a lone server. */
export interface StagedMember {
  readonly id: number;
  readonly state: "running" | "paused" | "stopped";
  /** What it tells its clients. Null while it serves none. */
  readonly role: "leader" | "follower" | "standalone" | null;
  readonly isSlow: boolean;
  /** The members to which its lines are cut. */
  readonly cutFrom: readonly number[];
}

export interface StageState {
  readonly members: readonly StagedMember[];
  /** Why the last order of this page has failed. */
  readonly error?: string;
}
