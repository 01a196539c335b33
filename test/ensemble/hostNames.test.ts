import dns from "node:dns";
import { writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect } from "chai";
import { connectClient } from "../client/nodeClient.ts";
import { createCertificate } from "../harness/certificates.ts";
import { skipUnless } from "../harness/platform.ts";
import { TestEnsemble, waitForServing, waitForSync, type TestMember } from "./testEnsemble.ts";

describe("an ensemble addressed by host name", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "loopbackRange");
  });
  const { lookup } = dns;
  /** The address that each host name currently resolves to. */
  const addressByHost = new Map<string, string>();
  let ensemble: TestEnsemble;
  /** The error code of each host name whose lookups fail, or "no response". */
  const failureByHost = new Map<string, string>();
  /** The names of the hanging lookups. As in libuv, two such lookups hold up all further lookups. */
  let hangingHosts: string[];

  beforeEach(() => {
    hangingHosts = [];
    const mockLookup = new Proxy(lookup, {
      apply: (target, thisArg, [name, ...rest]: [string, unknown, (error: Error) => void]): unknown => {
        const code = failureByHost.get(name);
        if (code === "no response" || (hangingHosts.length >= 2 && addressByHost.has(name)))
          return hangingHosts.push(name);
        if (code !== undefined) return setImmediate(rest[1], Object.assign(new Error(code), { code }));
        return Reflect.apply(target, thisArg, [addressByHost.get(name) ?? name, ...rest]);
      },
    });
    Reflect.set(dns, "lookup", mockLookup);
  });

  afterEach(async () => {
    await ensemble.close();
    Reflect.set(dns, "lookup", lookup);
  });

  async function expectReplication(
    sourceMember: TestMember,
    targetMember: TestMember,
    path: string,
  ): Promise<void> {
    const writer = await connectClient(sourceMember.connectString);
    await writer.create(path);
    await writer.close();
    await waitForSync(targetMember);
    const reader = await connectClient(targetMember.connectString);
    expect(await reader.exists(path)).to.not.equal(null);
    await reader.close();
  }

  let domainCount = 0;

  /** Creates three members with quorum TLS, under names that this process has never resolved. */
  async function createTlsEnsemble(): Promise<{
    hosts: string[];
    start: (members: readonly TestMember[]) => Promise<unknown>;
  }> {
    const domain = `ensemble${++domainCount}.test`;
    const hosts = [1, 2, 3].map((sid) => `zk${sid}.${domain}`);
    for (const host of hosts) addressByHost.set(host, "127.0.0.1");
    ensemble = await TestEnsemble.create(3, [], {}, (sid) => hosts[sid - 1]);
    const issuer = createCertificate({ name: "ca", isCa: true });
    const [keys, ca] = ["keys.pem", "ca.pem"].map((name) => join(dirname(ensemble.member(1).dir), name));
    await writeFile(keys, createCertificate({ issuer, hosts: [`*.${domain}`] }).pem);
    await writeFile(ca, issuer.certPem);
    const settings = {
      sslQuorum: true,
      "ssl.quorum.keyStore.location": keys,
      "ssl.quorum.trustStore.location": ca,
    };
    return {
      hosts,
      start: (members) =>
        Promise.all(members.flatMap((member) => [waitForServing(member), member.start(settings)])),
    };
  }

  for (const failure of ["EAI_AGAIN", "ENOTFOUND", "no response"])
    it(`replaces its leader while all lookups get ${failure}`, async () => {
      const { hosts, start } = await createTlsEnsemble();
      await start(ensemble.members);
      const [leader, followers] = [await ensemble.getLeader(), await ensemble.getFollowers()];
      for (const host of hosts) failureByHost.set(host, failure);
      await Promise.all([...followers.map(waitForServing), leader.stop()]);
      await expectReplication(followers[0], followers[1], "/afterFailover");
    });

  it("elects a leader while the first lookup of a missing member's name hangs", async () => {
    const { hosts, start } = await createTlsEnsemble();
    failureByHost.set(hosts[2], "no response");
    await start(ensemble.members.slice(0, 2));
    expect(hangingHosts).to.deep.equal([hosts[2]]);
  });

  it("re-resolves a peer that restarts with a new IP address", async () => {
    for (const sid of [1, 2]) addressByHost.set(`zabra-${sid}.test`, `127.0.0.${sid}`);
    ensemble = await TestEnsemble.create(2, [], {}, (sid) => `zabra-${sid}.test`);
    await ensemble.start();
    const [firstMember, secondMember] = ensemble.members;
    // In the first iteration, server 1 must re-resolve the leader's address. In the second, server 2 must
    // re-resolve server 1's address to open the election connection.
    for (const [movedMember, otherMember] of [
      [secondMember, firstMember],
      [firstMember, secondMember],
    ]) {
      const roleEndPromise = otherMember.waitForLog(/^the role is over/);
      await movedMember.stop();
      await roleEndPromise;
      addressByHost.set(`zabra-${movedMember.sid}.test`, `127.0.0.${movedMember.sid + 10}`);
      const servingPromises = [movedMember, otherMember].map(waitForServing);
      await movedMember.start();
      await Promise.all(servingPromises);
      await expectReplication(otherMember, movedMember, `/moved${movedMember.sid}`);
    }
  });
});
