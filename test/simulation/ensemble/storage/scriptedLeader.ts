import { getEpoch, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import type { EpochKind } from "../../../../src/core/storage/epochFiles.ts";
import { listLogs, listSnapshots, readZxids } from "../dataFiles.ts";
import { toHex } from "../oracles/reporter.ts";
import type { MemberDriver } from "./memberDriver.ts";
import { checkStartup } from "./startupCheck.ts";
import { getOutcome } from "./storageMember.ts";
import { verify } from "./storageViolation.ts";
import { findPath, getLastTxn, type GraphNode } from "./txnGraph.ts";

/** Makes the disk calls of a learner whose leaders send proposals, DIFF, TRUNC, SNAP and restored states. */
export class ScriptedLeader {
  readonly #driver: MemberDriver;
  readonly #trace: (message: string) => void;
  #epoch = 0;
  /** The last transaction of the leader. */
  #tip: GraphNode;
  /** No later leader removes this transaction. */
  #committed: GraphNode;

  constructor(driver: MemberDriver, trace: (message: string) => void) {
    this.#driver = driver;
    this.#trace = trace;
    this.#tip = this.#committed = driver.graph.root;
  }

  /** Commits everything that the member has acknowledged. */
  commit(): void {
    this.#committed = this.#driver.expected.acked;
  }

  /** Sends proposals while earlier writes and snapshots are still in progress. */
  async propose(): Promise<void> {
    const driver = this.#driver;
    const { random, member } = driver;
    for (let batchCount = 1 + random.nextInt(5); batchCount > 0; batchCount--) {
      for (let count = 1 + random.nextInt(3); count > 0; count--) this.#append(this.#extend());
      member.storage.flush();
      for (let count = random.nextInt(4); count > 0; count--) await driver.step();
      this.#apply(driver.expected.acked);
      if (!driver.isSnapshotDue) continue;
      driver.isSnapshotDue = false;
      const { tree, lastZxid, timeouts } = member.data;
      driver.spawn(member.storage.takeSnapshot(tree.createSnapshot(lastZxid, timeouts), "background"));
    }
    this.#trace(`proposed up to ${toHex(this.#tip.zxid)}`);
  }

  /** Sends proposals while the member looks for deleted files and replaces them. */
  async proposeWhileReplacingFiles(): Promise<void> {
    const driver = this.#driver;
    const { storage, data } = driver.member;
    const replace = (): Promise<boolean> =>
      storage.replaceDeletedFiles(() => ({
        lastProcessedZxid: data.lastZxid,
        createSnapshotSource: () => data.tree.createSnapshot(data.lastZxid, data.timeouts),
      }));
    const firstCall = replace();
    for (let count = driver.random.nextInt(4); count > 0; count--) await driver.step();
    await this.propose();
    await driver.wait(firstCall);
    for (let callCount = 0, isDone = false; !isDone; callCount++) {
      verify(callCount < 3, "the member never replaced the deleted files");
      await driver.settle();
      this.#apply(driver.expected.acked);
      isDone = await driver.wait(replace());
    }
    await this.settle();
    this.commit();
    driver.recordCase("deleted files replaced while serving");
    await driver.checkPowerLoss("after deleted files were replaced");
  }

  /** Waits until every proposal is on disk, and applies it. */
  async settle(): Promise<void> {
    const { expected } = this.#driver;
    await this.#driver.settle();
    verify(expected.acked === expected.written, `the log never synced ${toHex(expected.written.zxid)}`);
    this.#apply(expected.acked);
  }

  /** Synchronizes the member with the same leader or a new one. */
  async synchronize(isDiffRequired = false): Promise<void> {
    const driver = this.#driver;
    const { random, expected, member } = driver;
    const { data, peerDisk } = member;
    await this.#call<void>((done) => peerDisk.whenIdle(done));
    if (data.dataLoss === null) this.#apply(expected.acked);
    const isNewEpoch = this.#epoch === 0 || random.chance(0.75);
    if (isNewEpoch) this.#epoch += 1 + random.nextInt(2);
    await this.#writeEpoch("accepted");
    const current = driver.graph.get(data.lastZxid);
    if (isNewEpoch && !isDiffRequired) this.#chooseHistory();
    const missing = current === undefined ? null : findPath(current, this.#tip);
    const isAhead = current !== undefined && current !== this.#tip && findPath(this.#tip, current) !== null;
    const isSnapshot = !isDiffRequired && this.#tip.zxid > 0n && random.chance(0.3);
    if (missing !== null && !isSnapshot) await this.#sendDiff(missing);
    else if (isAhead && !isSnapshot && !expected.canLoseLogs) await this.#sendTrunc();
    else await this.#sendSnapshot();
    expected.acked = expected.written = this.#tip;
    expected.replacement = null;
    await this.#writeEpoch("current");
    expected.canBeCorrupt = expected.canLoseLogs = false;
    await driver.checkPowerLoss("after a synchronization");
  }

  /** A new leader can lack the uncommitted end of the history, and can have transactions of its own. */
  #chooseHistory(): void {
    const { random, graph, expected } = this.#driver;
    // An interrupted synchronization is completed first, so that the disk has at most two histories.
    if (findPath(expected.written, this.#tip) === null || expected.canLoseLogs || expected.canBeCorrupt)
      return;
    const uncommitted = findPath(this.#committed, this.#tip) ?? [];
    if (random.chance(0.5))
      this.#tip = uncommitted.at(-2 - random.nextInt(random.chance(0.5) ? 3 : 12)) ?? this.#committed;
    if (random.chance(0.15)) this.#tip = graph.add(this.#tip, makeZxid(this.#epoch, 0));
    if (random.chance(0.3)) for (let count = 1 + random.nextInt(4); count > 0; count--) this.#extend();
  }

  async #sendDiff(missing: readonly GraphNode[]): Promise<void> {
    // A DIFF cannot end at the start of an epoch, and a log cannot continue from there without a snapshot.
    if (missing.some(({ txn }) => txn === null)) return this.#sendSnapshot();
    const driver = this.#driver;
    this.#trace(`DIFF to ${toHex(this.#tip.zxid)}`);
    for (const node of missing) this.#append(node);
    driver.member.storage.flush();
    await driver.settle();
    this.#apply(this.#tip);
  }

  async #sendTrunc(): Promise<void> {
    const { expected, member, graph } = this.#driver;
    const tip = this.#tip;
    this.#trace(`TRUNC to ${toHex(tip.zxid)}`);
    expected.acked = tip;
    const isTruncated = await this.#call<boolean>((done) => member.peerDisk.truncate(tip.zxid, done));
    verify(isTruncated, `could not truncate to ${toHex(tip.zxid)}`);
    member.data.lastZxid = tip.zxid;
    expected.written = tip;
    checkStartup(getOutcome(member), expected, graph, "after a truncation");
  }

  async #sendSnapshot(): Promise<void> {
    const driver = this.#driver;
    const { expected, member, random } = driver;
    const { storage, peerDisk, data } = member;
    const tip = this.#tip;
    this.#trace(`SNAP at ${toHex(tip.zxid)}`);
    await driver.wait(storage.drain());
    const { txn } = getLastTxn(tip);
    data.loader.reset();
    data.loader.finishSnapshot(0n);
    if (txn !== null) data.loader.applyTxn(txn, 0, txn.length);
    data.lastZxid = tip.zxid;
    this.#committed = tip;
    this.#allowEpoch(tip);
    if (findPath(tip, expected.acked) === null) expected.replacement = tip;
    else expected.acked = tip;
    if (data.corruption !== null) await this.#repair(tip);
    else if (tip.zxid > expected.written.zxid && random.chance(0.25)) await this.#restore(tip);
    else await this.#call<void>((done) => peerDisk.saveSnapshot(tip.zxid, done));
  }

  /** A repair must preserve every old file, and must count toward the limit on repairs. */
  async #repair({ zxid }: GraphNode): Promise<void> {
    const { disk, options, member } = this.#driver;
    const oldFiles = [...listSnapshots(disk, options.dirs), ...listLogs(disk, options.dirs)];
    const quarantineDirs = await this.#call<readonly string[]>((done) =>
      member.peerDisk.repair(zxid, 1000 * this.#epoch, done),
    );
    member.data.corruption = null;
    for (const { name, bytes } of oldFiles)
      verify(
        quarantineDirs.some((dir) =>
          Buffer.from(bytes).equals(disk.getDurableFile(dir, name) ?? Buffer.of()),
        ),
        `a repair did not preserve ${name}`,
      );
    verify(
      [...disk.getSyncedFiles(options.dirs.logs).keys()].every((name) => !name.startsWith("log.")),
      "an old log could return after a repair",
    );
    verify(disk.getDurableFile(options.dirs.snapshots, "repairs") !== undefined, "a repair was not recorded");
  }

  async #restore({ zxid }: GraphNode): Promise<void> {
    const driver = this.#driver;
    const { storage, peerDisk, data } = driver.member;
    const state = await driver.wait(storage.prepareState(data.tree.createSnapshot(zxid, data.timeouts)));
    await this.#call<void>((done) => peerDisk.install(state, done));
    driver.expected.acked = driver.expected.written = this.#tip;
    await driver.wait(storage.deleteLogs(zxid));
    verify(listLogs(driver.disk, driver.options.dirs).length === 0, "a restore left an older log");
  }

  /** A truncation to a transaction that the member lacks must fail, and must change nothing. */
  async sendImpossibleTrunc(): Promise<void> {
    const { disk, options, graph, random, member } = this.#driver;
    await this.settle();
    const snapshotZxids = listSnapshots(disk, options.dirs).map(({ zxid }) => zxid);
    const loggedZxids = listLogs(disk, options.dirs).flatMap(readZxids);
    const isStored = (zxid: bigint): boolean =>
      snapshotZxids.includes(zxid) || (loggedZxids.includes(zxid) && zxid > snapshotZxids[0]);
    const nodes = graph.list().filter(({ zxid }) => !isStored(zxid));
    if (nodes.length === 0) return;
    const { zxid } = nodes[random.nextInt(nodes.length)];
    this.#trace(`impossible TRUNC to ${toHex(zxid)}`);
    const isTruncated = await this.#call<boolean>((done) => member.peerDisk.truncate(zxid, done));
    verify(!isTruncated, `truncated to ${toHex(zxid)}, which its files cannot reach`);
    await this.#driver.checkPowerLoss("after a rejected truncation");
  }

  async #writeEpoch(kind: EpochKind): Promise<void> {
    const { expected, member } = this.#driver;
    const epoch = this.#epoch;
    expected.writtenEpochs[kind] = epoch;
    await this.#call<void>((done) => member.peerDisk.writeEpoch(kind, epoch, done));
    expected.ackedEpochs[kind] = member.data.epochs[kind] = epoch;
  }

  #call<Result>(start: (done: (result: Result) => void) => void): Promise<Result> {
    return this.#driver.wait(new Promise(start));
  }

  #extend(): GraphNode {
    const { zxid } = this.#tip;
    const nextZxid = getEpoch(zxid) === this.#epoch ? zxid + 1n : makeZxid(this.#epoch, 1);
    this.#tip = this.#driver.graph.add(this.#tip, nextZxid);
    return this.#tip;
  }

  #append(node: GraphNode): void {
    const { expected, member } = this.#driver;
    if (node.txn !== null) member.peerDisk.append(node.zxid, node.txn);
    if (node.zxid > expected.written.zxid) expected.written = node;
    this.#allowEpoch(node);
  }

  /** Startup advances currentEpoch to the epoch of the last transaction, unless it is 0. */
  #allowEpoch({ zxid }: GraphNode): void {
    const epochs = this.#driver.expected.writtenEpochs;
    if (epochs.current > 0) epochs.current = Math.max(epochs.current, getEpoch(zxid));
  }

  /** Each transaction replaces the whole state, so the tree needs only the last one. */
  #apply({ zxid, txn }: GraphNode): void {
    if (txn !== null) this.#driver.member.data.apply({ zxid, data: txn });
  }
}
