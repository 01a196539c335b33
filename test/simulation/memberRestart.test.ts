import { expect } from "chai";
import { OpCode } from "../../protocol/opcodes.ts";
import { CreateSessionRequest } from "../../protocol/records/client.ts";
import { directoryIdFileName } from "../../src/core/storage/fileNames.ts";
import { findRecordOffsets, listLogs } from "./ensemble/dataFiles.ts";
import { DiskCorruptor } from "./ensemble/faults/diskFaults.ts";
import { IdleEnsemble } from "./ensemble/idleEnsemble.ts";
import { SeededRandom } from "./random.ts";
import { SimulatedDisk } from "./simulatedDisk.ts";

const dirs = { snapshots: "/data/version-2", logs: "/logs/version-2" };
const idPath = `${dirs.logs}/${directoryIdFileName}`;

async function waitUntilServing(ensemble: IdleEnsemble) {
  while ([...ensemble.processes.values()].some(({ core }) => core === null)) await ensemble.advance(10);
  await ensemble.advance(50);
}

/** Advances in steps, because a starting or stopping process schedules its timers asynchronously. */
async function advance(ensemble: IdleEnsemble, durationMs: number) {
  for (let ms = 0; ms < durationMs; ms += 50) await ensemble.advance(50);
}

/** Starts three servers with separate log directories, commits some writes, and picks a follower. */
async function setUp() {
  const ensemble = new IdleEnsemble(1, {}, dirs.logs);
  await waitUntilServing(ensemble);
  const leader = ensemble.leader ?? expect.fail("no leader");
  const sid = [...ensemble.processes.keys()].find((candidate) => candidate !== leader.sid) ?? 0n;
  const getMember = () => ensemble.processes.get(sid) ?? expect.fail("no member");
  let nextSessionId = 1n;
  const write = async () => {
    const body = CreateSessionRequest.encode({ timeOut: 1e8 });
    for (let i = 0; i < 5; i++)
      leader.handleInput(() =>
        leader.core?.leaderWrites?.propose(OpCode.createSession, nextSessionId++, body, null),
      );
    await ensemble.advance(500);
  };
  await write();
  /** Stops the follower, changes its disk, and starts it where it cannot reach the other members. */
  const restartAlone = async (isGraceful: boolean, changeDisk: (disk: SimulatedDisk) => unknown) => {
    const member = getMember();
    if (isGraceful) await Promise.all([member.stop(), advance(ensemble, 1000)]);
    member.kill(false);
    member.disk.onOperation = null;
    const disk = member.disk.crash(new SeededRandom(1), true);
    await changeDisk(disk);
    ensemble.isolate(sid);
    ensemble.start(sid, disk);
    await advance(ensemble, 1000);
    return getMember().data ?? expect.fail("the member did not start");
  };
  const rejoin = async () => {
    ensemble.network.healAll();
    await ensemble.advance(8000);
    return getMember().core?.lastProcessedZxid;
  };
  return { ensemble, leader, sid, getMember, write, restartAlone, rejoin, zxid: getMember().data?.lastZxid };
}

function discardLogs(disk: SimulatedDisk) {
  disk.unmount(dirs.logs);
  return disk.makeDirectory(dirs.logs);
}

describe("a simulated ensemble", () => {
  it("elects a leader after the override on two of three members that have lost their logs", async () => {
    const { ensemble } = await setUp();
    for (const process of ensemble.processes.values()) process.kill(false);
    for (const [sid, process] of [...ensemble.processes].toReversed()) {
      process.disk.onOperation = null;
      const disk = process.disk.crash(new SeededRandom(1), true);
      await discardLogs(disk);
      if (sid !== 3n) await (await disk.open("/data/initialize", "w")).close();
      ensemble.start(sid, disk);
      await advance(ensemble, 2000);
    }
    await advance(ensemble, 10_000);
    expect(ensemble.leader?.sid).to.equal(3n);
  });

  it("keeps a follower that receives a packet of an unknown type", async () => {
    const { leader, getMember, write } = await setUp();
    const { core } = getMember();
    getMember().injectLeaderPacket({ type: 77, zxid: 0n, data: null, authinfo: null });
    await write();
    expect(getMember().core).to.equal(core);
    expect(core?.lastProcessedZxid).to.equal(leader.core?.lastProcessedZxid);
  });

  it("elects a leader while the I/O of a routine snapshot hangs", async () => {
    const { ensemble, leader, getMember, write } = await setUp();
    let hasStalled = false;
    getMember().disk.onOperation = ({ path }) => {
      const isSnapshot = path.includes("/snapshot.");
      hasStalled ||= isSnapshot;
      return ensemble.time.sleep(isSnapshot ? 60_000 : 1);
    };
    while (!hasStalled) await write();
    leader.kill(false);
    await advance(ensemble, 1000);
    expect(getMember().core?.role.kind).to.be.oneOf(["leader", "learner"]);
  });
});

