import type { Notification } from "../../../../protocol/records/election.ts";
import type { Membership } from "./membership.ts";

/** A notification that the member of an election trial receives. */
export interface ReceivedVote extends Notification {
  readonly sid: bigint;
  /** The sender's member list. */
  readonly membership: Membership;
}
