import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { connectClient } from "../client/nodeClient.ts";
import { rejection } from "../client-library/rejection.ts";
import { askHttp } from "../support/askHttp.ts";
import { freePorts } from "../support/freePorts.ts";
import { serving, synced, TestEnsemble, word, type TestMember } from "./testEnsemble.ts";

const dataOf = (member: TestMember): string => join(member.folder, "version-2");
const repaired = (member: TestMember): Promise<string> => member.says(/has repaired itself:/);
const waits = (member: TestMember): Promise<string> => member.says(/is damaged, so it does not vote/);

/** Returns the contents of the matching files in a directory, keyed by file name. */
async function filesIn(folder: string, names = /./): Promise<Record<string, Buffer>> {
  const found = (await readdir(folder)).filter((name) => names.test(name));
  const read = found.map(async (name) => [name, await readFile(join(folder, name))] as const);
  return Object.fromEntries(await Promise.all(read));
}

/** Flips one bit at the first occurrence of `text` in each file whose name starts with `begin`. */
async function flip(folder: string, begin: string, text: string): Promise<void> {
  let count = 0;
  for (const [name, bytes] of Object.entries(await filesIn(folder, new RegExp(`^${begin}`)))) {
    if (!bytes.includes(text)) continue;
    bytes[bytes.indexOf(text)] ^= 1;
    await writeFile(join(folder, name), bytes);
    count++;
  }
  expect(count, `files with ${text}`).to.be.above(0);
}

async function keptIn(folder: string): Promise<Record<string, Buffer>> {
  const [name, ...more] = (await readdir(folder)).filter((each) => each.startsWith("before-repair-"));
  expect(more).to.deep.equal([]);
  return filesIn(join(folder, name));
}

async function write(member: TestMember, ...names: string[]): Promise<void> {
  const client = await connectClient(member.connectString);
  for (const name of names) await client.create(`/${name}`, `value of ${name}`);
  await client.close();
}

async function read(member: TestMember, name: string): Promise<string> {
  await synced(member);
  const client = await connectClient(member.connectString);
  const { data } = await client.getData(`/${name}`);
  await client.close();
  return data;
}

