import { slowDiskMs, type BreakOrder, type StagedMember } from "../../core/stats/breakForm.ts";
import type { Stage } from "./stageDoor.ts";

/** The subset of the test server API (src/testing/testServer.ts) that the fault controller uses. */
export interface StagedTestServer {
  readonly console: string | null;
  readonly servers: readonly (Readonly<
    Record<"stop" | "start" | "pause" | "resume" | "rejoin", () => Promise<void>>
  > & {
    readonly id: number;
    readonly isServing: boolean;
    readonly isLeader: boolean;
    readonly state: StagedMember["state"];
    isCutFrom(other: number): boolean;
    cut(other: number): Promise<void>;
  })[];
  fault(order: { do: string; on: { server: number }; ms: number; times: number }): Promise<unknown>;
  faults(): Promise<readonly { readonly id: string; readonly fault: Readonly<Record<string, unknown>> }[]>;
  liftFault(id: string): Promise<void>;
}

/**
 * Fault controller for `zabra dev`. State is read directly from the test server, so the console also reflects
 * changes made through the control API.
 */
export class DevStage implements Stage {
  readonly #server: StagedTestServer;

  constructor(server: StagedTestServer) {
    this.#server = server;
  }

  consoles(): readonly string[] {
    return this.#server.console === null ? [] : [this.#server.console];
  }

  members(): Promise<readonly StagedMember[]> {
    const { servers } = this.#server;
    const ids = servers.map(({ id }) => id);
    const leading = servers.length === 1 ? "standalone" : "leader";
    return Promise.all(
      servers.map(async (member) => ({
        id: member.id,
        state: member.state,
        role: member.isServing ? (member.isLeader ? leading : "follower") : null,
        isSlow: (await this.#slowFaults(member.id)).length > 0,
        cutFrom: ids.filter((other) => other !== member.id && member.isCutFrom(other)),
      })),
    );
  }

  async obey(order: BreakOrder): Promise<void> {
    const { id } = order;
    const member = this.#server.servers[id - 1];
    if ("other" in order) return order.do === "cut" ? member.cut(order.other) : this.#mend([id, order.other]);
    if (order.do !== "slow" && order.do !== "quicken") return member[order.do]();
    for (const fault of await this.#slowFaults(id)) await this.#server.liftFault(fault);
    if (order.do === "slow")
      await this.#server.fault({ do: "slow-disk", on: { server: id }, ms: slowDiskMs, times: 0 });
  }

  /**
   * Restores the link between two members. `rejoin` restores all of a member's links, so any other partitions
   * are reapplied before traffic can cross them.
   */
  async #mend(ends: readonly number[]): Promise<void> {
    const { servers } = this.#server;
    const members = servers.filter(({ id }) => ends.includes(id));
    const stayCut = members.flatMap((member) =>
      servers
        .filter(({ id }) => !ends.includes(id) && member.isCutFrom(id))
        .map(({ id }) => ({ member, id })),
    );
    await Promise.all([
      ...members.map((member) => member.rejoin()),
      ...stayCut.map(({ member, id }) => member.cut(id)),
    ]);
  }

  /** Returns the IDs of a member's slow-disk faults that stay active until cleared. */
  async #slowFaults(server: number): Promise<string[]> {
    return (await this.#server.faults())
      .filter(({ fault }) => fault["do"] === "slow-disk" && fault["times"] === 0)
      .filter(({ fault }) => Reflect.get(Object(fault["on"]), "server") === server)
      .map(({ id }) => id);
  }
}
