// Replaces the leaves, the intermediate CA and the root CA of a running ensemble, while clients write. No member
// may restart, and no client may lose its connection or its session.
//   npx tsx compat/faults/certificates/rotation.ts
import assert from "node:assert/strict";
import { once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type TLSSocket } from "node:tls";
import { createCertificate, type TestCertificate } from "../../../test/harness/certificates.ts";
import { createWaiter } from "../../../test/harness/poll.ts";
import { CreateFlags, RawClient } from "../../../test/harness/rawClient.ts";
import { fail, finishAndExit, pass } from "../../../test/harness/results.ts";
import { presentCertificate, superUserName, type EntryPoint } from "../../../test/tls/entryPoints.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { allocatePort } from "../../harness/server.ts";

const sessionTimeoutMs = 90_000;
const waitFor = createWaiter({ timeoutMs: 60_000, intervalMs: 200 });
const issueLeaf = (issuer: TestCertificate): TestCertificate =>
  createCertificate({ name: superUserName, issuer, hosts: ["127.0.0.1"] });
const issueCa = (name: string, issuer: TestCertificate): TestCertificate =>
  createCertificate({ name, issuer, isCa: true });
const [oldRoot, newRoot] = ["old root", "new root"].map((name) => createCertificate({ name, isCa: true }));
const firstIssuer = issueCa("issuer 1", oldRoot);

const ensemble = await Ensemble.create(["zabra", "zabra", "zabra"], {
  hasAdminServer: true,
  settings: {
    tickTime: 1000,
    secureClientPortAddress: "127.0.0.1",
    sslQuorum: true,
    sslQuorumReloadCertFiles: true,
    "client.certReload": true,
    "admin.forceHttps": true,
    "admin.needClientAuth": true,
    "admin.rateLimiterIntervalInMS": 1,
  },
});
const { members } = ensemble;
const getSecurePort = (member: Member): number => Number(member.settings["secureClientPort"]);

function writeStore(member: Member, name: string, content: string): void {
  writeFileSync(join(member.dir, "new.pem"), content);
  renameSync(join(member.dir, "new.pem"), join(member.dir, name));
}

async function openSocket(port: number, { pem }: TestCertificate): Promise<TLSSocket> {
  const socket = connect({
    host: "127.0.0.1",
    port,
    key: pem,
    cert: pem,
    ca: [oldRoot.certPem, newRoot.certPem],
  });
  await once(socket, "secureConnect");
  return socket;
}

async function getTargets(member: Member): Promise<[EntryPoint, number][]> {
  const targets: [EntryPoint, number][] = [
    ["client", getSecurePort(member)],
    ["admin", member.adminPort],
    ["election", member.electionPort],
  ];
  return (await member.getMode()) === "leader" ? [...targets, ["quorum", member.quorumPort]] : targets;
}

async function waitForOutcome(member: Member, { pem }: TestCertificate, outcome: string): Promise<void> {
  for (const [name, port] of await getTargets(member))
    await waitFor(
      `${outcome} on the ${name} port of server ${member.sid}`,
      async () => (await presentCertificate(name, port, pem)).outcome === outcome,
    );
}

/** Gives each member a new leaf, and waits until all of its ports present and accept that leaf. */
async function replaceLeaves(issuer: TestCertificate): Promise<void> {
  for (const member of members) {
    const leaf = issueLeaf(issuer);
    writeStore(member, "key.pem", leaf.pem);
    for (const [name, port] of await getTargets(member))
      await waitFor(`the new leaf on the ${name} port of server ${member.sid}`, async () => {
        const socket = await openSocket(port, leaf);
        const { raw } = socket.getPeerCertificate();
        socket.destroy();
        return raw.equals(leaf.x509.raw);
      });
    await waitForOutcome(member, leaf, "accepted");
  }
}

async function replaceRoots(...roots: TestCertificate[]): Promise<void> {
  for (const member of members) {
    writeStore(member, "trust.pem", roots.map(({ certPem }) => certPem).join(""));
    for (const root of [oldRoot, newRoot])
      await waitForOutcome(member, issueLeaf(root), roots.includes(root) ? "accepted" : "rejected");
  }
}

const clients: RawClient[] = [];

/** Runs a step while all clients write on their original connections. */
async function runStep(description: string, step: () => Promise<void>): Promise<void> {
  const done = step().then(() => true);
  do await Promise.all(clients.map((client, i) => client.setData(`/client-${i}`, description)));
  while (!(await Promise.race([done, sleep(250, false)])));
  pass(description);
}

async function startEnsemble(): Promise<void> {
  for (const member of members) {
    member.settings["secureClientPort"] = await allocatePort();
    for (const prefix of ["ssl.", "ssl.quorum."])
      for (const store of ["key", "trust"])
        member.settings[`${prefix}${store}Store.location`] = join(member.dir, `${store}.pem`);
    writeStore(member, "key.pem", issueLeaf(firstIssuer).pem);
    writeStore(member, "trust.pem", oldRoot.certPem);
  }
  await ensemble.start();
  for (const [i, member] of members.entries()) {
    clients.push(new RawClient(await openSocket(getSecurePort(member), issueLeaf(firstIssuer))));
    await clients[i].connect(sessionTimeoutMs);
    await clients[i].create(`/client-${i}`, "", CreateFlags.ephemeral);
  }
}

/** An election makes the members and the clients open new connections with the new certificates. */
async function checkElection(): Promise<void> {
  const leader = await ensemble.getLeader();
  leader.signal("SIGSTOP");
  await ensemble.waitUntilFormed(ensemble.getMembersExcept(leader));
  leader.signal("SIGCONT");
  await leader.waitForMode("follower");
  for (const [i, { sessionId, password }] of clients.entries()) {
    const client = new RawClient(await openSocket(getSecurePort(members[i]), issueLeaf(newRoot)));
    await client.connect(sessionTimeoutMs, sessionId, password);
    assert.equal(await client.getEphemeralOwner(`/client-${i}`), sessionId);
  }
  pass("all sessions survive an election under the new root");
}

try {
  await startEnsemble();
  await runStep("replace the leaves", () => replaceLeaves(firstIssuer));
  await runStep("renew the intermediate CA before it expires", async () => {
    const expiryMs = Date.now() + 120_000;
    const { name, key } = firstIssuer;
    const expiringIssuer = createCertificate({
      name,
      key,
      isCa: true,
      issuer: oldRoot,
      notAfter: new Date(expiryMs).toISOString(),
    });
    const leaf = issueLeaf(expiringIssuer);
    await replaceLeaves(expiringIssuer);
    for (const member of members) await waitForOutcome(member, leaf, "accepted");
    await replaceLeaves(firstIssuer);
    await sleep(Math.max(0, expiryMs + 1000 - Date.now()));
    const renewedLeaf = { ...leaf, pem: leaf.keyPem + leaf.certPem + firstIssuer.certPem };
    for (const member of members) await waitForOutcome(member, renewedLeaf, "accepted");
  });
  await runStep("replace the intermediate CA", () => replaceLeaves(issueCa("issuer 2", oldRoot)));
  await runStep("add the new root", () => replaceRoots(oldRoot, newRoot));
  await runStep("move to the new root", () => replaceLeaves(issueCa("issuer 3", newRoot)));
  await runStep("remove the old root", () => replaceRoots(newRoot));
  await checkElection();
} catch (error) {
  fail(error);
}
await ensemble.kill();
finishAndExit(ensemble.dir);
