import type { Notification } from "../../../../protocol/records/election.ts";
import type { SessionSecret } from "../../../../protocol/records/extensions.ts";
import type { Clock } from "../../clock.ts";
import { formatServerList } from "../../metrics/healthChecks.ts";
import type { SessionPasswords } from "../../requests/sessions/sessionPasswords.ts";
import { formatSessionSecret } from "../../storage/sessionSecretFile.ts";
import type { LearnerHandler } from "../leader/learnerHandler.ts";
import type { ConfigStore } from "./configStore.ts";
import type { PeerData } from "./peerData.ts";
import type { PeerIo } from "./peerIo.ts";

/**
 * Keeps the secret for session passwords the same on all members. The leader switches secret passwords on
 * once every member has announced that it verifies them, and off as soon as one has not. See "Session
 * passwords" in src/core/requests/clients/README.md.
 */
export class PasswordSwitch {
  readonly #data: Pick<PeerData, "sessionPasswords" | "timeouts">;
  readonly #config: Pick<ConfigStore, "committed" | "lastSeen">;
  readonly #io: Pick<PeerIo, "disk" | "report">;
  readonly #clock: Clock;
  /** The version in each server's latest notification, or null if it needs ZooKeeper's passwords. */
  readonly #versionBySid = new Map<bigint, number | null>();
  /** The servers that run ZooKeeper or 0.3.0, or that have neither data nor secret passwords. */
  readonly #outdatedSids = new Set<bigint>();
  #switchedMs: number;

  constructor(
    data: Pick<PeerData, "sessionPasswords" | "timeouts">,
    config: Pick<ConfigStore, "committed" | "lastSeen">,
    io: Pick<PeerIo, "disk" | "report">,
    clock: Clock,
  ) {
    this.#data = data;
    this.#config = config;
    this.#io = io;
    this.#clock = clock;
    // The last switch may have been just before this process started.
    const { version = 0, graceEndVersion = 0 } = data.sessionPasswords?.secret ?? {};
    this.#switchedMs = version === graceEndVersion ? -Infinity : clock.monotonicMs;
  }

  /** What this member announces in its notifications, if it verifies and allows secret passwords. */
  get announcedVersion(): number | undefined {
    const passwords = this.#data.sessionPasswords;
    return passwords?.isAllowed === true ? (passwords.secret?.version ?? 0) : undefined;
  }

  /** @param hasSameHistory If false, the version may count the switches of another ensemble. */
  onNotification(
    sid: bigint,
    { secretVersion: version, history }: Pick<Notification, "secretVersion" | "history">,
    hasSameHistory: boolean,
  ): void {
    if (version === undefined && history === undefined) this.#outdatedSids.add(sid);
    else this.#outdatedSids.delete(sid);
    if (version === undefined) this.#versionBySid.set(sid, null);
    else this.#versionBySid.set(sid, hasSameHistory ? version : 0);
  }

