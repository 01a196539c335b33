// Checks that tenants are isolated from each other. Clients with digest, x509 and no credentials use all
// members of an ensemble at once over each transport, while slow readers stall and the leader is killed. Each
// reply and watch event is checked against the ACLs and the bytes written. The first violation ends the run.
//   npx tsx compat/faults/tenants/check.ts [--no-poison]
// --no-poison runs the servers as in production, without ZABRA_TEST_POISON. To check another build, set
// ZABRA_PROGRAM to its dist/bin/zabra.js. Needs Linux and Python 3.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { createCertificate } from "../../../test/harness/certificates.ts";
import { sendHttpRequest } from "../../../test/harness/httpClient.ts";
import { poll } from "../../../test/harness/poll.ts";
import { RawClient, requests } from "../../../test/harness/rawClient.ts";
import { fail, finishAndExit, pass } from "../../../test/harness/results.ts";
import { Ensemble } from "../../harness/ensemble.ts";
import { allocatePort } from "../../harness/server.ts";
import { outcomes, sessionTimeoutMs, TenantClient, type ClientListener } from "./client.ts";
import { ca, encodeValue, History, rootPath, tenants, znodes, type Tenant } from "./model.ts";
import { startRelay } from "./relay.ts";
import { getServerPort, transports, type Transport } from "./transports.ts";
import {
  connect,
  fillOutputQueue,
  sendEqualSizedWrites,
  sendRandomRequests,
  transferLargeValue,
  waitFor,
} from "./workloads.ts";

const { alice, bobby, carol, david, anonymous } = tenants;
/** The clients of each member. The first tenant of each transport also has a slow reader. */
const tenantsByTransport: Record<Transport, readonly Tenant[]> = {
  tcp: [alice, bobby, anonymous],
  tls: [carol, david, alice, anonymous],
  ws: [bobby, alice, anonymous],
  wss: [david, carol],
};
const minRequestsInFlight = 5;
const stepTimeoutMs = 120_000;

const { values: flags } = parseArgs({ options: { "no-poison": { type: "boolean", default: false } } });
const ensemble = await Ensemble.create(["zabra", "zabra", "zabra"], {
  profile: "plain",
  hasAdminServer: true,
  environment: { ZABRA_TEST_POISON: flags["no-poison"] ? "0" : "1" },
  settings: {
    tickTime: 2000,
    maxSessionTimeout: sessionTimeoutMs,
    maxClientCnxns: 0,
    preAllocSize: 1024,
    secureClientPortAddress: "127.0.0.1",
    "ssl.clientAuth": "want",
    "zabra.console": true,
    "admin.portUnification": true,
    "admin.needClientAuth": true,
  },
});
const { members } = ensemble;
const [keyStore, trustStore] = ["server.pem", "ca.pem"].map((name) => join(ensemble.dir, name));
writeFileSync(keyStore, createCertificate({ name: "server", issuer: ca, hosts: ["127.0.0.1"] }).pem);
writeFileSync(trustStore, ca.certPem);
for (const { settings } of members) {
  settings["secureClientPort"] = await allocatePort();
  for (const prefix of ["ssl", "ssl.quorum"]) {
    settings[`${prefix}.keyStore.location`] = keyStore;
    settings[`${prefix}.trustStore.location`] = trustStore;
  }
}
const relay = await startRelay(members.flatMap((m) => transports.map((t) => getServerPort(m, t))));

/** What happened in the current step. */
const seenOutcomes = new Set<string>();
const disconnectedClients = new Set<string>();
let checkedCount = 0;

const history = new History();
const listener: ClientListener = {
  onOutcome({ options: { transport, member } }, outcome) {
    if (!outcome.startsWith("1 MB")) checkedCount++;
    seenOutcomes.add(`${outcome} over ${transport} on server ${member.sid}`);
  },
  onViolation: abort,
  onDisconnect: ({ name }) => void disconnectedClients.add(name),
};
/** The clients of each member and transport. */
const groups = members.flatMap((member) =>
  transports.map((transport) => {
    const port = getServerPort(member, transport);
    const createClient = (tenant: Tenant, clientPort: number, hasRecursiveWatch: boolean): TenantClient =>
      new TenantClient({ tenant, member, transport, port: clientPort, hasRecursiveWatch }, history, listener);
    const groupTenants = tenantsByTransport[transport];
    return {
      name: `over ${transport} on server ${member.sid}`,
      clients: groupTenants.map((tenant, i) => createClient(tenant, port, i === groupTenants.length - 1)),
      createSlowReader: () => createClient(groupTenants[0], relay.getPort(port), false),
    };
  }),
);
const clients = groups.flatMap((group) => group.clients);
let slowReaders: readonly TenantClient[] = [];

