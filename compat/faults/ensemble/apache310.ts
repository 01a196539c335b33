/**
 * Tests a mixed ensemble with Apache ZooKeeper 3.10.0, configured for TLS as the ZooKeeper guide recommends:
 * secure client ports in the server.N lines, and separate stores for inbound and outbound connections. Each
 * implementation leads once and applies a reconfig that changes the secure client ports. In between, one
 * Zabra member and one ZooKeeper member swap implementations, keeping their data directory and zoo.cfg.
 * Clients write throughout, and all members must end up with the same tree.
 *
 *   npx tsx compat/faults/ensemble/apache310.ts
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { createCertificate } from "../../../test/harness/certificates.ts";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { readConfigZnode, reconfigure } from "../../../test/harness/reconfigure.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { allocatePort, superUser } from "../../harness/server.ts";

const apacheKind = "apache-3.10.0";
const ensemble = await Ensemble.create(["zabra", "zabra", apacheKind], {
  settings: { sslQuorum: true, reconfigEnabled: true },
});
const { dir, members } = ensemble;
const load = new VerifiedLoad(members, createSeededRandom(1), () => undefined, 1);

/**
 * Each certificate is valid only for serverAuth or only for clientAuth, so a connection fails if either side
 * uses the wrong store.
 */
const [serverIdentity, clientIdentity] = (["serverAuth", "clientAuth"] as const).map((usage) => {
  const issuer = createCertificate({ name: `${usage} CA`, isCa: true });
  const hosts = ["127.0.0.1", "localhost"];
  return { ca: issuer.certPem, pem: createCertificate({ issuer, hosts, extendedKeyUsage: [usage] }).pem };
});

function writeTlsStores(): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const [name, content] of [
    ["keyStore", serverIdentity.pem],
    ["trustStore", serverIdentity.ca],
    ["client.keyStore", clientIdentity.pem],
    ["server.trustStore", clientIdentity.ca],
  ]) {
    const file = join(dir, `${name}.pem`);
    writeFileSync(file, content);
    settings[`ssl.${name}.location`] = settings[`ssl.quorum.${name}.location`] = file;
  }
  return settings;
}

async function startEnsemble(): Promise<void> {
  const storeSettings = writeTlsStores();
  for (const member of members) member.securePort = await allocatePort();
  for (const member of members) member.configure(storeSettings);
  // Start the ZooKeeper server first so that it becomes the leader. It has the highest ID, but would
  // otherwise start too slowly to join the first election.
  await members[2].launch();
  await members[2].waitForMode("looking");
  await members[0].start();
  await members[1].launch();
  await ensemble.waitUntilServing();
}

/** Checks that every member serves the expected configuration on the secure port from its `server.N` line. */
async function checkSecurePorts(): Promise<void> {
  const expected = members.map((member) => member.formatServerLine());
  const tls = { ca: serverIdentity.ca, cert: clientIdentity.pem, key: clientIdentity.pem };
  for (const { securePort } of members) {
    await using zk = await connect(`127.0.0.1:${securePort}`, { tls, sessionTimeoutMs: 30_000 });
    await zk.sync();
    assert.deepEqual((await zk.getConfig()).servers, expected);
  }
  const configs = await Promise.all(members.map(({ port }) => readConfigZnode(port)));
  assert.equal(new Set(configs).size, 1, configs.join("\n\n"));
}

/** Changes the secure client ports of all members in one reconfiguration. */
async function moveSecurePorts(leaderKind: string): Promise<void> {
  const { leader } = await ensemble.getRoles();
  assert.equal(leader?.kind, leaderKind, "unexpected leader implementation");
  for (const member of members) member.securePort = await allocatePort();
  const joining = members.map((member) => member.formatServerLine()).join();
  await load.runWhileWriting(async () =>
    assert.equal(await reconfigure(members[0].port, superUser, { joining }), 0),
  );
  await checkSecurePorts();
}

async function restartAs(member: Member, kind: string): Promise<void> {
  await member.stop();
  member.kind = kind;
  await member.launch();
  await ensemble.waitUntilServing();
}

/** Returns the metric names in `mntr`, except for those that depend on the namespaces in use. */
async function getMetricNames({ port }: Member): Promise<string[]> {
  const names = (await sendFourLetterCommand(port, "mntr")).split("\n").map((line) => line.split("\t")[0]);
  return names.filter((name) => !name.includes("namespace"));
}

try {
  await startEnsemble();
  await check("Zabra follows a ZooKeeper 3.10 leader over TLS", checkSecurePorts);
  await check("a ZooKeeper 3.10 leader applies a reconfig that changes the secure client ports", () =>
    moveSecurePorts(apacheKind),
  );
  await check("Zabra and ZooKeeper 3.10 each start from the other's data directory", async () => {
    await load.runWhileWriting(async () => {
      await restartAs(members[2], "zabra");
      const { followers } = await ensemble.getRoles();
      await restartAs(followers[0], apacheKind);
    });
    await checkSecurePorts();
  });
  await check("a Zabra leader applies a reconfig that changes the secure client ports", () =>
    moveSecurePorts("zabra"),
  );
  await check(
    "a Zabra follower reports every mntr metric that a ZooKeeper 3.10 follower reports",
    async () => {
      const { followers } = await ensemble.getRoles();
      const [apacheMetrics, zabraMetrics] = await Promise.all(
        [apacheKind, "zabra"].map((kind) =>
          getMetricNames(followers.filter((follower) => follower.kind === kind)[0]),
        ),
      );
      assert.ok(apacheMetrics.includes("zk_ttl_node_created_count"));
      assert.deepEqual(
        apacheMetrics.filter((name) => !zabraMetrics.includes(name)),
        [],
      );
    },
  );
} catch (error) {
  fail(error);
} finally {
  await ensemble.kill();
}
finishAndExit(dir);
