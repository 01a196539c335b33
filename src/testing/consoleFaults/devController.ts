import { slowDiskDelayMs, type FaultCommand, type MemberFaultState } from "../../console/messages/faults.ts";
import type { FaultController } from "./controllerServer.ts";

/** The subset of the test server API (src/testing/testServer.ts) that the fault controller uses. */
export interface ControlledTestServer {
  readonly console: string | null;
  readonly servers: readonly (Readonly<
    Record<"stop" | "start" | "pause" | "resume" | "rejoin", () => Promise<void>>
  > & {
    readonly id: number;
    readonly isServing: boolean;
    readonly isLeader: boolean;
    readonly state: MemberFaultState["state"];
    isPartitionedFrom(otherId: number): boolean;
    cut(otherId: number): Promise<void>;
  })[];
  fault(command: { do: string; on: { server: number }; ms: number; times: number }): Promise<unknown>;
  faults(): Promise<readonly { readonly id: string; readonly fault: Readonly<Record<string, unknown>> }[]>;
  liftFault(id: string): Promise<void>;
}

/**
 * Fault controller for `zabra dev`. State is read directly from the test server, so the console also reflects
 * changes made through the control API.
 */
export class DevFaultController implements FaultController {
  readonly #server: ControlledTestServer;

  constructor(server: ControlledTestServer) {
    this.#server = server;
  }

  getConsoleUrls(): readonly string[] {
    return this.#server.console === null ? [] : [this.#server.console];
  }

  getMembers(): Promise<readonly MemberFaultState[]> {
    const { servers } = this.#server;
    const memberIds = servers.map(({ id }) => id);
    const leaderRole = servers.length === 1 ? "standalone" : "leader";
    return Promise.all(
      servers.map(async (member) => ({
        id: member.id,
        state: member.state,
        role: member.isServing ? (member.isLeader ? leaderRole : "follower") : null,
        isSlow: (await this.#getSlowDiskFaultIds(member.id)).length > 0,
        cutFrom: memberIds.filter((otherId) => otherId !== member.id && member.isPartitionedFrom(otherId)),
      })),
    );
  }

  async execute(command: FaultCommand): Promise<void> {
    const { id } = command;
    const member = this.#server.servers[id - 1];
    if ("other" in command)
      return command.do === "cut" ? member.cut(command.other) : this.#healPartition([id, command.other]);
    if (command.do !== "slow" && command.do !== "quicken") return member[command.do]();
    for (const faultId of await this.#getSlowDiskFaultIds(id)) await this.#server.liftFault(faultId);
    if (command.do === "slow")
      await this.#server.fault({ do: "slow-disk", on: { server: id }, ms: slowDiskDelayMs, times: 0 });
  }

  /**
   * Restores the link between two members. `rejoin` restores all of a member's links, so any other partitions
   * are reapplied before traffic can cross them.
   */
  async #healPartition(memberIds: readonly number[]): Promise<void> {
    const { servers } = this.#server;
    const members = servers.filter(({ id }) => memberIds.includes(id));
    const remainingPartitions = members.flatMap((member) =>
      servers
        .filter(({ id }) => !memberIds.includes(id) && member.isPartitionedFrom(id))
        .map(({ id }) => ({ member, id })),
    );
    await Promise.all([
      ...members.map((member) => member.rejoin()),
      ...remainingPartitions.map(({ member, id }) => member.cut(id)),
    ]);
  }

  /** Returns the IDs of a member's slow-disk faults that stay active until cleared. */
  async #getSlowDiskFaultIds(serverId: number): Promise<string[]> {
    return (await this.#server.faults())
      .filter(({ fault }) => fault["do"] === "slow-disk" && fault["times"] === 0)
      .filter(({ fault }) => Reflect.get(Object(fault["on"]), "server") === serverId)
      .map(({ id }) => id);
  }
}