function abort(error: unknown): never {
  fail(error);
  finishAndExit(ensemble.dir);
}

function abortIfCrashed(): void {
  const member = members.find(({ hasCrashed }) => hasCrashed);
  if (member === undefined) return;
  const lastLines = member.readLog().trimEnd().split("\n").slice(-3);
  abort(`server ${member.sid} has crashed; its log ends with:\n${lastLines.join("\n")}`);
}

function getEpoch(): number {
  return Math.max(...members.map((member) => member.readEpoch()));
}

/** The result also changes if a member loses contact with its leader and then returns to the same leader. */
async function describeElections(): Promise<string> {
  const counts = await Promise.all(members.map((member) => member.getMetric("looking_count")));
  return `epoch ${getEpoch()}, elections ${counts.join()}`;
}

/** Runs a step, which returns its description. Only an election excuses a disconnect. */
async function runStep(step: () => Promise<string>): Promise<void> {
  const [startMs, elections] = [performance.now(), await describeElections()];
  seenOutcomes.clear();
  disconnectedClients.clear();
  checkedCount = 0;
  const timer = setTimeout(() => {
    const names = [...clients, ...slowReaders].filter((c) => c.pendingCount > 0).map(({ name }) => name);
    abort(`${step.name} timed out; clients that wait for a reply: ${names.join(", ") || "none"}`);
  }, stepTimeoutMs);
  const description = await step();
  clearTimeout(timer);
  abortIfCrashed();
  if (disconnectedClients.size > 0 && (await describeElections()) === elections)
    assert.fail(`disconnected without an election: ${[...disconnectedClients].join(", ")}`);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  pass(`${description} (${checkedCount} replies and events, ${seconds} s)`);
}

async function createZnodes(): Promise<void> {
  const client = await RawClient.openSession((await ensemble.waitUntilFormed()).port);
  await client.create(rootPath);
  const results = znodes.map((znode) => {
    const write = history.createWrite(znode.owner, znode);
    history.recordVersion(write, 0);
    return client.execute(requests.create(znode.path, encodeValue(write), 0, znode.acl));
  });
  await Promise.all(results);
  await client.closeSession();
}

/** Runs `action` under random load, which starts with a value of 1 MB for each member and transport. */
async function runUnderLoad<T>(action: () => Promise<T>): Promise<T> {
  const load = { isRunning: true };
  const loops = groups.flatMap((group) =>
    group.clients.map(async (client, i) => {
      if (i === 0) await transferLargeValue(client);
      while (load.isRunning) await sendRandomRequests(client);
    }),
  );
  const [result] = await Promise.all([action().finally(() => (load.isRunning = false)), ...loops]);
  return result;
}

/**
 * Runs `action` while the servers have queued output for every slow reader, and then resumes the readers.
 * Returns whether all readers received all of their replies.
 */
async function runWithStalledReaders(action?: () => Promise<void>): Promise<boolean> {
  // On a busy machine, an election can disconnect a reader before its output is queued.
  const replies = await waitFor("the servers queue output for every slow reader", async () => {
    // Use new connections, because the kernel enlarges the send buffer once a reader has made progress.
    slowReaders = groups.map((group) => group.createSlowReader());
    await Promise.all(slowReaders.map(connect));
    await relay.execute("stall");
    const stalls = await Promise.all(slowReaders.map(fillOutputQueue));
    if (stalls.every((stall) => stall !== null)) return stalls.flat();
    await relay.execute("resume");
    return false;
  });
  await action?.();
  await relay.execute("resume");
  return (await Promise.all(replies)).every(Boolean);
}

