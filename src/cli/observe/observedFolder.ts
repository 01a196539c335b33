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
import { counterOf, formatHex } from "../../../protocol/longs.ts";
import type { PeerData } from "../../core/peer/peerData.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { errorText } from "../../core/thrown.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import { readInt64, statBytes, StatOffset } from "../../core/znode/statLayout.ts";
import { replaceFile } from "../../server/config/dynamicFiles.ts";
import { userOfFolder } from "../../server/disk/folderLock.ts";
import { ownerText } from "../../server/disk/folderOwner.ts";
import { recordPath } from "../transfer/backupRecord.ts";
import { heartbeatName, notesName, readMyid } from "../transfer/observerDirectory.ts";
import type { DifferenceDetails } from "./evidence.ts";
import { impossible, type FoundEnsemble } from "./findEnsemble.ts";

/** The state that observe.json persists across restarts. Zxids and digests are formatted as `0x…`. */
export interface FolderNotes {
  /** The ID that the observer last wrote to myid. Missing in directories created by earlier releases. */
  readonly id?: string;
  /** The PID of the most recent observer process. Missing in directories created by earlier releases. */
  readonly pid?: number;
  /** Election addresses of the members, as `host:port`. */
  readonly members?: readonly string[];
  /**
   * Whether the first snapshot has been requested, and when the latest subsequent snapshot was requested, in
   * ms since 1970.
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

const another = "name another folder with --data-dir";

/** The observer's data directory. It is an ordinary dataDir with observe.json next to `version-2`. */
export class ObservedFolder {
  readonly path: string;
  #notes: FolderNotes = {};
  /** Whether the directory contained data that no observer wrote, such as a copy of a backup. */
  #isForeign = false;
  /** Set only if this run created the files and they do not contain a complete tree yet. */
  #made: { readonly topFolder: string | null } | null = null;

  constructor(path: string) {
    this.path = path;
  }

  get notes(): FolderNotes {
    return this.#notes;
  }

  /** Checks that the directory is usable, without modifying it. Rejects with a `ZabraError` if it is not. */
  async examine(): Promise<void> {
    const { path } = this;
    if (!existsSync(path)) return;
    const user = await userOfFolder(path);
    if (user !== null)
      throw impossible(`the folder ${path} is in use${ownerText(user)}`, `stop that one, or ${another}`);
    const names = readdirSync(path).filter((name) => name !== "lost+found");
    if (names.includes(notesName)) {
      this.#read();
      return this.#checkMyid(this.#notes.id ?? null);
    }
    if (names.includes("myid")) throw impossible(`the folder ${path} belongs to a server`, another);
    // Any other version-2 directory may belong to a running server, either as its dataLogDir or because it
    // has no myid.
    this.#isForeign = existsSync(recordPath(path)) || existsSync(join(path, "version-2", "currentEpoch"));
    if (!this.#isForeign && names.length > 0) throw impossible(`the folder ${path} has other files`, another);
  }

  #read(): void {
    const file = join(this.path, notesName);
    try {
      const notes = JSON.parse(readFileSync(file, "utf8")) as FolderNotes;
      const { members = [], snapshotMs = 0 } = notes;
      if (!Array.isArray(members) || typeof snapshotMs !== "number") throw new Error("it has other fields");
      this.#notes = notes;
    } catch (error) {
      throw impossible(`${file} cannot be read (${errorText(error)})`, `write {} into it, or ${another}`);
    }
  }

  /** Throws a `ZabraError` if myid shows that a member has taken over the directory. */
  #checkMyid(ownId: string | null, servers: readonly QuorumServer[] = []): void {
    const myid = readMyid(this.path);
    if (myid === null) return;
    const isListed = servers.some(({ sid }) => String(sid) === myid);
    if (!isListed && (ownId === null || ownId === myid)) return;
    const shown = JSON.stringify(myid.slice(0, 20));
    throw impossible(
      `the folder ${this.path} belongs to a server: its myid is ${shown}, ${isListed ? "a member of the ensemble" : `not the observer's ID ${ownId}`}`,
      `disable zabra observe on this machine, or ${another}. If no member uses the directory, delete its myid`,
    );
  }

