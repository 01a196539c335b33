import type { Socket } from "node:net";
import { formatHex } from "../../../protocol/longs.ts";
import { PeerState, type Notification } from "../../../protocol/records/election.ts";
import type { ConnectOptions } from "../../client/node/nodeClient.ts";
import { assert } from "../../core/assert.ts";
import type { AuthSettings } from "../../core/auth/authSettings.ts";
import type { MasterLink } from "../../core/peer/peerPorts.ts";
import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { GuestProof } from "../../core/stats/feedForm.ts";
import type { Proposed } from "../../core/zab/roleOwner.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { wallMs } from "../../node/realTime.ts";
import type { Guest, GuestServer } from "../../server/peers/guest.ts";
import type { PacketStream } from "../../server/peers/packetSocket.ts";
import { hostAndPort } from "../../server/runtime/serverAddress.ts";
import type { AccessPolicy } from "./accessPolicy.ts";
import { Comparison } from "./comparison.ts";
import { noEvidence, type DifferenceDetails, type Evidence } from "./evidence.ts";
import { askEach, impossible, type FoundEnsemble } from "./findEnsemble.ts";
import { GentleLink } from "./gentleLink.ts";
import type { MemberList } from "./memberList.ts";
import type { ObservedFolder } from "./observedFolder.ts";
import type { ObserveOptions } from "./observeOptions.ts";
import { ObserverAccessControl, ObserverRequiredLogin } from "./observerAuth.ts";
import { formatMetrics, omitZnodeNames } from "./observerMetrics.ts";
import { copyZnode } from "./znodeComparison.ts";
import type { ReportLine } from "./reportLines.ts";

/** The reason why the observer stops. */
export type Ending =
  | { readonly kind: "stopped"; readonly isTimeUp?: true }
  | { readonly kind: "different"; readonly zxid: bigint; readonly details?: DifferenceDetails | undefined }
  | { readonly kind: "failed"; readonly error: unknown };

export interface ObservationParts {
  readonly options: ObserveOptions;
  readonly client: ConnectOptions;
  readonly found: FoundEnsemble;
  readonly members: MemberList;
  readonly folder: ObservedFolder;
  readonly policy: AccessPolicy;
  tell(line: ReportLine): void;
  /** Stops the observer. Only the first call has an effect. */
  end(ending: Ending): void;
}

/** Returns the voters' election addresses, which identify the ensemble. */
export function memberPlaces({ voters }: MemberList): string[] {
  return voters.map(({ addresses: [{ host, electionPort }] }) => hostAndPort(host, electionPort));
}

/**
 * Connects the observer's server to the ensemble. Manages the member list, the leader connection and
 * verification.
 */
export class Observation implements Guest {
  /** Voters that have responded on their election ports. */
  readonly heardOf = new Set<bigint>();
  /** A leader that the voters report but that is not in the member list. Null if there is none. */
  unknownLeader: bigint | null = null;
  /** The last zxid of a tree that was found to have changed on disk. Null if the tree is unchanged. */
  changedAt: bigint | null = null;
  readonly loginError =
    "zabra observe serves this only to its super user: add the header 'Authorization: digest super:<password>', " +
    "with the password from the file 'login' in its data directory, or that of your own superDigest";
  readonly #parts: ObservationParts;
  #opened: { readonly server: GuestServer; readonly comparison: Comparison } | null = null;
  #link: GentleLink | null = null;
  /** When the next snapshot is allowed, in ms since 1970. */
  #waitingUntilMs = 0;

  constructor(parts: ObservationParts) {
    this.#parts = parts;
  }

