import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { formatHex, getCounter } from "../../../protocol/zxidAndHex.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import { readInt64, statBytes, StatOffset } from "../../core/tree/znode/statLayout.ts";
import type { PeerData } from "../../core/zab/peer/peerData.ts";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { replaceFile } from "../../server/config/dynamicConfigFile.ts";
import { findDirectoryOwner, formatOwner } from "../../server/disk/directoryLock.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { getBackupRecordPath } from "../backup/catalog/backupJson.ts";
import { heartbeatFileName, observerStateFileName, readMyid } from "../storedData/observerStaleness.ts";
import type { DifferenceDetails } from "./compareVoters.ts";
import { createFailure, type DiscoveredEnsemble } from "./discoverEnsemble.ts";

/** The state that observe.json persists across restarts. Zxids and digests are formatted as `0x…`. */
export interface PersistedState {
  /** The ID that the observer last wrote to myid. Missing in directories created by earlier releases. */
  readonly id?: string;
  /** The PID of the most recent observer process. Missing in directories created by earlier releases. */
  readonly pid?: number;
  /** Election addresses of the members, as `host:port`. */
  readonly members?: readonly string[];
  /**
   * Whether the initial snapshot has been requested (`hadSnapshot`), and the time of the latest subsequent
   * snapshot request, in Unix milliseconds (`snapshotMs`).
   */
  readonly hadSnapshot?: boolean;
  readonly snapshotMs?: number;
  /** The last zxid and the tree's digest at the last graceful shutdown. */
  readonly zxid?: string;
  readonly digest?: string;
  /** The zxid at which the trees were found to differ. */
  readonly different?: string;
  readonly details?: DifferenceDetails;
}

const chooseAnotherDirHint = "choose another directory with --data-dir";

/** The observer's data directory. It is an ordinary dataDir with observe.json next to `version-2`. */
export class ObserverDataDir {
  readonly path: string;
  #state: PersistedState = {};
  /** Whether the directory was seeded from a backup or from a member's data. */
  #hasExternalData = false;
  /**
   * Set while a failed startup would need to clean up the files that this run created. Null if an earlier run
   * created the files or the initial sync has completed.
   */
  #createdFiles: { readonly topDir: string | null } | null = null;

  constructor(path: string) {
    this.path = path;
  }

  get state(): PersistedState {
    return this.#state;
  }

  /** Checks that the directory is usable, without modifying it. Rejects with a `ZabraError` if it is not. */
  async validate(): Promise<void> {
    const { path } = this;
    if (!existsSync(path)) return;
    const owner = await findDirectoryOwner(path);
    if (owner !== null)
      throw createFailure(
        `the directory ${path} is in use${formatOwner(owner)}`,
        `stop that process, or ${chooseAnotherDirHint}`,
      );
    const names = readdirSync(path).filter((name) => name !== "lost+found");
    if (names.includes(observerStateFileName)) {
      this.#loadState();
      return this.#checkMyid(this.#state.id ?? null);
    }
    if (names.includes("myid"))
      throw createFailure(`the directory ${path} belongs to a server`, chooseAnotherDirHint);
    // Accept only a backup or a copy of a member's data. Any other version-2 directory may be a running
    // server's dataLogDir, or the dataDir of a server without myid.
    this.#hasExternalData =
      existsSync(getBackupRecordPath(path)) || existsSync(join(path, "version-2", "currentEpoch"));
    if (!this.#hasExternalData && names.length > 0)
      throw createFailure(`the directory ${path} contains unrelated files`, chooseAnotherDirHint);
  }

  #loadState(): void {
    const file = join(this.path, observerStateFileName);
    try {
      const state = JSON.parse(readFileSync(file, "utf8")) as PersistedState;
      const { members = [], snapshotMs = 0 } = state;
      if (!Array.isArray(members) || typeof snapshotMs !== "number")
        throw new Error("a field has an invalid type");
      this.#state = state;
    } catch (error) {
      throw createFailure(
        `cannot read ${file} (${getErrorMessage(error)})`,
        `replace its contents with {}, or ${chooseAnotherDirHint}`,
      );
    }
  }

