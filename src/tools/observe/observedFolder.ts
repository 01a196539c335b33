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
import { replaceFile } from "../../shell/config/dynamicFiles.ts";
import { userOfFolder } from "../../shell/disk/folderLock.ts";
import { ownerText } from "../../shell/disk/folderOwner.ts";
import { recordPath } from "../transfer/backupRecord.ts";
import { heartbeatName, notesName, readMyid } from "../transfer/observerDirectory.ts";
import type { DifferenceDetails } from "./evidence.ts";
import { impossible, type FoundEnsemble } from "./findEnsemble.ts";

/** What observe.json keeps from one start to the next. Zxids and digests are written `0x…`. */
export interface FolderNotes {
  /** What the observer last wrote to myid. Missing in directories of earlier releases. */
  readonly id?: string;
  /** The process that last started as the observer. Missing in directories of earlier releases. */
  readonly pid?: number;
  /** Election addresses of the members, as `host:port`. */
  readonly members?: readonly string[];
  /** Whether the first snapshot was asked for, and when the last one after it was, in ms since 1970. */
  readonly hadSnapshot?: boolean;
  readonly snapshotMs?: number;
  /** The last transaction and the digest of the tree when it stopped in good order. */
  readonly zxid?: string;
  readonly digest?: string;
  /** Where the trees were found to differ. */
  readonly different?: string;
  readonly details?: DifferenceDetails;
}

const another = "name another folder with --data-dir";

/** The data folder of a guest. It is an ordinary dataDir, with observe.json beside `version-2`. */
export class ObservedFolder {
  readonly path: string;
  #notes: FolderNotes = {};
  /** Whether it had data that no guest has written, such as a copy of a backup. */
  #isForeign = false;
  /** Null unless this start has made the files, and they have no whole tree yet. */
  #made: { readonly topFolder: string | null } | null = null;

  constructor(path: string) {
    this.path = path;
  }

  get notes(): FolderNotes {
    return this.#notes;
  }

  /** Looks whether the folder can be used, and changes nothing. Rejects with a `ZabraError`. */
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
    // A running server may use any other version-2, as its dataLogDir or without a myid.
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
   * Makes the directory that of an observer with this ID. Throws a `ZabraError` if it has the data of another
   * ensemble, or belongs to one of `servers`.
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
    // It has every znode, whatever its ACL.
    chmodSync(path, 0o700);
    this.note({ id: String(sid), pid: process.pid });
    replaceFile(join(path, "myid"), Buffer.from(`${sid}\n`));
  }

  /** Shows `zabra backup` that the observer is running. Call it regularly while the observer has a leader. */
  heartbeat(): void {
    // The file is empty, so a full disk cannot fail this once the file exists. Truncation sets its mtime.
    writeFileSync(join(this.path, heartbeatName), "");
  }

  removeHeartbeat(): void {
    rmSync(join(this.path, heartbeatName), { force: true });
  }

  /** Writes notes down, durably. */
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
   * Throws a `ZabraError` if the loaded data is of another history than the ensemble's. A leader would
   * continue it all the same, or replace it.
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
    // One znode in common shows the history. Another one that differs is for the proof to tell.
    const isOther = same.length === 0 && (older.length > 0 || this.#isForeign);
    // A follower tells the last transaction, and a snapshot may be named after the new epoch.
    const isAhead = landmarks !== null && landmarks.zxid < lastZxid && counterOf(lastZxid) > 0;
    if (isOther || isAhead)
      throw impossible(
        `the folder ${this.path} has the data of another ensemble, or of one that has been set back`,
        another,
      );
  }

  /** The folder has a whole tree: it stays. */
  keep(): void {
    this.#made = null;
  }

  /**
   * Removes what a start that has failed has made, once its server is gone. The note of a snapshot stays, or
   * a loop of restarts would ask for one after the other.
   */
  async removeNew(): Promise<void> {
    const { path } = this;
    // Another process may have been quicker to lock it.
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
