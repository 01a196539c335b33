/**
 * The protocol between the console and the fault controller of `zabra ensemble` or `zabra dev`. Messages are
 * sent as JSON over the WebSocket at `PagePlace.breaking`. The console sends `BreakOrder`s. The controller
 * sends a `StageState` on connect and after each change.
 */
export type BreakOrder =
  | { readonly do: MemberAct; readonly id: number }
  /** Partitions or restores the link between two members, in both directions. */
  | { readonly do: "cut" | "mend"; readonly id: number; readonly other: number };

export const memberActs = ["stop", "start", "pause", "resume", "slow", "quicken"] as const;
export type MemberAct = (typeof memberActs)[number];

/** Duration of each log sync on a simulated slow disk, in ms. */
export const slowDiskMs = 400;

/** The fault controller's view of a member. IDs start at 1, even for a standalone server. */
export interface StagedMember {
  readonly id: number;
  readonly state: "running" | "paused" | "stopped";
  /** The role that the member reports to clients, or null while it is not serving. */
  readonly role: "leader" | "follower" | "standalone" | null;
  readonly isSlow: boolean;
  /** IDs of the members that this member is partitioned from. */
  readonly cutFrom: readonly number[];
}

export interface StageState {
  readonly members: readonly StagedMember[];
  /** The reason that this console's last command failed. */
  readonly error?: string;
}
