/**
 * Migrates an ensemble of two Zabra servers and one ZooKeeper server to quorum TLS (or SASL authentication)
 * in steps. Each step is a rolling restart while clients write. Then one server of each implementation
 * presents an invalid certificate (or password) and must be kept out of the ensemble, and every port must
 * reject a plaintext or unauthenticated connection. After each step, all members must have the same tree,
 * containing every acknowledged write, and no session may be lost.
 *
 *   npx tsx compat/faults/ensemble/quorumSecurity.ts tls|sasl [--seed N] [--members zabra,apache,zabra] [--verbose]
 */
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { InitialMessage } from "../../../protocol/records/election.ts";
import { check as runCheck, finishAndExit } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { tlsFixtureDir } from "../../harness/paths.ts";
import type { Settings } from "../../harness/server.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    members: { type: "string", default: "zabra,apache,zabra" },
    verbose: { type: "boolean", default: false },
  },
});
const [mechanismName] = positionals;
if (mechanismName !== "tls" && mechanismName !== "sasl")
  throw new Error("expected one argument: tls or sasl");
/**
 * Maximum write outage during a server restart. It is long enough for one election (up to 3.6 s under 10x CPU
 * overload), but catches a leader that waits the full initLimit (10 s) because no follower connects.
 */
const maxOutageMs = 5_000;

/**
 * A mechanism for securing the quorum and election ports: its migration steps, and the invalid credentials
 * that must be rejected.
 */
interface SecurityMechanism {
  readonly steps: readonly { readonly name: string; readonly settings: Settings }[];
  readonly invalidSettings: Settings;
  readonly invalidProps: readonly string[];
  readonly props: readonly string[];
}

function createTlsMechanism(): SecurityMechanism {
  const keyStoreSettings = {
    "ssl.quorum.keyStore.location": `${tlsFixtureDir}server.p12`,
    "ssl.quorum.keyStore.passwordPath": `${tlsFixtureDir}password.txt`,
    "ssl.quorum.trustStore.location": `${tlsFixtureDir}trust.p12`,
    "ssl.quorum.trustStore.passwordPath": `${tlsFixtureDir}password.txt`,
  };
  const portUnificationSettings = { ...keyStoreSettings, portUnification: "true" };
  const tlsOnlySettings = { ...keyStoreSettings, sslQuorum: "true" };
  return {
    steps: [
      { name: "a rolling restart enables portUnification", settings: portUnificationSettings },
      {
        name: "a rolling restart enables sslQuorum",
        settings: { ...portUnificationSettings, sslQuorum: "true" },
      },
      { name: "a rolling restart disables portUnification", settings: tlsOnlySettings },
    ],
    invalidSettings: {
      ...tlsOnlySettings,
      "ssl.quorum.keyStore.location": `${tlsFixtureDir}stranger.pem`,
      "ssl.quorum.keyStore.passwordPath": "",
    },
    invalidProps: [],
    props: [],
  };
}

function createSaslMechanism(): SecurityMechanism {
  const saslEnabledSettings = { "quorum.auth.enableSasl": "true", "fips-mode": "false" };
  const learnerRequiredSettings = { ...saslEnabledSettings, "quorum.auth.learnerRequireSasl": "true" };
  const serverRequiredSettings = { ...learnerRequiredSettings, "quorum.auth.serverRequireSasl": "true" };
  return {
    steps: [
      { name: "a rolling restart enables quorum.auth.enableSasl", settings: saslEnabledSettings },
      { name: "a rolling restart enables quorum.auth.learnerRequireSasl", settings: learnerRequiredSettings },
      { name: "a rolling restart enables quorum.auth.serverRequireSasl", settings: serverRequiredSettings },
    ],
    invalidSettings: serverRequiredSettings,
    invalidProps: writeJaasFile("guessed"),
    props: writeJaasFile("secret"),
  };
}

/**
 * Writes a JAAS file in which the learner uses the given password, and returns the -D argument that points to
 * it.
 */
function writeJaasFile(password: string): string[] {
  const file = join(dir, `jaas-${password}`);
  const loginModule = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  writeFileSync(
    file,
    `QuorumServer { ${loginModule} user_member="secret"; };\n` +
      `QuorumLearner { ${loginModule} username="member" password="${password}"; };\n`,
  );
  return [`-Djava.security.auth.login.config=${file}`];
}

const random = createSeededRandom(Number(values.seed));
const ensemble = await Ensemble.create(values.members.split(","));
const { dir, members } = ensemble;
// Keep the write concurrency low, because the restarts take a long time and all data is compared after each
// step.
const load = new VerifiedLoad(members, random, log, 1);
const leaderKinds = new Set<string>();
let longestOutageMs = 0;

function log(message: string): void {
  if (values.verbose) process.stdout.write(`${message}\n`);
}

async function check(name: string, run: () => Promise<void>): Promise<void> {
  log(name);
  await runCheck(name, run);
}

async function launch(member: Member, settings: Settings, props: readonly string[]): Promise<void> {
  member.configure(settings);
  member.props = props;
  await member.launch();
}

