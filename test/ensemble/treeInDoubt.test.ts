import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { adler32 } from "../../protocol/checksums.ts";
import { connectClient } from "../client/nodeClient.ts";
import { serving, synced, TestEnsemble, type TestMember } from "./testEnsemble.ts";

const headerBytes = 16;

/**
 * Replaces a value in the member's transaction log with one of the same length, and fixes up the checksum.
 */
async function change(member: TestMember, from: string, to: string): Promise<void> {
  const folder = join(member.folder, "version-2");
  let count = 0;
  for (const name of (await readdir(folder)).filter((each) => each.startsWith("log."))) {
    const log = await readFile(join(folder, name));
    for (let at = headerBytes; at + 12 < log.length && log.readInt32BE(at + 8) > 0;) {
      const endAt = at + 12 + log.readInt32BE(at + 8);
      const txn = log.subarray(at + 12, endAt);
      const i = txn.indexOf(from);
      if (i >= 0) {
        txn.write(to, i);
        log.writeUInt32BE(adler32(txn, 0, txn.length) >>> 0, at + 4);
        count++;
      }
      at = endAt + 1;
    }
    await writeFile(join(folder, name), log);
  }
  expect(count).to.equal(1);
}

async function dataOn(member: TestMember, path: string): Promise<string> {
  await synced(member);
  const client = await connectClient(member.connectString);
  const { data } = await client.getData(path);
  await client.close();
  return data;
}

describe("members whose on-disk tree does not match its digests", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  /** Starts an ensemble, replicates one node to all members, and stops them. */
  async function makeAndStop(keys: Readonly<Record<string, number>> = {}): Promise<void> {
    ensemble = await TestEnsemble.make(3, [], keys);
    await ensemble.start();
    const client = await connectClient((await ensemble.leader()).connectString);
    await client.create("/a", "agreed");
    await client.close();
    for (const member of ensemble.members) expect(await dataOn(member, "/a")).to.equal("agreed");
    await Promise.all(ensemble.members.map((member) => member.stop()));
  }

  afterEach(() => ensemble.end());

  it("do not become leader, and resync from the other members", async () => {
    await makeAndStop();
    await change(ensemble.member(3), "agreed", "astray");
    await ensemble.start();
    expect((await ensemble.leader()).sid).to.equal(2);
    for (const member of ensemble.members) expect(await dataOn(member, "/a")).to.equal("agreed");
  });

  it("wait for a voter that is down until the operator creates the initialize file", async () => {
    await makeAndStop({ initLimit: 10 });
    const [one, two] = ensemble.members;
    for (const member of [one, two]) await change(member, "agreed", "astray");
    const waits = one.says(/tree failed verification/);
    await Promise.all([one.start(), two.start()]);
    expect(await waits).to.include("create the file initialize");
    await one.stop();
    await writeFile(join(one.folder, "initialize"), "");
    await Promise.all([serving(two), ensemble.start([one])]);
    expect(await ensemble.leader()).to.equal(one);
  });

  it("become leader anyway if no other member can, and log this", async () => {
    await makeAndStop({ initLimit: 10 });
    for (const member of ensemble.members) await change(member, "agreed", "astray");
    const stands = Promise.race(
      ensemble.members.map((member) => member.says(/stands for leader all the same/)),
    );
    await ensemble.start();
    await stands;
    for (const member of ensemble.members) expect(await dataOn(member, "/a")).to.equal("astray");
  });
});
