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
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { createCertificate } from "../../../test/harness/certificates.ts";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { readConfigZnode, reconfigure } from "../../../test/harness/reconfigure.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { superUser } from "../data-directories/dumpTree.ts";
import { createSeededRandom } from "../data-directories/roundSettings.ts";
import { EnsembleMember, LoadedEnsemble } from "./members.ts";

const apacheKind = "apache-3.10.0";
const dir = mkdtempSync(join(tmpdir(), "zabra-apache310-"));
const members = ["zabra", "zabra", apacheKind].map((kind, i) => new EnsembleMember(dir, i + 1, kind));
const ensemble = new LoadedEnsemble(members, createSeededRandom(1), () => undefined, 1);
const serverLines = new Map<EnsembleMember, string>();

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
  const settings = { ...writeTlsStores(), sslQuorum: "true", reconfigEnabled: "true" };
  for (const member of members) {
    member.port = await findFreePort();
    const [quorumPort, electionPort, securePort] = [
      await findFreePort(),
      await findFreePort(),
      await findFreePort(),
    ];
    serverLines.set(
      member,
      `127.0.0.1:${quorumPort}:${electionPort}:participant;127.0.0.1:${member.port};127.0.0.1:${securePort}`,
    );
  }
  const serverSettings = Object.fromEntries(
    [...serverLines].map(([{ sid }, line]) => [`server.${sid}`, line]),
  );
  for (const member of members) await member.prepare({ ...settings, ...serverSettings });
  // Start the ZooKeeper server first so that it becomes the leader. It has the highest ID, but would
  // otherwise start too slowly to join the first election.
  await members[2].launch();
  await members[2].server?.waitUntilServing(/not currently serving/);
  await members[0].launch();
  await members[0].waitUntilServing();
  await members[1].launch();
  await Promise.all(members.map((member) => member.waitUntilServing()));
}

/** Checks that every member serves the expected configuration on the secure port from its `server.N` line. */
async function checkSecurePorts(): Promise<void> {
  const expected = [...serverLines].map(([{ sid }, line]) => `server.${sid}=${line}`);
  const tls = { ca: serverIdentity.ca, cert: clientIdentity.pem, key: clientIdentity.pem };
  for (const line of serverLines.values()) {
    await using zk = await connect(line.split(";")[2], { tls, sessionTimeoutMs: 30_000 });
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
  for (const [member, line] of serverLines)
    serverLines.set(member, line.replace(/\d+$/, String(await findFreePort())));
  const joining = [...serverLines].map(([{ sid }, line]) => `server.${sid}=${line}`).join();
  await ensemble.runWhileWriting(async () =>
    assert.equal(await reconfigure(members[0].port, superUser, { joining }), 0),
  );
  await checkSecurePorts();
}

async function restartAs(member: EnsembleMember, kind: string): Promise<void> {
  await member.server?.stop();
  member.kind = kind;
  await member.launch();
  await Promise.all(members.map((member) => member.waitUntilServing()));
}

/** Returns the metric names in `mntr`, except for those that depend on the namespaces in use. */
async function getMetricNames({ port }: EnsembleMember): Promise<string[]> {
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
    await ensemble.runWhileWriting(async () => {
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
  for (const member of members) await member.server?.kill();
}
finishAndExit(dir);
