import type { Socket } from "node:net";
import { PeerState, type Notification } from "../../../protocol/records/election.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { ConnectOptions } from "../../client/node/nodeClient.ts";
import type { ObserverVerification } from "../../console/messages/feed.ts";
import type { AuthSettings } from "../../core/auth/settings.ts";
import type { MasterConnection } from "../../core/zab/peer/peerIo.ts";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import type { ProposedTxn } from "../../core/zab/roleInterfaces.ts";
import { delay, monotonicMs, wallMs } from "../../node/realTime.ts";
import type { ElectionFailure } from "../../server/peers/electionDialer.ts";
import type { ObserverServer, UnlistedObserver } from "../../server/peers/memberDeps.ts";
import type { PacketStream } from "../../server/peers/packetSocket.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { assert } from "../../util/assert.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { ObserverAccessControl, ObserverAuthEnforcer, type AccessPolicy } from "./accessControl.ts";
import type { DifferenceDetails } from "./compareVoters.ts";
import { copyZnode } from "./compareZnodes.ts";
import type { ObserverDataDir } from "./dataDirectory.ts";
import { createFailure, queryMembers, type DiscoveredEnsemble, type MemberList } from "./discoverEnsemble.ts";
import { EnsembleVerifier } from "./ensembleVerifier.ts";
import { formatMetrics, omitZnodeNames } from "./metrics.ts";
import type { ObserveOptions } from "./options.ts";
import { disconnectedStatus, type ReportLine, type VerificationStatus } from "./outputFormat.ts";
import { RateLimitedLeaderLink } from "./snapshotLimitsAndSpooling.ts";

/** The reason why the observer stops. */
export type StopReason =
  | { readonly kind: "stopped"; readonly isDurationElapsed?: true }
  | { readonly kind: "different"; readonly zxid: bigint; readonly details?: DifferenceDetails | undefined }
  | { readonly kind: "failed"; readonly error: unknown };

export interface ObserverDeps {
  readonly options: ObserveOptions;
  readonly clientOptions: ConnectOptions;
  readonly ensemble: DiscoveredEnsemble;
  readonly members: MemberList;
  readonly dataDir: ObserverDataDir;
  readonly policy: AccessPolicy;
  report(line: ReportLine): void;
  /** Stops the observer. Only the first call has an effect. */
  stop(reason: StopReason): void;
}

/** Clients that read the metrics less often are not waited for. */
const maxScrapeIntervalMs = 65_000;
const scrapePollIntervalMs = 200;

/** Returns the voters' election addresses, which identify the ensemble. */
export function getElectionAddresses({ voters }: MemberList): string[] {
  return voters.map(({ addresses: [{ host, electionPort }] }) => formatHostPort(host, electionPort));
}

/**
 * Connects the observer's server to the ensemble. Manages the member list, the leader connection and
 * verification.
 */
export class Observer implements UnlistedObserver {
  /** Voters that have responded on their election ports. */
  readonly responsiveVoters = new Set<bigint>();
  /** The last failed or lost election connection to each voter. */
  readonly electionFailures = new Map<bigint, ElectionFailure>();
  /** A leader that the voters report but that is not in the member list. Null if there is none. */
  unknownLeader: bigint | null = null;
  /**
   * The last zxid of the loaded tree if its files were modified while the observer was stopped, or null
   * otherwise.
   */
  modifiedOnDiskZxid: bigint | null = null;
  readonly authErrorMessage =
    "this zabra observe endpoint requires superuser authentication: add the header 'Authorization: " +
    "digest super:<password>'. The password is in the 'login' file in the data directory; if you " +
    "configured superDigest, use its password instead";
  readonly #deps: ObserverDeps;
  #runtime: { readonly server: ObserverServer; readonly verifier: EnsembleVerifier } | null = null;
  #link: RateLimitedLeaderLink | null = null;
  /** The earliest time at which another snapshot may be fetched, in Unix milliseconds. */
  #nextSnapshotAllowedMs = 0;
  /** The last two times at which the metrics were read. */
  #scrapeTimesMs = [-Infinity, -Infinity];
  #hasExportedDifference = false;