describe("a simulated member that restarts", () => {
  it("keeps its writes if its log directory is discarded after a graceful stop", async () => {
    const { restartAlone, rejoin, zxid } = await setUp();
    const { dataLoss, lastZxid } = await restartAlone(true, discardLogs);
    expect({ dataLoss, lastZxid }).to.deep.equal({ dataLoss: null, lastZxid: zxid });
    expect(await rejoin()).to.equal(zxid);
  });

  it("distrusts its data if its log directory is discarded after a crash", async () => {
    const { restartAlone, rejoin, zxid } = await setUp();
    const data = await restartAlone(false, discardLogs);
    expect(data.dataLoss).to.equal("lostLogs");
    expect(await rejoin()).to.equal(zxid);
    expect(data.dataLoss).to.equal(null);
  });

  for (const isGraceful of [true, false])
    it(`trusts logs that were moved without their ID after a ${isGraceful ? "graceful stop" : "crash"}`, async () => {
      const { restartAlone, zxid } = await setUp();
      const { dataLoss, lastZxid } = await restartAlone(isGraceful, (disk) => disk.eraseFile(idPath));
      expect({ dataLoss, lastZxid }).to.deep.equal({ dataLoss: null, lastZxid: zxid });
    });

  it("distrusts a stale copy of its newest log, even after another restart", async () => {
    const { restartAlone, rejoin, zxid } = await setUp();
    const data = await restartAlone(true, (disk) => {
      const { name, bytes } = listLogs(disk, dirs).at(-1) ?? expect.fail("no log");
      disk.putFile(`${dirs.logs}/${name}`, bytes.slice(0, findRecordOffsets(bytes)[2]));
      disk.eraseFile(idPath);
    });
    expect(data.dataLoss).to.equal("lostLogs");
    expect((await restartAlone(false, () => undefined)).dataLoss).to.equal("lostLogs");
    expect(await rejoin()).to.equal(zxid);
  });

  it("rejects a log in its snapshot directory, and does not advise merging it with the other logs", async () => {
    const { ensemble, restartAlone } = await setUp();
    const errors: unknown[] = [];
    ensemble.onProcessExit = (_sid, error) => errors.push(error);
    const restart = restartAlone(false, (disk) => {
      const { name, bytes } = listLogs(disk, dirs).at(-1) ?? expect.fail("no log");
      disk.putFile(`${dirs.snapshots}/${name}`, bytes);
    });
    expect(await restart.catch(String)).to.include("the member did not start");
    expect(errors[0]).to.include({ code: "MIXED_FOLDERS" });
    expect(String(errors[0])).to.include("do not combine them");
  });

  it("does not advise moving snapshots if its log directory shows the same files as its data directory", async () => {
    const { ensemble, restartAlone } = await setUp();
    const errors: unknown[] = [];
    ensemble.onProcessExit = (_sid, error) => errors.push(error);
    const restart = restartAlone(false, async (disk) => {
      await discardLogs(disk);
      for (const [name, bytes] of disk.getFiles(dirs.snapshots)) disk.putFile(`${dirs.logs}/${name}`, bytes);
    });
    expect(await restart.catch(String)).to.include("the member did not start");
    expect(errors[0]).to.include({ code: "MIXED_FOLDERS" });
    expect(String(errors[0])).to.include("Leave the files where they are");
  });

  it("repairs corrupt data once, and then waits for an hour before it repairs itself again", async () => {
    const { ensemble, write, restartAlone, rejoin, zxid } = await setUp();
    const corrupt = (disk: SimulatedDisk) =>
      new DiskCorruptor(new SeededRandom(1), dirs).corruptAllSnapshots(disk);
    expect((await restartAlone(false, corrupt)).dataLoss).to.equal("corrupt");
    expect(await rejoin()).to.equal(zxid);
    await write();
    const data = await restartAlone(false, corrupt);
    expect(await rejoin()).to.equal(undefined);
    await ensemble.advance(3_500_000);
    expect(data.repairTimesMs).to.have.length(1);
    await ensemble.advance(110_000);
    expect(data.repairTimesMs).to.have.length(2);
  });

  it("rejoins before syncLimit although the leader considers its old connection open", async () => {
    const ensemble = new IdleEnsemble(1, { syncLimit: 40 });
    await waitUntilServing(ensemble);
    const member = [...ensemble.processes.values()].find((process) => process !== ensemble.leader);
    if (member === undefined) expect.fail("no follower");
    member.abandonSockets();
    ensemble.restart(member.sid);
    await advance(ensemble, 4000);
    expect(ensemble.processes.get(member.sid)?.core?.role.kind).to.equal("learner");
  });

  it("discards an observer's transactions that the restarted voters lack", async () => {
    const [ensemble, other] = [1, 2].map(
      (seed) => new IdleEnsemble(seed, { hasObserverMasters: false }, dirs.logs, true),
    );
    await Promise.all([waitUntilServing(ensemble), waitUntilServing(other)]);
    const leader = other.leader ?? expect.fail("no leader");
    const body = CreateSessionRequest.encode({ timeOut: 1e8 });
    leader.handleInput(() => leader.core?.leaderWrites?.propose(OpCode.createSession, 1n, body, null));
    await other.advance(500);
    // The voters are in the state of a backup from before the observer's last transaction.
    const observer = other.processes.get(4n) ?? expect.fail("no observer");
    expect(observer.core?.timeouts.has(1n)).to.equal(true);
    observer.kill(false);
    observer.disk.onOperation = null;
    ensemble.processes.get(4n)?.kill(false);
    for (const sid of [1n, 2n, 3n]) {
      ensemble.restart(sid);
      // With slower disks on the voters, the observer acknowledges the new epoch first.
      const { disk } = ensemble.processes.get(sid) ?? expect.fail("no voter");
      disk.onOperation = () => ensemble.time.sleep(150);
    }
    ensemble.start(4n, observer.disk.crash(new SeededRandom(1), true));
    await advance(ensemble, 8000);
    expect(ensemble.processes.get(4n)?.core?.timeouts.has(1n)).to.equal(false);
  });

  it("is not displaced by a second server with the same ID", async () => {
    const { ensemble, sid, getMember } = await setUp();
    const original = getMember();
    const { core } = original;
    ensemble.start(sid, new SimulatedDisk());
    await advance(ensemble, 30_000);
    expect(original.core).to.equal(core);
    expect(getMember().core).to.equal(null);
  });
});