  /**
   * Claims the directory for an observer with this ID. Throws a `ZabraError` if it contains another
   * ensemble's data or belongs to one of `servers`.
   */
  claim(sid: bigint, members: readonly string[], servers: readonly QuorumServer[]): void {
    const { path } = this;
    this.#checkMyid(this.#notes.id ?? String(sid), servers);
    const { members: before = [] } = this.#notes;
    if (before.length > 0 && !before.some((member) => members.includes(member)))
      throw impossible(`the folder ${path} has the data of another ensemble, ${before.join(", ")}`, another);
    const isKnown = existsSync(join(path, notesName));
    const first = mkdirSync(path, { recursive: true });
    if (!isKnown) this.#made = { topFolder: first ?? null };
    // Restrict access, because the directory contains every znode regardless of its ACL.
    chmodSync(path, 0o700);
    this.note({ id: String(sid), pid: process.pid });
    replaceFile(join(path, "myid"), Buffer.from(`${sid}\n`));
  }

  /**
   * Signals to `zabra backup` that the observer is running. Call this periodically while the observer has a
   * leader.
   */
  heartbeat(): void {
    // The file is empty, so once it exists, this write succeeds even on a full disk. Truncation updates its
    // mtime.
    writeFileSync(join(this.path, heartbeatName), "");
  }

  removeHeartbeat(): void {
    rmSync(join(this.path, heartbeatName), { force: true });
  }

  /** Durably writes the changes to observe.json. */
  note(changes: FolderNotes): void {
    this.#notes = { ...this.#notes, ...changes };
    replaceFile(join(this.path, notesName), Buffer.from(`${JSON.stringify(this.#notes)}\n`));
  }

  /** Whether the tree has changed on disk since the last stop. */
  hasChanged({ tree, lastZxid, damage }: PeerData): boolean {
    const { zxid, digest } = this.#notes;
    return damage === null && zxid === formatHex(lastZxid) && digest !== formatHex(tree.digest());
  }

  /**
   * Throws a `ZabraError` if the loaded data belongs to a different history than the ensemble's. A leader
   * would not notice, and would either append to the data or replace it.
   */
  checkHistory({ tree, lastZxid }: PeerData, { landmarks }: FoundEnsemble): void {
    if (lastZxid <= 0n || (landmarks === null && !this.#isForeign)) return;
    const older = landmarks?.znodes.filter(({ czxid }) => czxid <= lastZxid) ?? [];
    const stat = new Uint8Array(statBytes);
    const same = older.filter(({ path, czxid, ctime }) => {
      const ref = tree.find(path);
      if (ref === noNode) return false;
      tree.copyStat(ref, stat);
      return readInt64(stat, StatOffset.czxid) === czxid && readInt64(stat, StatOffset.ctime) === ctime;
    });
    // One matching znode is enough to confirm the history. Any znode that differs is left for verification to
    // report.
    const isOther = same.length === 0 && (older.length > 0 || this.#isForeign);
    // A follower reports the zxid of its last transaction, but a snapshot may be named after the new epoch,
    // with counter 0.
    const isAhead = landmarks !== null && landmarks.zxid < lastZxid && counterOf(lastZxid) > 0;
    if (isOther || isAhead)
      throw impossible(
        `the folder ${this.path} has the data of another ensemble, or of one that has been set back`,
        another,
      );
  }

  /** Marks the directory as containing a complete tree, so that it is not cleaned up. */
  keep(): void {
    this.#made = null;
  }

  /**
   * Removes the files created by a failed startup, after the server has stopped. The record of a snapshot
   * transfer is preserved, because a restart loop would otherwise request one snapshot after another.
   */
  async removeNew(): Promise<void> {
    const { path } = this;
    // Another process may have locked the directory first.
    if (this.#made === null || ((await userOfFolder(path))?.pid ?? process.pid) !== process.pid) return;
    const names = ["myid", "observe.log", "login"];
    if (!this.#isForeign) names.push("version-2");
    if (this.#notes.hadSnapshot !== true) names.push(notesName);
    for (const name of names) rmSync(join(path, name), { recursive: true, force: true });
    const { topFolder } = this.#made;
    if (topFolder === null) return;
    for (let folder = path; folder.length >= topFolder.length; folder = dirname(folder)) {
      if (readdirSync(folder).length > 0) return;
      rmdirSync(folder);
    }
  }
}
