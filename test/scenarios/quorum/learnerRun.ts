import { JuteReader } from "../../../protocol/jute/reader.ts";
import { counterOf, epochOf, zxidOf } from "../../../protocol/longs.ts";
import { AckEpoch, PacketType, packetTypeName, type QuorumPacket } from "../../../protocol/records/quorum.ts";
import { LogProgress } from "../../../src/core/peer/logProgress.ts";
import { LearnerBroadcast } from "../../../src/core/zab/learner/learnerBroadcast.ts";
import type { Proposed } from "../../../src/core/zab/roleOwner.ts";
import { LearnerSync } from "../../../src/core/zab/learner/learnerSync.ts";

/** Formats a zxid in the conventional `epoch:counter` notation. */
export function zxidText(zxid: bigint): string {
  return `${epochOf(zxid)}:${counterOf(zxid)}`;
}

export function zxidFrom(text: string): bigint {
  const [epoch, counter = "0"] = text.split(":");
  return zxidOf(Number(epoch), Number(counter));
}

/**
 * Runs a scenario for one learner, from connecting to the leader until losing it. Commands supply the
 * leader's packets and the completion of disk operations.
 */
export class LearnerRun {
  #sync: LearnerSync | null = null;
  /** Set once the learner is serving. */
  #broadcast: LearnerBroadcast | null = null;
  #log = new LogProgress((run) => run());
  #lastZxid = 0n;
  #told: string[] = [];
  /** Completes the pending disk operation. */
  #diskDone: () => void = () => undefined;

  run([verb, ...words]: string[]): string[] {
    this.#told = [];
    if (verb === "learner") this.#begin(words);
    else if (verb === "disk") this.#diskDone();
    else if (verb === "logged") this.#logged(zxidFrom(words[0]));
    else if (verb === "lost") this.#lost();
    else this.#packet(verb, words);
    return this.#told;
  }

  get #learner(): LearnerSync {
    if (this.#sync === null) throw new Error("no learner yet");
    return this.#sync;
  }

  #logged(zxid: bigint): void {
    this.#broadcast?.logged(zxid);
    this.#log.logged(zxid);
  }

  #lost(): void {
    if (this.#broadcast === null) return this.#learner.lost("the connection is gone");
    this.#broadcast.end();
    this.#broadcast = null;
    this.#tell("its role is over");
    this.#log.whenAllLogged(() => this.#tell(`looks again, with ${zxidText(this.#lastZxid)} on disk`));
  }

  #serve(proposed: readonly Proposed[], committedCount: number, isParticipant: boolean): void {
    const unasked = (): never => {
      throw new Error("no part of these scenarios");
    };
    this.#broadcast = new LearnerBroadcast(isParticipant, this.#lastZxid, {
      append: ({ zxid }) => {
        this.#lastZxid = zxid;
        this.#log.appended(zxid);
        this.#tell(`disk: log of ${zxidText(zxid)}`);
      },
      apply: ({ zxid }) => this.#tell(`tree: ${zxidText(zxid)}`),
      ack: (zxid) => this.#tell(`> ACK ${zxidText(zxid)}`),
      fail: (reason) => this.#tell(`looks again: ${reason}`),
      see: unasked,
      activate: unasked,
      pinged: unasked,
      onLeaseResponse: unasked,
      revalidated: unasked,
      synced: unasked,
      report: (_, message) => this.#tell(message),
    });
    this.#broadcast.begin(proposed, committedCount);
  }

  #tell(line: string): void {
    this.#told.push(line);
  }

  /** Starts a disk operation, which stays pending until the `disk` command. */
  #disk(line: string, done: () => void): void {
    this.#tell(line);
    this.#diskDone = done;
  }

  #begin(words: string[]): void {
    const fields = new Map(words.map((word) => word.split("=", 2) as [string, string]));
    const texts = (list: readonly { readonly zxid: bigint }[]): string =>
      list.length === 0 ? "nothing" : list.map(({ zxid }) => zxidText(zxid)).join(" ");
    this.#broadcast = null;
    this.#log = new LogProgress((run) => run());
    this.#lastZxid = zxidFrom(fields.get("at") ?? "1:0");
    const isParticipant = !words.includes("observer");
    this.#sync = new LearnerSync(
      {
        sid: 1n,
        isParticipant,
        acceptedEpoch: Number(fields.get("accepted") ?? 1),
        currentEpoch: Number(fields.get("current") ?? 1),
        lastLoggedZxid: zxidFrom(fields.get("at") ?? "1:0"),
        configVersion: 0n,
        needsSnapshot: words.includes("distrusted"),
        leader: {
          currentEpoch: Number(fields.get("current") ?? 1),
          lastZxid: zxidFrom(fields.get("leader") ?? "9:0"),
        },
      },
      {
        writeEpoch: (which, epoch, done) => this.#disk(`disk: ${which}Epoch ${epoch}`, done),
        truncate: (zxid, done) => {
          this.#lastZxid = zxid;
          const told = `disk: log and snapshots cut behind ${zxidText(zxid)}, the tree read anew`;
          this.#disk(told, () => done(true));
        },
        receiveSnapshot: (zxid, done) => this.#disk(`memory: the leader's snapshot ${zxidText(zxid)}`, done),
        saveSnapshot: (zxid, committed, done) => {
          this.#lastZxid = zxid;
          this.#disk(`disk: with ${texts(committed)}, snapshot ${zxidText(zxid)}, nothing behind it`, done);
        },
        logAndApply: (committed, done) => {
          this.#lastZxid = committed.at(-1)?.zxid ?? this.#lastZxid;
          this.#disk(`disk: log of ${texts(committed)}, then the tree`, done);
        },
      },
      {
        heardFromLeader: () => undefined,
        send: (packet) => this.#sent(packet),
        see: (config) => this.#tell(`disk: proposed configuration ${config.version.toString(16)}`),
        activate: (config) => {
          this.#tell(`disk: configuration ${config.version.toString(16)}`);
          return false;
        },
        inSync: (proposed, count) => {
          this.#tell(
            `serves; to be logged and acknowledged: ${texts(proposed)}, of which committed: ${count}`,
          );
          this.#serve(proposed, count, isParticipant);
        },
        fail: (reason, isDirty) =>
          this.#tell(`looks again${isDirty ? ", the tree read anew from disk" : ""}: ${reason}`),
      },
    );
    this.#sync.begin();
  }

  #sent({ type, zxid, data }: QuorumPacket): void {
    const more =
      type === PacketType.ACKEPOCH
        ? `, current ${AckEpoch.read(new JuteReader(data ?? none)).currentEpoch}`
        : "";
    this.#tell(`> ${packetTypeName(type)} ${zxidText(zxid)}${more}`);
  }

  #packet(name: string, [at = "0", text]: string[]): void {
    const type = Object.entries(PacketType).find(([each]) => each === name)?.[1];
    if (type === undefined) throw new Error(`no packet ${name}`);
    const zxid = name === "UPTODATE" ? -1n : zxidFrom(at);
    const data = text === undefined ? null : new TextEncoder().encode(text);
    (this.#broadcast ?? this.#learner).packet({ type, zxid, data, authinfo: null });
  }
}

const none = new Uint8Array(0);