  constructor(deps: ObserverDeps) {
    this.#deps = deps;
  }

  /** The observer's server. Like `verifier` and `leaderLink`, it is available only after startup. */
  get server(): ObserverServer {
    assert(this.#runtime !== null, "the observer was used before its data was loaded");
    return this.#runtime.server;
  }

  get verifier(): EnsembleVerifier {
    assert(this.#runtime !== null, "the observer was used before its data was loaded");
    return this.#runtime.verifier;
  }

  get leaderLink(): RateLimitedLeaderLink {
    assert(this.#link !== null, "the observer was used before its leader link was created");
    return this.#link;
  }

  get verification(): ObserverVerification {
    return this.#runtime?.verifier.verification ?? { by: "digests", compared: 0, voterGroups: [] };
  }

  get status(): VerificationStatus {
    const status = this.#runtime?.verifier.status ?? disconnectedStatus;
    const isWaiting = status.state === "disconnected" && wallMs() < this.#nextSnapshotAllowedMs;
    return isWaiting ? { ...status, state: "waiting" } : status;
  }

  get waitingReason(): string | null {
    if (this.status.state !== "waiting") return null;
    const until = new Date(this.#nextSnapshotAllowedMs).toISOString();
    return (
      `this observer fetches at most one snapshot per hour; waiting until ${until} to fetch the next ` +
      "snapshot"
    );
  }

  get verificationProblem(): string | null {
    const { state } = this.status;
    if (state === "different") return "this observer's tree differs from the ensemble's";
    return state === "unproven" ? "this observer has not verified its tree" : null;
  }

  isPublicCommand(name: string): boolean {
    return this.#deps.policy.isPublicCommand(name);
  }

  createAuth(settings: AuthSettings): ReturnType<UnlistedObserver["createAuth"]> {
    const access = new ObserverAccessControl(settings, this.#deps.policy);
    return { access, authEnforcement: new ObserverAuthEnforcer(settings, access) };
  }

  *exportMetrics(chunks: Iterable<string>): Generator<string> {
    for (const chunk of chunks) yield this.#deps.policy.canExposeZnodeNames ? chunk : omitZnodeNames(chunk);
    const { status } = this;
    yield formatMetrics(status);
    this.#scrapeTimesMs = [this.#scrapeTimesMs[1], monotonicMs()];
    this.#hasExportedDifference ||= status.state === "different";
  }

  /** If Prometheus scrapes this observer, waits until it has seen the state `different`. */
  async #waitForScrape(): Promise<void> {
    const [previousMs, lastMs] = this.#scrapeTimesMs;
    const intervalMs = lastMs - previousMs;
    const deadlineMs = intervalMs <= maxScrapeIntervalMs ? lastMs + 2 * intervalMs : 0;
    if (monotonicMs() >= deadlineMs) return;
    // The last delay lets the response reach Prometheus.
    for (let isDone = false; !isDone; await delay(scrapePollIntervalMs))
      isDone = this.#hasExportedDifference || monotonicMs() >= deadlineMs;
  }

  onOpen(server: ObserverServer): void {
    const { ensemble, clientOptions, dataDir, members, policy, report, stop } = this.#deps;
    policy.trackRootAcl(() => copyZnode(server.data.tree, "/", -1)?.acl ?? []);
    if (dataDir.hasChangedOnDisk(server.data)) this.modifiedOnDiskZxid = server.data.lastZxid;
    else dataDir.checkHistory(server.data, ensemble);
    dataDir.updateState({ members: getElectionAddresses(members) });
    const verifier = new EnsembleVerifier(server, ensemble, clientOptions, {
      onReport: report,
      onDifference: (zxid, details) =>
        void this.#waitForScrape().then(() => stop({ kind: "different", zxid, details })),
      onError: (error) => stop({ kind: "failed", error }),
    });
    this.#runtime = { server, verifier };
  }

  wrapLink(link: MasterConnection): MasterConnection {
    const { dataDir, options, report, stop } = this.#deps;
    this.#link = new RateLimitedLeaderLink(link, dataDir, options.maxSnapshotBytes, {
      onSnapshotOffered: () => {
        const { divergedZxid, digestVerifier, isCharsetSuspected } = this.verifier;
        const zxid =
          this.modifiedOnDiskZxid ?? divergedZxid ?? (isCharsetSuspected ? null : digestVerifier.suspectZxid);
        // Stop if a difference is pending, because loading the snapshot would hide it.
        if (zxid !== null) stop({ kind: "different", zxid });
        else this.verifier.onBeforeSnapshot();
        return zxid === null;
      },
      onRateLimited: (untilMs) => {
        this.#nextSnapshotAllowedMs = untilMs;
        report({ event: "waiting", until: new Date(untilMs).toISOString() });
      },
      onError: (error) => stop({ kind: "failed", error }),
    });
    return this.#link;
  }

  wrapSocket(socket: Socket): PacketStream {
    return this.leaderLink.wrapSocket(socket);
  }

  onApplied(proposedTxn: ProposedTxn, isExact: boolean): void {
    this.verifier.onApplied(proposedTxn, isExact);
  }

  onElectionFailure(failure: ElectionFailure): void {
    this.electionFailures.set(failure.sid, failure);
  }

  onNotification(sid: bigint, { state, leader, config: configText }: Notification): void {
    const { members } = this.#deps;
    const { member } = this.server;
    this.responsiveVoters.add(sid);
    if (state !== PeerState.LEADING && state !== PeerState.FOLLOWING) return;
    const isLeaderKnown = members.config.votingMembers.has(leader);
    this.unknownLeader = isLeaderKnown ? null : leader;
    // A follower's configuration may be stale, so adopt it only if the leader's address is unknown.
    if (configText === "" || member.peer.state !== PeerState.LOOKING || (isLeaderKnown && leader !== sid))
      return;
    try {
      const config = QuorumConfig.fromText(configText);
      if (config.votingMembers.has(leader)) member.handleInput(() => member.peer.setLastSeenConfig(config));
    } catch (error) {
      if (!(error instanceof ZabraError)) throw error;
    }
  }

  /**
   * Refreshes the member list by querying each server for its ID and ports, in case a server was down at
   * startup. Needed for ZooKeeper versions that send no member list.
   */
  async refreshMembers(): Promise<void> {
    const { options, clientOptions, members } = this.#deps;
    const reportedMembers = await queryMembers(options.addresses, clientOptions);
    const { member } = this.server;
    member.handleInput(() =>
      member.peer.setLastSeenConfig(new QuorumConfig([...reportedMembers, ...members.voters], 0n)),
    );
  }

  deriveLocalConfig(config: QuorumConfig): QuorumConfig {
    const { members, dataDir, report, stop } = this.#deps;
    const { sid } = members;
    const conflictingSid = [...config.votingMembers].find((voter) => voter >= sid);
    if (conflictingSid !== undefined) {
      const error =
        conflictingSid === sid
          ? createFailure(
              `the ensemble lists this observer (server ${sid}) as a voter, but the observer never votes`,
              `to run it as a voter, start zabra with a zoo.cfg that uses ${dataDir.path}; otherwise, ` +
                "remove the member from the ensemble",
            )
          : createFailure(
              `new voter ${conflictingSid} has a higher ID than this observer (${sid})`,
              "restart the observer",
            );
      stop({ kind: "failed", error });
    }
    const previousAddresses = getElectionAddresses(members).sort().join();
    const localConfig = members.update(config, members.voters[0].addresses[0].host);
    if (getElectionAddresses(members).sort().join() === previousAddresses) return localConfig;
    report({ event: "members", voters: [...localConfig.votingMembers].map(Number).sort((a, b) => a - b) });
    dataDir.updateState({ members: getElectionAddresses(members) });
    return localConfig;
  }

  /**
   * Records the zxid and digest after a graceful shutdown, so that the tree can be verified at the next
   * startup.
   */
  recordShutdown(): void {
    const { tree, lastZxid } = this.server.data;
    this.#deps.dataDir.updateState({ zxid: formatHex(lastZxid), digest: formatHex(tree.getDigest()) });
  }
}
