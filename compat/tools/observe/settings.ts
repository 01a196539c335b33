import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { readConfigZnode } from "../../../test/harness/reconfigure.ts";
import type { Member } from "../../harness/ensemble.ts";
import { controlKind, tlsFixtureDir } from "../../harness/paths.ts";
import { reconfigureWithRetry } from "../../harness/reconfig.ts";
import type { Settings } from "../../harness/server.ts";
import { assertObserveFails, assertRejected } from "./badInput.ts";
import { WriteLoad } from "./clients.ts";
import { assertEqual, assertTrue, createTempDir, type Check } from "./harness.ts";
import { Observer } from "./observer.ts";
import { ProductionEnsemble } from "./productionEnsemble.ts";

/*
 * Checks against ensembles with non-default settings: reconfiguration, quorum security and observer masters.
 */

const loopbackHosts = ["127.0.0.1", "127.0.0.1", "127.0.0.1"];
export const reconfigSettings = { reconfigEnabled: "true", standaloneEnabled: "false" };

function createConfigArgs(settings: Settings): string[] {
  const file = join(createTempDir("config"), "observe.cfg");
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`);
  writeFileSync(file, lines.join(""));
  return ["--config", file];
}

async function startAndVerifyObserver(
  ensemble: ProductionEnsemble,
  args: readonly string[],
): Promise<Observer> {
  const observer = await Observer.start(ensemble.getConnectString(), { args });
  const load = await WriteLoad.start(ensemble.members);
  await observer.waitForMoreComparisons();
  await load.stop();
  await observer.assertSameTree(ensemble);
  return observer;
}

/**
 * Reconfigures the ensemble until a newly added server is the leader. The observer can only find that server
 * through the updated member list.
 */
async function checkMembershipChanges(kind: string): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive({ kind, settings: reconfigSettings });
  const { members } = ensemble;
  const observer = await Observer.start(ensemble.getConnectString());
  assertTrue(
    /^Mode: observer$/m.test(await sendFourLetterCommand(observer.port, "srvr")),
    "srvr does not report observer mode",
  );
  const load = await WriteLoad.start(members, 20);
  const newMember = await ensemble.createMember(4, kind);
  await ensemble.configure(newMember, [...members, newMember]);
  members.push(newMember);
  await newMember.start();
  const pickMember = (): Member => newMember;
  await reconfigureWithRetry(pickMember, { joining: newMember.formatServerLine() }, () => undefined);
  for (
    let leader = await ensemble.waitForLeader();
    leader !== newMember;
    leader = await ensemble.waitForLeader()
  ) {
    await load.waitForWrites(20);
    await observer.waitForCatchUp(ensemble);
    await reconfigureWithRetry(pickMember, { leaving: String(leader.sid) }, () => undefined);
    await leader.kill();
    members.splice(members.indexOf(leader), 1);
  }
  await load.waitForWrites(20);
  await observer.waitForMoreComparisons();
  await load.stop();
  // Pass credentials if all servers from the connect string are down, because the observer then cannot verify
  // that anonymous clients have read access.
  const credentials = readFileSync(String(observer.firstLine["login"]), "utf8").trim();
  await observer.assertSameTree(ensemble, members.length === 1 ? credentials : undefined);
  assertTrue(
    !(await readConfigZnode(newMember.port)).includes("server.254"),
    "the observer was added to the configuration",
  );
  await observer.stop();
}

async function checkPicksUnusedServerId(): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive({
    kind: controlKind,
    settings: reconfigSettings,
  });
  const listedObserver = await ensemble.createMember(254, controlKind);
  const pickMember = (): Member => ensemble.members[0];
  await reconfigureWithRetry(
    pickMember,
    { joining: listedObserver.formatServerLine("observer") },
    () => undefined,
  );
  const observer = await Observer.start(ensemble.getConnectString());
  assertEqual(observer.firstLine["id"], 253, "the observer's ID when 254 is in use");
  await observer.stop();
}

/**
 * The observer must exit if it is added as a voter, because it would count toward the quorum size but never
 * vote.
 */
async function checkAddedAsVoter(): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive({
    kind: controlKind,
    settings: reconfigSettings,
  });
  const observer = await Observer.start(ensemble.getConnectString());
  const voter = await ensemble.createMember(254, "zabra");
  await reconfigureWithRetry(
    () => ensemble.members[0],
    { joining: voter.formatServerLine() },
    () => undefined,
  );
  await assertRejected(observer, [/voter/]);
  await WriteLoad.start(ensemble.members);
}

async function checkObserverMaster(kind: string): Promise<void> {
  const hosts = ["127.0.0.11", "127.0.0.12", "127.0.0.13"];
  const settings = { observerMasterPort: "2191" };
  const ensemble = await ProductionEnsemble.startExclusive({ kind, hosts, settings });
  const leader = await ensemble.waitForLeader();
  const countLeaderLogMentions = (): number => leader.readLog().match(/sid: 254|server 254/g)?.length ?? 0;
  const observer = await startAndVerifyObserver(ensemble, createConfigArgs(settings));
  assertEqual(countLeaderLogMentions(), 0, "lines in the leader's log that mention the observer");
  assertEqual(observer.firstLine["leader"], leader.sid, "the leader in the first line");
  await observer.stop();
}

async function checkQuorumTls(kind: string): Promise<void> {
  const settings = {
    sslQuorum: "true",
    "ssl.quorum.keyStore.location": `${tlsFixtureDir}server.p12`,
    "ssl.quorum.keyStore.passwordPath": `${tlsFixtureDir}password.txt`,
    "ssl.quorum.trustStore.location": `${tlsFixtureDir}trust.p12`,
    "ssl.quorum.trustStore.passwordPath": `${tlsFixtureDir}password.txt`,
  };
  const ensemble = await ProductionEnsemble.startExclusive({ kind, hosts: loopbackHosts, settings });
  await (await startAndVerifyObserver(ensemble, createConfigArgs(settings))).stop();
  await assertObserveFails(ensemble.getConnectString(), [/TLS/, /--config/]);
  const untrustedSettings = {
    ...settings,
    "ssl.quorum.keyStore.location": `${tlsFixtureDir}stranger.pem`,
    "ssl.quorum.keyStore.passwordPath": "",
  };
  await assertObserveFails(
    ensemble.getConnectString(),
    [/TLS|certificate/],
    createConfigArgs(untrustedSettings),
  );
}

function createJaasArg(password: string): string {
  const file = join(createTempDir("jaas"), "jaas.conf");
  const loginModule = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  const sections = [
    `QuorumServer { ${loginModule} user_member="secret"; };\n`,
    `QuorumLearner { ${loginModule} username="member" password="${password}"; };\n`,
  ];
  writeFileSync(file, sections.join(""));
  return `-Djava.security.auth.login.config=${file}`;
}

async function checkQuorumSasl(kind: string): Promise<void> {
  const settings = {
    "quorum.auth.enableSasl": "true",
    "quorum.auth.learnerRequireSasl": "true",
    "quorum.auth.serverRequireSasl": "true",
    "fips-mode": "false",
  };
  const ensemble = await ProductionEnsemble.startExclusive({
    kind,
    hosts: loopbackHosts,
    settings,
    props: [createJaasArg("secret")],
  });
  await (
    await startAndVerifyObserver(ensemble, [...createConfigArgs(settings), createJaasArg("secret")])
  ).stop();
  await assertObserveFails(ensemble.getConnectString(), [/require SASL authentication/, /--config/]);
  await assertObserveFails(
    ensemble.getConnectString(),
    [/SASL|password/],
    [...createConfigArgs(settings), createJaasArg("guessed")],
  );
}

/**
 * Checks that --server supplies the member list, which ZooKeeper 3.4 does not expose if the `conf` command is
 * disabled.
 */
async function checkServerOption(): Promise<void> {
  const settings = { "4lw.commands.whitelist": "srvr" };
  const ensemble = await ProductionEnsemble.startExclusive({ kind: "apache-3.4.14", settings });
  await assertObserveFails(ensemble.getConnectString(), [/--server/]);
  const args = ensemble.members.flatMap(({ sid, peerAddress }) => ["--server", `${sid}=${peerAddress}`]);
  await (await startAndVerifyObserver(ensemble, args)).stop();
}

/** Observes servers that were just upgraded from 3.4, some of which do not have /zookeeper/config. */
async function checkAfterUpgrade(): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive({
    kind: "apache-3.4.14",
    settings: { "snapshot.trust.empty": "true" },
  });
  const load = await WriteLoad.start(ensemble.members);
  await load.stop();
  await ensemble.kill();
  for (const member of ensemble.members) {
    member.kind = controlKind;
    await member.launch();
  }
  await ensemble.waitUntilServing();
  const leader = await ensemble.waitForLeader();
  const observer = await Observer.start(`127.0.0.1:${leader.port},${ensemble.getConnectString()}`);
  await WriteLoad.start(ensemble.members);
  await observer.waitForMoreComparisons();
  await observer.stop();
}

function createChecks(name: string, kinds: readonly string[], run: (kind: string) => Promise<void>): Check[] {
  return kinds.map((kind) => ({ name: `settings ${kind}: ${name}`, run: () => run(kind) }));
}

export const settingsChecks: Check[] = [
  ...createChecks(
    "follows membership changes",
    [controlKind, "apache-3.6.4", "zabra"],
    checkMembershipChanges,
  ),
  ...createChecks("uses the highest unused server ID", [controlKind], checkPicksUnusedServerId),
  ...createChecks("exits when it is added as a voter", [controlKind], checkAddedAsVoter),
  ...createChecks(
    "syncs from a follower through observerMasterPort",
    [controlKind, "zabra"],
    checkObserverMaster,
  ),
  ...createChecks(
    "connects with quorum TLS only if it has a trusted certificate",
    [controlKind, "zabra"],
    checkQuorumTls,
  ),
  ...createChecks(
    "connects with quorum SASL only if it has valid credentials",
    [controlKind, "apache-3.4.14", "zabra"],
    checkQuorumSasl,
  ),
  ...createChecks(
    "reads the member list from --server if the conf command is disabled",
    ["apache-3.4.14"],
    checkServerOption,
  ),
  ...createChecks("observes an ensemble that was upgraded from 3.4", [controlKind], checkAfterUpgrade),
];