describe("a member with corrupt data", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  /** Starts an ensemble in which every member has /a, /b and /c. */
  async function made(size: number, observers: number[] = [], keys = {}): Promise<readonly TestMember[]> {
    // Keep preallocation small, because the tests read and compare entire log files.
    ensemble = await TestEnsemble.make(size, observers, { preAllocSize: 16, ...keys });
    await ensemble.start();
    await write(ensemble.member(1), "a", "b", "c");
    for (const member of ensemble.members) await synced(member);
    return ensemble.members;
  }

  async function rot(member: TestMember): Promise<void> {
    await member.stop();
    await flip(dataOf(member), "log.", "value of a");
  }

  afterEach(() => ensemble.end());

  it("resyncs from its peers, preserves the corrupt files, counts the repair and can restart", async () => {
    await made(3);
    const [member] = await ensemble.followers();
    await rot(member);
    const before = await filesIn(dataOf(member), /^(log|snapshot)\./);
    const [said, served, [port]] = [repaired(member), serving(member), await freePorts(1)];
    await member.start({
      "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      "metricsProvider.httpHost": "127.0.0.1",
      "metricsProvider.httpPort": port,
    });
    expect(await said).to.match(/kept in .*before-repair-.*repair 1 of 3/);
    await served;
    expect(member.lines.join("\n")).to.match(/does not vote.*The damage: log .* at offset \d+/);
    expect(await keptIn(member.folder)).to.deep.equal(before);
    expect((await askHttp(port, "/metrics")).body).to.match(/^zabra_repairs 1(\.0)?$/m);
    await write(member, "d");
    await member.stop();
    await ensemble.start([member]);
    for (const name of ["a", "d"]) expect(await read(member, name)).to.equal(`value of ${name}`);
  });

  it("leaves its files untouched and waits until the only other copy of a write is available", async () => {
    const [one, two, three] = await made(3, [], { "autopurge.purgeInterval": 1 });
    const leader = await ensemble.leader();
    const [member, behind] = [one, two, three].filter((each) => each !== leader);
    await behind.stop();
    await write(leader, "rare", "last");
    await Promise.all([leader.stop(), member.stop()]);
    await flip(dataOf(member), "log.", "value of rare");
    const before = await filesIn(dataOf(member));
    const said = waits(member);
    await Promise.all([member.start({ "admin.serverPort": 0 }), behind.start({ "admin.serverPort": 0 })]);
    expect(await said).to.include("waits until a majority without it has a leader");
    // Two voters that can reach each other would elect a leader within 200 ms.
    const heard = /is damaged[^]*looking for ([1-9]|\d\d)[\d.]* s; server \d is unresponsive/;
    while (!heard.test((await askHttp(member.adminPort, "/readyz")).body));
    const named = `cannot vote because of corrupt or missing data: server ${member.sid}`;
    while (!(await askHttp(behind.adminPort, "/readyz")).body.includes(named));
    expect(await word(behind.port, "srvr")).to.include("not currently serving");
    expect(await filesIn(dataOf(member))).to.deep.equal(before);
    const served = [member, behind].map(serving);
    await ensemble.start([leader]);
    await Promise.all(served);
    for (const each of ensemble.members) expect(await read(each, "rare")).to.equal("value of rare");
  });

  it("preserves a corrupt snapshot despite a name clash, and keeps old log files under dataLogDir", async () => {
    const [, , member] = await made(4, [3]);
    await member.stop();
    await rm(dataOf(member), { recursive: true });
    const dataLogDir = join(member.folder, "logs");
    await mkdir(dataLogDir);
    let served = serving(member);
    await member.start({ dataLogDir });
    await served;
    await member.stop();
    await flip(dataOf(member), "snapshot.", "value of a");
    const before = await filesIn(dataOf(member), /^snapshot\./);
    const said = repaired(member);
    served = serving(member);
    await member.start({ dataLogDir });
    expect(await said).to.include(join(dataLogDir, "before-repair-"));
    await served;
    expect(await keptIn(member.folder)).to.deep.equal(before);
    expect(before).to.include.keys(Object.keys(await filesIn(dataOf(member), /^snapshot\./)));
    expect(await read(member, "a")).to.equal("value of a");
  });

  it("repairs at most once an hour, even if the clock was ahead, and gives up after three repairs", async () => {
    const [member] = await made(3);
    const record = join(dataOf(member), "repairs");
    const ago = (minutes: number): string => `${new Date(Date.now() - minutes * 60_000).toISOString()}\n`;
    await rot(member);
    for (const [minutes, left] of [
      [20, /waits (39|40) min/],
      [-100_000, /waits 60 min/],
    ] as const) {
      await writeFile(record, ago(minutes));
      const said = waits(member);
      await member.start();
      expect(await said).to.match(left);
      await member.stop();
    }
    expect(
      member.lines.slice(member.lines.findIndex((line) => /is damaged/.test(line))).join(),
    ).not.to.include("LOOKING");
    await writeFile(record, ago(300) + ago(200) + ago(100));
    const error = await rejection(member.start());
    expect(error).to.include({ exitCode: 21 });
    expect(error.message).to.match(/^the disk of .* fails: .* after 3 repairs: log .* Replace the disk/);
    await writeFile(record, ago(200) + ago(61));
    const said = repaired(member);
    await member.start();
    expect(await said).to.include("repair 3 of 3");
  });

  it("exits with code 21 if an epoch file is also missing, and does not recreate the file", async () => {
    const [member] = await made(3);
    await rot(member);
    await rm(join(dataOf(member), "acceptedEpoch"));
    const error = await rejection(member.start());
    expect(error).to.include({ exitCode: 21, code: "DAMAGED_LOG" });
    expect(error.message).to.match(/does not repair itself, because acceptedEpoch or .* are at risk/);
    expect(await readdir(dataOf(member))).not.to.include("acceptedEpoch");
  });

  it("exits with code 21 if the other voters cannot form a quorum without it", async () => {
    const [member] = await made(2);
    await rot(member);
    const error = await rejection(member.start());
    expect(error).to.include({ exitCode: 21 });
    expect(error.message).to.include("the other voters are no majority without it");
  });
});
