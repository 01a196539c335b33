import { PeerState } from "../../../protocol/records/election.ts";

/** The subset of a server's state machines (`Machines`) needed to determine its role. */
export interface Roles {
  readonly core: { readonly role: { readonly kind: string } } | null;
  readonly peer: { readonly state: PeerState } | null;
}

/** The role shown to operators in logs, metrics and health checks. The names match those used by `srvr`. */
export type RoleName = "standalone" | "looking" | "leader" | "follower" | "observer" | "read-only";

const names: Readonly<Record<PeerState, RoleName>> = {
  [PeerState.LOOKING]: "looking",
  [PeerState.FOLLOWING]: "follower",
  [PeerState.LEADING]: "leader",
  [PeerState.OBSERVING]: "observer",
};

export function roleName({ core, peer }: Roles): RoleName {
  if (core?.role.kind === "readOnly") return "read-only";
  return peer === null ? "standalone" : names[peer.state];
}