  /** A server announces itself before a reconfiguration adds it, so it is known while it is connected. */
  onConnectionLost(sid: bigint): void {
    if (this.#config.lastSeen.servers.has(sid)) return;
    this.#versionBySid.delete(sid);
    this.#outdatedSids.delete(sid);
  }

  /**
   * Called when a voter has elected another server. Returns how long the voter must wait before it helps to
   * establish that leader. Members that are cut off rely on the grace until `maxGraceMs` after the switch.
   */
  getJoinDelayMs(leaderSid: bigint, maxGraceMs: number): number {
    if (!this.#outdatedSids.has(leaderSid)) return 0;
    this.adopt(null);
    const delayMs = Math.max(0, this.#switchedMs + maxGraceMs - this.#clock.monotonicMs);
    if (delayMs > 0)
      this.#io.report(
        "warn",
        `waiting ${Math.ceil(delayMs)} ms before joining server ${leaderSid}, which runs ZooKeeper or an earlier ` +
          "release, so that it expires no session that still holds a lock",
      );
    return delayMs;
  }

  /** Records that the grace has ended, so that a restart causes no further wait. */
  tick(maxGraceMs: number): void {
    const secret = this.#data.sessionPasswords?.secret ?? null;
    if (secret === null || this.#isEnabled || secret.version === (secret.graceEndVersion ?? 0)) return;
    if (this.#clock.monotonicMs < this.#switchedMs + maxGraceMs) return;
    this.#update((passwords) => (passwords.secret = { ...secret, graceEndVersion: secret.version }));
  }

  /** Each learner offers its secret. If the leader has lost its own, a new key would expire the sessions. */
  onOffer(secret: SessionSecret): void {
    if (!this.#hasKey) this.adopt(secret);
  }

  /** Called on the leader once a quorum has connected, and has had the chance to offer a key. */
  ensureKey(): void {
    this.#update((passwords) => passwords.ensureKey(this.#data.timeouts.keys()));
  }

  /**
   * Called on the leader whenever the members or their announcements change. Returns true after a change.
   * @param isDown A voter that is down would miss the switch, and later join an outdated leader at once.
   */
  decide(localSid: bigint, isDown: (sid: bigint) => boolean = () => false): boolean {
    if (!this.#hasKey) return false;
    const sids = [...this.#config.committed.servers.keys()];
    const versions = sids.map((sid) =>
      sid === localSid ? (this.announcedVersion ?? null) : this.#versionBySid.get(sid),
    );
    const opposingSids = sids.filter((_, i) => versions[i] === null);
    const wasEnabled = this.#isEnabled;
    const hasChanged = this.#update((passwords) => {
      // A previous leader may have switched off without reaching this server.
      const offVersions = versions.map((version) => (version ?? 0) & ~1);
      passwords.advanceTo(Math.max(...offVersions));
      if (opposingSids.length > 0) passwords.setEnabled(false);
      else if (!versions.includes(undefined) && ![...this.#config.committed.votingMembers].some(isDown))
        passwords.setEnabled(true);
    });
    if (this.#isEnabled && !wasEnabled) this.#io.report("info", "new sessions now get secret passwords");
    if (wasEnabled && !this.#isEnabled)
      this.#warnAboutSwitch(opposingSids.length > 0 ? formatServerList(opposingSids) : "a member");
    return hasChanged;
  }

  /** Called on a learner. `secret` is null if its leader cannot verify secret passwords. */
  adopt(secret: SessionSecret | null): void {
    if (secret === null && this.#isEnabled) this.#warnAboutSwitch("the leader");
    this.#update((passwords) => {
      if (secret === null) passwords.setEnabled(false);
      // The key is a view of the packet.
      else
        passwords.secret = {
          ...passwords.secret,
          ...secret,
          key: secret.key === null ? null : Uint8Array.from(secret.key),
        };
    });
  }

  /** Returns what a leader or observer master sends to a learner. An unlisted observer gets no key. */
  getSecret({ sid, isParticipant }: Pick<LearnerHandler, "sid" | "isParticipant">): SessionSecret | null {
    const secret = this.#data.sessionPasswords?.secret ?? null;
    if (secret === null || isParticipant || this.#config.committed.servers.has(sid)) return secret;
    return { ...secret, key: null };
  }

  /** Also called after another process has deleted the file. */
  store(): void {
    const secret = this.#data.sessionPasswords?.secret ?? null;
    if (secret !== null) this.#io.disk.writeSessionSecret(secret);
  }

  get #hasKey(): boolean {
    return (this.#data.sessionPasswords?.secret?.key ?? null) !== null;
  }

  get #isEnabled(): boolean {
    return this.#data.sessionPasswords?.isEnabled === true;
  }

  #update(change: (passwords: SessionPasswords) => void): boolean {
    const passwords = this.#data.sessionPasswords;
    if (passwords === null) return false;
    const previousText = formatSessionSecret(passwords.secret);
    const previousVersion = passwords.secret?.version ?? 0;
    change(passwords);
    if ((passwords.secret?.version ?? 0) !== previousVersion) this.#switchedMs = this.#clock.monotonicMs;
    if (formatSessionSecret(passwords.secret) === previousText) return false;
    this.store();
    return true;
  }

  #warnAboutSwitch(servers: string): void {
    this.#io.report(
      "warn",
      "new and resumed sessions now get ZooKeeper's passwords, which a client can compute from their IDs. " +
        `The cause is zabra.protectSessions=false, ZooKeeper or an earlier release on ${servers}`,
    );
  }
}
