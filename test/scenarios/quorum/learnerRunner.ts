import { JuteReader } from "../../../protocol/jute/reader.ts";
import { AckEpoch, PacketType, packetTypeName, type QuorumPacket } from "../../../protocol/records/quorum.ts";
import { getCounter, getEpoch, makeZxid } from "../../../protocol/zxidAndHex.ts";
import { LearnerBroadcast } from "../../../src/core/zab/learner/learner.ts";
import { LearnerSync } from "../../../src/core/zab/learner/syncWithLeader.ts";
import { LogProgress } from "../../../src/core/zab/peer/peerTxnHistory.ts";
import type { ProposedTxn } from "../../../src/core/zab/roleInterfaces.ts";

/** Formats a zxid in the conventional `epoch:counter` notation. */
export function formatZxid(zxid: bigint): string {
  return `${getEpoch(zxid)}:${getCounter(zxid)}`;
}

export function parseZxid(text: string): bigint {
  const [epoch, counter = "0"] = text.split(":");
  return makeZxid(Number(epoch), Number(counter));
}

/**
 * Runs a scenario for one learner, from connecting to the leader until disconnecting. Scenario commands
 * deliver the leader's packets and complete disk operations.
 */
export class LearnerRunner {
  #learnerSync: LearnerSync | null = null;
  /** Set once the learner is serving. */
  #broadcast: LearnerBroadcast | null = null;
  #logProgress = new LogProgress((run) => run());
  #lastZxid = 0n;
  #output: string[] = [];
  /** Completes the pending disk operation. */
  #completeDiskOperation: () => void = () => undefined;

  run([verb, ...args]: string[]): string[] {
    this.#output = [];
    if (verb === "learner") this.#startLearner(args);
    else if (verb === "disk-done") this.#completeDiskOperation();
    else if (verb === "logged") this.#onLogged(parseZxid(args[0]));
    else if (verb === "disconnect") this.#disconnect();
    else this.#deliverPacket(verb, args);
    return this.#output;
  }

  get #learner(): LearnerSync {
    if (this.#learnerSync === null) throw new Error("no learner has been started");
    return this.#learnerSync;
  }

