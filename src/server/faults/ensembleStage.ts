import type { BreakOrder, StagedMember } from "../../core/stats/breakForm.ts";
import { MemberProcess, type MemberPlan } from "./memberProcess.ts";
import type { MemberTrouble } from "./stagedServer.ts";
import type { Stage } from "./stageDoor.ts";

/** Fault controller for `zabra ensemble`. Slow-disk faults and partitions persist across member restarts. */
export class EnsembleStage implements Stage {
  /** Ordered by server ID. */
  readonly processes: readonly MemberProcess[];
  readonly #consoles: readonly string[];
  readonly #slow = new Set<number>();
  /** For each member, the IDs of the members that it is partitioned from. */
  readonly #cut: readonly Set<number>[];
  #url = "";

  constructor(plans: readonly MemberPlan[], consoles: readonly string[]) {
    this.processes = plans.map((plan) => new MemberProcess(plan));
    this.#cut = plans.map(() => new Set());
    this.#consoles = consoles;
  }

  /** Starts all members. `url` is the fault controller's URL. */
  begin(url: string): void {
    this.#url = url;
    for (const member of this.processes) member.start(this.#troubleOf(member.plan.sid));
  }

  consoles(): readonly string[] {
    return this.#consoles;
  }

  async members(): Promise<readonly StagedMember[]> {
    return this.processes.map(({ plan: { sid: id }, state, role }) => ({
      id,
      state,
      role: state === "running" ? role : null,
      isSlow: this.#slow.has(id),
      cutFrom: [...this.#cut[id - 1]],
    }));
  }

  async obey(order: BreakOrder): Promise<void> {
    const { id } = order;
    const member = this.processes[id - 1];
    if ("other" in order) {
      this.#change(this.#cut[id - 1], order.other, order.do === "cut", id);
      this.#change(this.#cut[order.other - 1], id, order.do === "cut", order.other);
    } else if (order.do === "slow" || order.do === "quicken")
      this.#change(this.#slow, id, order.do === "slow", id);
    else if (order.do !== "start") await member[order.do]();
    else {
      // The previous process may still be shutting down.
      if (member.mayReturn) await member.gone;
      member.start(this.#troubleOf(id));
    }
  }

  /** Adds an ID to a set or removes it, and then sends the updated fault state to member `told`. */
  #change(ids: Set<number>, id: number, isIn: boolean, told: number): void {
    if (isIn) ids.add(id);
    else ids.delete(id);
    this.processes[told - 1].tell(this.#troubleOf(told));
  }

  #troubleOf(id: number): MemberTrouble {
    const cutPorts = [...this.#cut[id - 1]].flatMap((other) => this.processes[other - 1].plan.peerPorts);
    return { url: this.#url, isSlow: this.#slow.has(id), cutPorts };
  }
}