async function recordLeader(): Promise<void> {
  const { leader } = await ensemble.getRoles();
  if (leader !== undefined) leaderKinds.add(leader.kind);
}

/**
 * Performs a rolling restart while clients write. Returns the longest time without an acknowledged write, in
 * ms.
 */
async function performRollingRestart(settings: Settings, props: readonly string[]): Promise<number> {
  let outageMs = 0;
  await load.runWhileWriting(async () => {
    let lastAckedCount = load.ackedCount;
    let lastAckMs = Date.now();
    const outageTimer = setInterval(() => {
      if (load.ackedCount !== lastAckedCount) lastAckMs = Date.now();
      lastAckedCount = load.ackedCount;
      outageMs = Math.max(outageMs, Date.now() - lastAckMs);
    }, 20);
    try {
      for (const member of members) {
        await member.stop();
        await launch(member, settings, props);
        await member.waitUntilServing();
        await sleep(300);
        await recordLeader();
      }
    } finally {
      clearInterval(outageTimer);
    }
  });
  return outageMs;
}

/**
 * Checks that a member with invalid credentials is kept out while the other members keep serving, and that it
 * rejoins once its credentials are restored.
 */
async function checkMemberRejected(
  member: Member,
  { invalidSettings, invalidProps, props, steps }: SecurityMechanism,
): Promise<void> {
  const otherMembers = members.filter((peer) => peer !== member);
  await member.stop();
  load.members = otherMembers;
  await ensemble.waitUntilServing(otherMembers);
  await load.runWhileWriting(async () => {
    await launch(member, invalidSettings, invalidProps);
    await sleep(3000);
  });
  const mode = await member.getMode();
  await member.stop();
  await launch(member, steps[steps.length - 1].settings, props);
  await member.waitUntilServing();
  load.members = members;
  if (mode !== "looking" && mode !== "unreachable")
    throw new Error(`server ${member.sid} joined as a ${mode} despite invalid credentials`);
  await load.runWhileWriting(() => sleep(200));
}

/**
 * Checks that the port rejects an unauthenticated plaintext connection from a non-member. Sends the same
 * election InitialMessage to both election and quorum ports.
 */
async function assertConnectionRejected(port: number): Promise<void> {
  const socket = connect(port, "127.0.0.1");
  let receivedBytes = 0;
  socket.on("error", () => undefined);
  socket.on("data", (chunk: Buffer) => (receivedBytes += chunk.length));
  const initialMessage = InitialMessage.encode({
    protocolVersion: -65536n,
    sid: 99n,
    addresses: ["127.0.0.1:1"],
  });
  socket.write(Buffer.concat([initialMessage, Buffer.alloc(40)]));
  const timeout = new Promise<string>((resolve) => setTimeout(() => resolve("timeout"), 10_000).unref());
  const closed = new Promise<string>((resolve) => socket.once("close", () => resolve("closed")));
  const outcome = await Promise.race([closed, timeout]);
  socket.destroy();
  if (outcome !== "closed") throw new Error(`port ${port} did not close the connection`);
  // Allow only enough bytes for a TLS alert or a SASL rejection. A vote is at least 44 bytes.
  if (receivedBytes > 32)
    throw new Error(`port ${port} sent ${receivedBytes} bytes to an unauthenticated peer`);
}

async function run(mechanism: SecurityMechanism): Promise<void> {
  await ensemble.start();
  await recordLeader();
  for (const { name, settings } of mechanism.steps) {
    await check(name, async () => {
      const outageMs = await performRollingRestart(settings, mechanism.props);
      longestOutageMs = Math.max(longestOutageMs, outageMs);
      log(`${name}: longest write outage ${outageMs} ms`);
      if (outageMs > maxOutageMs) throw new Error(`writes were unavailable for ${outageMs} ms`);
    });
  }
  for (const member of [members[0], ...members.filter(({ kind }) => kind !== members[0].kind).slice(0, 1)])
    await check(`a member (${member.kind}) with invalid credentials is rejected`, () =>
      checkMemberRejected(member, mechanism),
    );
  await check("each implementation served as leader during the migration", async () => {
    await recordLeader();
    const kinds = new Set(members.map(({ kind }) => kind));
    if (leaderKinds.size < kinds.size) throw new Error(`only ${[...leaderKinds].join()} has been the leader`);
  });
  for (const member of members)
    await check(`server ${member.sid} (${member.kind}) rejects an unauthenticated peer`, async () => {
      await assertConnectionRejected(member.electionPort);
      if ((await member.getMode()) === "leader") await assertConnectionRejected(member.quorumPort);
    });
  await check("the ensemble still accepts writes after rejecting unauthenticated peers", () =>
    load.runWhileWriting(() => sleep(200)),
  );
}

process.stdout.write(`${mechanismName}, seed ${values.seed}, members ${values.members}\n`);
try {
  await run(mechanismName === "tls" ? createTlsMechanism() : createSaslMechanism());
} finally {
  await ensemble.kill();
}
process.stdout.write(`${load.ackedCount} writes acknowledged; longest write outage ${longestOutageMs} ms\n`);
finishAndExit(dir);