  #onLogged(zxid: bigint): void {
    this.#broadcast?.onLogged(zxid);
    this.#logProgress.onLogged(zxid);
  }

  #disconnect(): void {
    if (this.#broadcast === null) return this.#learner.onConnectionLost("connection closed");
    this.#broadcast.stop();
    this.#broadcast = null;
    this.#print("stopped serving");
    this.#logProgress.whenAllLogged(() => this.#print(`LOOKING, with ${formatZxid(this.#lastZxid)} on disk`));
  }

  #startBroadcast(proposals: readonly ProposedTxn[], committedCount: number, isParticipant: boolean): void {
    const throwUnexpectedCall = (): never => {
      throw new Error("unexpected call in a learner scenario");
    };
    this.#broadcast = new LearnerBroadcast(isParticipant, this.#lastZxid, {
      append: ({ zxid }) => {
        this.#lastZxid = zxid;
        this.#logProgress.onAppended(zxid);
        this.#print(`disk: append ${formatZxid(zxid)}`);
      },
      apply: ({ zxid }) => this.#print(`tree: apply ${formatZxid(zxid)}`),
      ack: (zxid) => this.#print(`> ACK ${formatZxid(zxid)}`),
      fail: (reason) => this.#print(`LOOKING: ${reason}`),
      setLastSeenConfig: throwUnexpectedCall,
      activateConfig: throwUnexpectedCall,
      onPing: throwUnexpectedCall,
      onLeaseResponse: throwUnexpectedCall,
      onRevalidateResponse: throwUnexpectedCall,
      onSyncResponse: throwUnexpectedCall,
      report: (_, message) => this.#print(message),
    });
    this.#broadcast.start(proposals, committedCount);
  }

  #print(line: string): void {
    this.#output.push(line);
  }

  /** Starts a disk operation, which stays pending until the `disk-done` command. */
  #startDiskOperation(line: string, done: () => void): void {
    this.#print(line);
    this.#completeDiskOperation = done;
  }

  #startLearner(args: string[]): void {
    const fields = new Map(args.map((arg) => arg.split("=", 2) as [string, string]));
    const formatZxids = (txns: readonly { readonly zxid: bigint }[]): string =>
      txns.length === 0 ? "none" : txns.map(({ zxid }) => formatZxid(zxid)).join(" ");
    this.#broadcast = null;
    this.#logProgress = new LogProgress((run) => run());
    this.#lastZxid = parseZxid(fields.get("at") ?? "1:0");
    const isParticipant = !args.includes("observer");
    this.#learnerSync = new LearnerSync(
      {
        sid: 1n,
        isParticipant,
        acceptedEpoch: Number(fields.get("accepted") ?? 1),
        currentEpoch: Number(fields.get("current") ?? 1),
        lastLoggedZxid: parseZxid(fields.get("at") ?? "1:0"),
        configVersion: 0n,
        needsSnapshot: args.includes("needs-snapshot"),
        leader: {
          currentEpoch: Number(fields.get("current") ?? 1),
          lastZxid: parseZxid(fields.get("leader") ?? "9:0"),
        },
      },
      {
        writeEpoch: (epochKind, epoch, done) =>
          this.#startDiskOperation(`disk: ${epochKind}Epoch ${epoch}`, done),
        truncate: (zxid, done) => {
          this.#lastZxid = zxid;
          const line = `disk: truncate log and snapshots after ${formatZxid(zxid)}, then reload the tree`;
          this.#startDiskOperation(line, () => done(true));
        },
        receiveSnapshot: (zxid, done) =>
          this.#startDiskOperation(`memory: load the leader's snapshot ${formatZxid(zxid)}`, done),
        applyDeferredTxns: () => undefined,
        applyToSnapshot: () => {
          throw new Error("no scenario is large enough to fill the sync buffer");
        },
        saveSnapshot: (zxid, committedTxns, done) => {
          this.#lastZxid = zxid;
          this.#startDiskOperation(
            `disk: apply ${formatZxids(committedTxns)}, save snapshot ${formatZxid(zxid)}, discard later history`,
            done,
          );
        },
        logAndApply: (committedTxns, done) => {
          this.#lastZxid = committedTxns.at(-1)?.zxid ?? this.#lastZxid;
          this.#startDiskOperation(
            `disk: append ${formatZxids(committedTxns)}, then apply to the tree`,
            done,
          );
        },
      },
      {
        resetLeaderTimeout: () => undefined,
        send: (packet) => this.#printSentPacket(packet),
        setLastSeenConfig: (config) =>
          this.#print(`disk: proposed configuration ${config.version.toString(16)}`),
        activateConfig: (config) => {
          this.#print(`disk: configuration ${config.version.toString(16)}`);
          return false;
        },
        onSyncComplete: (proposals, count) => {
          this.#print(`serving; pending proposals: ${formatZxids(proposals)} (${count} committed)`);
          this.#startBroadcast(proposals, count, isParticipant);
        },
        fail: (reason, isDirty) =>
          this.#print(`LOOKING${isDirty ? ", after reloading the tree from disk" : ""}: ${reason}`),
      },
    );
    this.#learnerSync.start();
  }

  #printSentPacket({ type, zxid, data }: QuorumPacket): void {
    const suffix =
      type === PacketType.ACKEPOCH
        ? `, current ${AckEpoch.read(new JuteReader(data ?? emptyBytes)).currentEpoch}`
        : "";
    this.#print(`> ${packetTypeName(type)} ${formatZxid(zxid)}${suffix}`);
  }

  #deliverPacket(name: string, [zxidArg = "0", text]: string[]): void {
    const type = Object.entries(PacketType).find(([typeName]) => typeName === name)?.[1];
    if (type === undefined) throw new Error(`unknown packet type ${name}`);
    const zxid = name === "UPTODATE" ? -1n : parseZxid(zxidArg);
    const data = text === undefined ? null : new TextEncoder().encode(text);
    (this.#broadcast ?? this.#learner).handlePacket({ type, zxid, data, authinfo: null });
  }
}

const emptyBytes = new Uint8Array(0);
