import { assert } from "../../../util/assert.ts";
import type { Leader } from "../leader/leader.ts";
import type { Learner } from "../learner/learner.ts";

type RoleState =
  /** The disk is idle, and the log has everything that the tree has. An election may run. */
  | { readonly name: "looking" }
  | { readonly name: "leading"; readonly leader: Leader }
  /** The leader has installed a restored state, and steps down. The next election needs no wait. */
  | { readonly name: "quiesced"; readonly leader: Leader }
  | { readonly name: "learning"; readonly learner: Learner }
  /** The role is over, and the peer waits for its disk, or reloads its tree. */
  | { readonly name: "ending" }
  | { readonly name: "stopped" };

/**
 * The role of a peer, with one method for each transition. Any state can become `stopped`.
 *
 *     looking -> leading [-> quiesced] | learning -> ending -> looking
 */
export class PeerRole {
  #state: RoleState = { name: "looking" };

  get name(): RoleState["name"] {
    return this.#state.name;
  }

  /** Null unless this server is the leader. */
  get leader(): Leader | null {
    return "leader" in this.#state ? this.#state.leader : null;
  }

  /** Null unless this server is following or observing. */
  get learner(): Learner | null {
    return "learner" in this.#state ? this.#state.learner : null;
  }

  /** Whether this server is a leader or a learner. */
  get isActive(): boolean {
    return this.leader !== null || this.learner !== null;
  }

  get isStopped(): boolean {
    return this.name === "stopped";
  }

  becomeLooking(): void {
    assert(this.name === "ending", "election started before the previous role ended");
    this.#state = { name: "looking" };
  }

  becomeLeader(leader: Leader): void {
    assert(this.name === "looking", "new role started before the previous role ended");
    this.#state = { name: "leading", leader };
  }

  becomeQuiesced(): void {
    assert(this.#state.name === "leading", "only a leader installs a restored state");
    this.#state = { name: "quiesced", leader: this.#state.leader };
  }

  becomeLearner(learner: Learner): void {
    assert(this.name === "looking", "new role started before the previous role ended");
    this.#state = { name: "learning", learner };
  }

  becomeEnding(): void {
    assert(this.isActive, "a role ended that had not started");
    this.#state = { name: "ending" };
  }

  becomeStopped(): void {
    this.#state = { name: "stopped" };
  }
}