  /** Available only after the server has started, like `comparison` and `leaderLink`. */
  get server(): GuestServer {
    assert(this.#opened !== null, "a guest was used before its data was loaded");
    return this.#opened.server;
  }

  get comparison(): Comparison {
    assert(this.#opened !== null, "a guest was used before its data was loaded");
    return this.#opened.comparison;
  }

  get leaderLink(): GentleLink {
    assert(this.#link !== null, "a guest was used before it had a link");
    return this.#link;
  }

  get proof(): GuestProof {
    return this.#opened?.comparison.proof ?? { by: "digests", compared: 0, voterGroups: [] };
  }

  get evidence(): Evidence {
    const evidence = this.#opened?.comparison.evidence ?? noEvidence;
    const isWaiting = evidence.state === "disconnected" && wallMs() < this.#waitingUntilMs;
    return isWaiting ? { ...evidence, state: "waiting" } : evidence;
  }

  get waitingReason(): string | null {
    if (this.evidence.state !== "waiting") return null;
    const until = new Date(this.#waitingUntilMs).toISOString();
    return `this observer takes at most one snapshot an hour, and waits until ${until} for the next one`;
  }

  get proofConcern(): string | null {
    const { state } = this.evidence;
    if (state === "different") return "this observer's tree differs from the ensemble's";
    return state === "unproven" ? "this observer has not verified its tree" : null;
  }

  isPublicCommand(name: string): boolean {
    return this.#parts.policy.isPublicCommand(name);
  }

  createAuth(settings: AuthSettings): ReturnType<Guest["createAuth"]> {
    const access = new ObserverAccessControl(settings, this.#parts.policy);
    return { access, enforcement: new ObserverRequiredLogin(settings, access) };
  }

  *exportMetrics(texts: Iterable<string>): Generator<string> {
    for (const text of texts) yield this.#parts.policy.showsNames ? text : omitZnodeNames(text);
    yield formatMetrics(this.evidence);
  }

  opened(server: GuestServer): void {
    const { found, client, folder, members, policy, tell, end } = this.#parts;
    policy.followRootAcl(() => copyZnode(server.data.tree, "/", -1)?.acl ?? []);
    if (folder.hasChanged(server.data)) this.changedAt = server.data.lastZxid;
    else folder.checkHistory(server.data, found);
    folder.note({ members: memberPlaces(members) });
    const comparison = new Comparison(server, found, client, {
      tell,
      differs: (zxid, details) => end({ kind: "different", zxid, details }),
      failed: (error) => end({ kind: "failed", error }),
    });
    this.#opened = { server, comparison };
  }

  link(link: MasterLink): MasterLink {
    const { folder, options, tell, end } = this.#parts;
    this.#link = new GentleLink(link, folder, options.snapshotBytesMax, {
      mayReplace: () => {
        const { differentAt, digests, isCharsetSuspected } = this.comparison;
        const zxid = this.changedAt ?? differentAt ?? (isCharsetSuspected ? null : digests.suspectZxid);
        // Loading a snapshot would hide the difference.
        if (zxid !== null) end({ kind: "different", zxid });
        else this.comparison.replacing();
        return zxid === null;
      },
      waits: (untilMs) => {
        this.#waitingUntilMs = untilMs;
        tell({ event: "waiting", until: new Date(untilMs).toISOString() });
      },
      failed: (error) => end({ kind: "failed", error }),
    });
    return this.#link;
  }

  stream(socket: Socket): PacketStream {
    return this.leaderLink.stream(socket);
  }

  applied(proposed: Proposed, isExact: boolean): void {
    this.comparison.applied(proposed, isExact);
  }

  heard(sid: bigint, { state, leader, config: text }: Notification): void {
    const { members } = this.#parts;
    const { member } = this.server;
    this.heardOf.add(sid);
    if (state !== PeerState.LEADING && state !== PeerState.FOLLOWING) return;
    const isKnown = members.config.votingMembers.has(leader);
    this.unknownLeader = isKnown ? null : leader;
    // A follower's configuration may be stale, so use it only to find the leader.
    if (text === "" || member.peer.state !== PeerState.LOOKING || (isKnown && leader !== sid)) return;
    try {
      const config = QuorumConfig.fromText(text);
      if (config.votingMembers.has(leader)) member.input(() => member.peer.see(config));
    } catch (error) {
      if (!(error instanceof ZabraError)) throw error;
    }
  }

  /**
   * Queries each server for its own ID and ports again, for versions that send no member list. A server may
   * have been down at startup.
   */
  async askForMembers(): Promise<void> {
    const { options, client, members } = this.#parts;
    const told = await askEach(options.addresses, client);
    const { member } = this.server;
    member.input(() => member.peer.see(new QuorumConfig([...told, ...members.voters], 0n)));
  }

  membersBy(config: QuorumConfig): QuorumConfig {
    const { members, folder, tell, end } = this.#parts;
    const { sid } = members;
    const above = [...config.votingMembers].find((voter) => voter >= sid);
    if (above !== undefined) {
      const error =
        above === sid
          ? impossible(
              `the ensemble counts server ${sid}, this observer, as a voter, and it never votes`,
              `start zabra with a zoo.cfg on ${folder.path}, or remove the member`,
            )
          : impossible(`the new voter ${above} has an id above this observer's, ${sid}`, "start it again");
      end({ kind: "failed", error });
    }
    const before = memberPlaces(members).sort().join();
    const taken = members.take(config, members.voters[0].addresses[0].host);
    if (memberPlaces(members).sort().join() === before) return taken;
    tell({ event: "members", voters: [...taken.votingMembers].map(Number).sort((a, b) => a - b) });
    folder.note({ members: memberPlaces(members) });
    return taken;
  }

  /**
   * Records the zxid and digest after a graceful shutdown, so that the tree can be verified at the next
   * startup.
   */
  noteStop(): void {
    const { tree, lastZxid } = this.server.data;
    this.#parts.folder.note({ zxid: formatHex(lastZxid), digest: formatHex(tree.digest()) });
  }
}