async function checkEqualSizedWrites(): Promise<string> {
  await Promise.all(clients.map(connect));
  for (const group of groups) await sendEqualSizedWrites(group.clients);
  return "consecutive writes of equal size are each checked against their own sender";
}

async function checkConcurrentTenants(): Promise<string> {
  const requiredOutcomes = groups.flatMap(({ name }) => outcomes.map((outcome) => `${outcome} ${name}`));
  const findMissing = (): string[] => requiredOutcomes.filter((outcome) => !seenOutcomes.has(outcome));
  await runUnderLoad(async () => {
    await waitFor("every slow reader receives its queued output", () => runWithStalledReaders());
    await poll(() => findMissing().length === 0, { timeoutMs: 30_000, intervalMs: 50 });
  });
  assert.ok(findMissing().length === 0, `not exercised: ${findMissing().join(", ")}`);
  return `${clients.length} clients and ${slowReaders.length} stalled readers receive only correct output`;
}

async function checkLeaderKill(): Promise<string> {
  const epoch = getEpoch();
  let pendingCount = 0;
  await runUnderLoad(() =>
    runWithStalledReaders(async () => {
      const leader = await ensemble.waitUntilFormed();
      const hasRequestsInFlight = (): boolean => {
        pendingCount = clients.reduce((sum, client) => sum + client.pendingCount, 0);
        return pendingCount >= minRequestsInFlight;
      };
      await poll(hasRequestsInFlight, { timeoutMs: 30_000, intervalMs: 1 });
      await leader.kill();
      await ensemble.waitUntilFormed(ensemble.getMembersExcept(leader));
      await leader.start();
    }),
  );
  assert.ok(pendingCount >= minRequestsInFlight, `not exercised: only ${pendingCount} requests in flight`);
  assert.ok(getEpoch() > epoch, "no new leader was elected");
  return `the leader is killed with ${pendingCount} requests in flight, and rejoins`;
}

async function checkFinalValues(): Promise<string> {
  const readAll = async (client: TenantClient): Promise<boolean> => {
    const ownZnodes = znodes.filter(({ owner }) => owner === client.options.tenant);
    if (!(await client.connect()) || !(await client.sync())) return false;
    return (await Promise.all(ownZnodes.map((znode) => client.getData(znode)))).every(Boolean);
  };
  const owners = members.flatMap((member) =>
    Object.values(tenants).flatMap(
      (tenant) => clients.find(({ options }) => options.member === member && options.tenant === tenant) ?? [],
    ),
  );
  await Promise.all(owners.map((client) => waitFor(`${client.name} reads`, () => readAll(client))));
  return "every member has the latest value of every znode";
}

/** One member has rebuilt its tree from disk by now. test/console/callerIdentity.test.ts has more callers. */
async function checkOperatorInterfaces(): Promise<string> {
  for (const { sid, adminPort } of members)
    for (const { name, credentials, certificate } of Object.values<Tenant>(tenants)) {
      const authorization = certificate ? "x509" : credentials === undefined ? "ip" : `digest ${credentials}`;
      const tls = certificate && { isTls: true, ca: ca.certPem, key: certificate.pem, cert: certificate.pem };
      for (const [command, method] of [
        ["snapshot", "GET"],
        ["restore", "POST"],
      ]) {
        const options = { ...tls, method, headers: { authorization } };
        const { status, body } = await sendHttpRequest(adminPort, `/commands/${command}`, options);
        const request = `${command} by ${name} on server ${sid}`;
        assert.equal(status, 403, request);
        assert.match(body, /the ACL of at least one znode/, request);
      }
    }
  return "no tenant can download or replace all data through any member";
}

try {
  await ensemble.start();
  setInterval(abortIfCrashed, 100);
  await createZnodes();
  const isolationSteps = [checkEqualSizedWrites, checkConcurrentTenants];
  for (const step of [
    ...isolationSteps,
    checkLeaderKill,
    ...isolationSteps,
    checkFinalValues,
    checkOperatorInterfaces,
  ])
    await runStep(step);
} catch (error) {
  abortIfCrashed();
  fail(error);
}
await ensemble.kill();
finishAndExit(ensemble.dir);