  /** Throws a `ZabraError` if myid shows that a member has taken over the directory. */
  #checkMyid(observerId: string | null, servers: readonly QuorumServer[] = []): void {
    const myid = readMyid(this.path);
    if (myid === null) return;
    const isEnsembleMember = servers.some(({ sid }) => String(sid) === myid);
    if (!isEnsembleMember && (observerId === null || observerId === myid)) return;
    const quotedMyid = JSON.stringify(myid.slice(0, 20));
    throw createFailure(
      `the directory ${this.path} belongs to a server: its myid is ${quotedMyid}, ` +
        `${isEnsembleMember ? "an ensemble member's ID" : `not the observer's ID ${observerId}`}`,
      `disable zabra observe on this machine, or ${chooseAnotherDirHint}. If no member uses the directory, ` +
        "delete its myid file",
    );
  }

  /**
   * Claims the directory for the observer with ID `sid`. Throws a `ZabraError` if the directory contains
   * another ensemble's data or belongs to one of `servers`.
   */
  claim(sid: bigint, members: readonly string[], servers: readonly QuorumServer[]): void {
    const { path } = this;
    this.#checkMyid(this.#state.id ?? String(sid), servers);
    const { members: previousMembers = [] } = this.#state;
    if (previousMembers.length > 0 && !previousMembers.some((member) => members.includes(member)))
      throw createFailure(
        `the directory ${path} contains data from another ensemble (${previousMembers.join(", ")})`,
        chooseAnotherDirHint,
      );
    const hasStateFile = existsSync(join(path, observerStateFileName));
    const firstCreatedDir = mkdirSync(path, { recursive: true });
    if (!hasStateFile) this.#createdFiles = { topDir: firstCreatedDir ?? null };
    // Restrict access, because the directory contains every znode regardless of its ACL.
    chmodSync(path, 0o700);
    this.updateState({ id: String(sid), pid: process.pid });
    replaceFile(join(path, "myid"), Buffer.from(`${sid}\n`));
  }

  /**
   * Signals to `zabra backup` that the observer is running. Call this periodically while the observer has a
   * leader.
   */
  writeHeartbeat(): void {
    // Write an empty file, so that updates succeed even on a full disk. Truncating it updates its mtime.
    writeFileSync(join(this.path, heartbeatFileName), "");
  }

  removeHeartbeat(): void {
    rmSync(join(this.path, heartbeatFileName), { force: true });
  }

  /** Durably writes the changes to observe.json. */
  updateState(changes: PersistedState): void {
    this.#state = { ...this.#state, ...changes };
    replaceFile(join(this.path, observerStateFileName), Buffer.from(`${JSON.stringify(this.#state)}\n`));
  }

  /** Whether the tree has changed on disk since the last graceful shutdown. */
  hasChangedOnDisk({ tree, lastZxid, corruption }: PeerData): boolean {
    const { zxid, digest } = this.#state;
    return corruption === null && zxid === formatHex(lastZxid) && digest !== formatHex(tree.getDigest());
  }

  /**
   * Throws a `ZabraError` if the loaded data belongs to a different history than the ensemble's. The leader
   * would not detect this, and would either append to the data or replace it.
   */
  checkHistory({ tree, lastZxid }: PeerData, { fingerprint }: DiscoveredEnsemble): void {
    if (lastZxid <= 0n || (fingerprint === null && !this.#hasExternalData)) return;
    const olderZnodes = fingerprint?.znodes.filter(({ czxid }) => czxid <= lastZxid) ?? [];
    const stat = new Uint8Array(statBytes);
    const matchingZnodes = olderZnodes.filter(({ path, czxid, ctime }) => {
      const nodeRef = tree.find(path);
      if (nodeRef === noNode) return false;
      tree.copyStat(nodeRef, stat);
      return readInt64(stat, StatOffset.czxid) === czxid && readInt64(stat, StatOffset.ctime) === ctime;
    });
    // One matching znode is enough to confirm the history. The verifier reports any znodes that differ.
    const isDifferentHistory =
      matchingZnodes.length === 0 && (olderZnodes.length > 0 || this.#hasExternalData);
    // A local zxid with counter 0 does not count as ahead: it only marks the start of an epoch, and a
    // follower may still report the lower zxid of its last transaction.
    const isAhead = fingerprint !== null && fingerprint.zxid < lastZxid && getCounter(lastZxid) > 0;
    if (isDifferentHistory || isAhead)
      throw createFailure(
        `the directory ${this.path} contains data from another ensemble, or the ensemble has been ` +
          "rolled back",
        chooseAnotherDirHint,
      );
  }

  /** Marks the directory as containing a complete tree, so that it is not cleaned up. */
  markComplete(): void {
    this.#createdFiles = null;
  }

  /**
   * Removes the files created by a failed startup. Call this after the server has stopped. If a snapshot was
   * requested, observe.json is kept, so that a restart loop cannot bypass the snapshot rate limit.
   */
  async removeCreatedFiles(): Promise<void> {
    const { path } = this;
    // Another process may have locked the directory first.
    if (this.#createdFiles === null || ((await findDirectoryOwner(path))?.pid ?? process.pid) !== process.pid)
      return;
    const names = ["myid", "observe.log", "login"];
    if (!this.#hasExternalData) names.push("version-2");
    if (this.#state.hadSnapshot !== true) names.push(observerStateFileName);
    for (const name of names) rmSync(join(path, name), { recursive: true, force: true });
    const { topDir } = this.#createdFiles;
    if (topDir === null) return;
    for (let dir = path; dir.length >= topDir.length; dir = dirname(dir)) {
      if (readdirSync(dir).length > 0) return;
      rmdirSync(dir);
    }
  }
}
