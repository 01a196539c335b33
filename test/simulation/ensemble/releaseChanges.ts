import type { FaultTools } from "./faultTools.ts";
import { thisCode, type Release } from "./release.ts";

/** Which release each server runs, and upgrades and downgrades on the disk that it has. */
export class ReleaseChanges {
  readonly #tools: FaultTools;
  readonly #last: Release | null;
  readonly #old = new Set<bigint>();

  /** With a last release, one server begins with that, one with this code, and the others with either. */
  constructor(tools: FaultTools, last: Release | null) {
    this.#tools = tools;
    this.#last = last;
    if (last === null) return;
    const { sids, random } = tools;
    const first = random.below(sids.length);
    for (const [i, sid] of sids.entries())
      if (i === first || (i !== (first + 1) % sids.length && random.chance(0.5))) this.#old.add(sid);
  }

  of(sid: bigint): Release {
    return this.#old.has(sid) ? (this.#last ?? thisCode) : thisCode;
  }

  /** One server gets the other release. */
  changeOne(): void {
    const { sids, random } = this.#tools;
    const sid = sids[random.below(sids.length)];
    this.#change(sid, !this.#old.has(sid));
  }

  /** All get the same release, one after the other. */
  changeAll(): void {
    const tools = this.#tools;
    const toOld = tools.random.chance(0.5);
    for (const [i, sid] of tools.sids.entries()) tools.later(i * 1500, () => this.#change(sid, toOld));
  }

  #change(sid: bigint, toOld: boolean): void {
    const tools = this.#tools;
    if (this.#last === null || tools.isCatchingUp() || this.#old.has(sid) === toOld) return;
    tools.kill(sid);
    if (toOld) this.#old.add(sid);
    else this.#old.delete(sid);
    tools.trace(sid, `gets ${this.of(sid).name}`);
    tools.met(toOld ? "downgrades" : "upgrades");
    tools.later(tools.random.below(500), () => tools.restart(sid));
  }
}
