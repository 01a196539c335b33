import type { BreakOrder, StagedMember } from "../../core/stats/breakForm.ts";
import { MemberProcess, type MemberPlan } from "./memberProcess.ts";
import type { MemberTrouble } from "./stagedServer.ts";
import type { Stage } from "./stageDoor.ts";

/** The members of `zabra ensemble`. A slow disk and a cut line outlast a stop. */
export class EnsembleStage implements Stage {
  /** In the order of their ids. */
  readonly processes: readonly MemberProcess[];
  readonly #consoles: readonly string[];
  readonly #slow = new Set<number>();
  /** For each member, the ids of those to which its lines are cut. */
  readonly #cut: readonly Set<number>[];
  #url = "";

  constructor(plans: readonly MemberPlan[], consoles: readonly string[]) {
    this.processes = plans.map((plan) => new MemberProcess(plan));
    this.#cut = plans.map(() => new Set());
    this.#consoles = consoles;
  }

  /** Starts all members. `url` is that of the stage's port. */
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
      // It may still be stopping.
      if (member.mayReturn) await member.gone;
      member.start(this.#troubleOf(id));
    }
  }

  /** Puts an id into a set or takes it out, and tells the member `told`. */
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
