import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createCertificate } from "../../../test/harness/certificates.ts";
import { RawClient } from "../../../test/harness/rawClient.ts";
import { report } from "../../../test/harness/results.ts";
import { corruptByteSilently } from "../../../test/harness/silentCorruption.ts";
import type { Ensemble } from "../../harness/ensemble.ts";
import { repoRoot } from "../../harness/paths.ts";
import { allocatePort, type Server } from "../../harness/server.ts";
import type { Scenario, ScenarioContext } from "./scenario.ts";

/** The longest `for` of an alert that pages, in scrape intervals, with a margin. */
const longestPageDelayIntervals = 22;

/** Stops a server, changes its files, and starts it again. */
export async function restart(server: Server, change = (): void => undefined): Promise<void> {
  await server.stop();
  change();
  await server.start();
}

/** The address in the ACL of each marker, which a scenario can corrupt without changing any permission. */
export const markerAclId = "192.0.2.10";

/** Creates a znode whose data is its path followed by " data", and waits until all members have logged it. */
export async function writeMarker(
  context: ScenarioContext,
  ensemble: Ensemble,
  path: string,
): Promise<string> {
  const marker = `${path} data`;
  for (const [i, member] of ensemble.members.entries()) {
    const zk = await context.connect(member);
    if (i === 0)
      await zk.create(path, marker, {
        acl: [
          { scheme: "world", id: "anyone", perms: "cdrwa" },
          { scheme: "ip", id: markerAclId, perms: "w" },
        ],
      });
    await zk.close();
  }
  return marker;
}

const rollingRestart: Scenario = async (context) => {
  const ensemble = await context.startEnsemble();
  for (const member of [...ensemble.members, ...ensemble.members.toReversed()]) {
    await restart(member);
    await ensemble.waitUntilFormed();
    await writeMarker(context, ensemble, `/${member.sid}-${member.launches.length}`);
    await context.waitUntilScraped();
  }
  await sleep(longestPageDelayIntervals * context.prometheus.intervalMs);
  const pages = await context.listFiredAlerts('severity="page"');
  report(pages.length === 0, `two healthy rolling restarts page nobody ${JSON.stringify(pages)}`);
  const follower = await ensemble.waitForFollower();
  await context.prove(
    ["ZooKeeperFollowerMissing"],
    () => follower.kill(),
    () => follower.start(),
  );
  const laterPages = await context.listFiredAlerts('severity="page"');
  report(
    laterPages.join() === "ZooKeeperDown",
    `a member that stays down pages ${JSON.stringify(laterPages)}`,
  );
};

const outages: Scenario = async (context) => {
  const ensemble = await context.startEnsemble();
  const majority = ensemble.members.slice(1);
  await context.prove(
    ["ZooKeeperDown", "ZooKeeperNoLeader", "ZooKeeperNotReady"],
    () => ensemble.kill(majority),
    () => ensemble.start(majority),
  );
  const causeElections = async (): Promise<void> => {
    for (let count = 0; count < 4; count++) {
      await ensemble.kill(majority);
      await ensemble.members[0].waitForMode("looking");
      await ensemble.start(majority);
      await ensemble.waitUntilFormed();
    }
  };
  await context.prove(["ZooKeeperElections"], causeElections, () => undefined);
};

const slowDisks: Scenario = async (context) => {
  const library = join(context.dir, "preload.so");
  const source = join(repoRoot, "compat/faults/matrix/machines/preload.c");
  execFileSync("gcc", ["-shared", "-fPIC", "-O2", "-o", library, source, "-ldl"]);
  // The delay is the first field of `struct control`.
  const controlFile = join(context.dir, "control");
  writeFileSync(controlFile, new Int32Array(16));
  const setSyncDelay = (ms: number): void => writeFileSync(controlFile, Int32Array.of(ms), { flag: "r+" });
  const ensemble = await context.startEnsemble({
    prefix: ["env", `LD_PRELOAD=${library}`, `MATRIX_DISK=${context.dir}`],
    settings: { snapCount: 10_000_000 },
  });
  const leader = await ensemble.getLeader();
  const zk = await context.connect(leader, { sessionTimeoutMs: 40_000 });
  let isLoaded = true;
  const write = async (): Promise<void> => {
    while (isLoaded) await zk.set("/", "").catch(() => undefined);
  };
  context.addCleanup(() => (isLoaded = false));
  await context.prove(
    ["ZooKeeperSlowDisk", "ZooKeeperSlowWrites", "ZooKeeperRequestsWait"],
    () => {
      setSyncDelay(1500);
      for (let count = 0; count < 1500; count++) void write();
    },
    () => {
      isLoaded = false;
      setSyncDelay(0);
    },
  );
};

const connectionLeak: Scenario = async (context) => {
  const ensemble = await context.startEnsemble({
    prefix: ["prlimit", "--nofile=1024"],
    settings: { maxClientCnxns: 0, maxSessionTimeout: 3_600_000 },
  });
  const clients: RawClient[] = [];
  const leak = async (port: number, count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const client = await RawClient.open(port);
      clients.push(client);
      if (!(await client.connect(3_600_000).catch(() => false))) return;
    }
  };
  const closeAll = (): void => clients.splice(0).forEach((client) => client.close());
  context.addCleanup(closeAll);
  // The alert must fire while the server still accepts clients.
  const [member, limitedMember] = ensemble.members;
  await context.prove(["ZooKeeperFilesRunOut"], () => leak(member.port, 750), closeAll);
  await restart(limitedMember, () => limitedMember.configure({ maxClientCnxns: 60 }));
  await context.waitUntilScraped();
  await context.prove(["ZooKeeperRefusesClients"], () => leak(limitedMember.port, 61), closeAll);
};

const growingSubtree: Scenario = async (context) => {
  const limitBytes = 128 * 2 ** 20;
  const server = await context.startStandalone({ environment: { SERVER_JVMFLAGS: `-Xmx${limitBytes}` } });
  const zk = await context.connect(server);
  const paths: string[] = [];
  const getUsedBytes = async (): Promise<number> => {
    const response = await fetch(`http://127.0.0.1:${server.settings["metricsProvider.httpPort"]}/metrics`);
    return Number(/^zabra_memory_used_bytes\{limit="java_heap",?\} (\S+)/m.exec(await response.text())?.[1]);
  };
  const getDataBytes = (): number => paths.length * 500_000;
  const baseBytes = await getUsedBytes();
  await context.prove(
    ["ZooKeeperHeapFull"],
    async () => {
      while (baseBytes + getDataBytes() < 0.84 * limitBytes)
        paths.push(await zk.create(`/${paths.length}`, new Uint8Array(500_000)));
    },
    async () => {
      // The alert must fire before writes fail.
      await zk.create("/accepted");
      for (const path of paths) await zk.delete(path);
    },
  );
};

const corruptData: Scenario = async (context) => {
  const ensemble = await context.startEnsemble();
  const [firstMember, secondMember] = (await ensemble.getRoles()).followers;
  const marker = await writeMarker(context, ensemble, "/marker");
  const versionDir = join(firstMember.dataDir, "version-2");
  const flipBit = (): void => {
    for (const name of readdirSync(versionDir).filter((fileName) => fileName.startsWith("log."))) {
      const bytes = readFileSync(join(versionDir, name));
      if (bytes.includes(marker)) bytes[bytes.indexOf(marker)] ^= 1;
      writeFileSync(join(versionDir, name), bytes);
    }
  };
  await context.prove(
    ["ZooKeeperRepaired"],
    () => restart(firstMember, flipBit),
    () => restart(firstMember, () => rmSync(join(versionDir, "repairs"))),
  );
  await context.prove(
    ["ZooKeeperTreesDiffer"],
    () => restart(secondMember, () => corruptByteSilently(secondMember.dataDir, "log", marker)),
    () => undefined,
  );
};

const certificates: Scenario = async (context) => {
  const keyStore = join(context.dir, "store.pem");
  const install = (days: number): void => {
    const notAfter = new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);
    writeFileSync(keyStore, createCertificate({ notBefore: "2020", notAfter, hosts: ["localhost"] }).pem);
  };
  install(90);
  const server = await context.startStandalone({
    settings: {
      secureClientPort: await allocatePort(),
      secureClientPortAddress: "127.0.0.1",
      "ssl.keyStore.location": keyStore,
      "ssl.clientAuth": "none",
    },
  });
  const restartWith = (days: number) => (): Promise<void> => restart(server, () => install(days));
  await context.prove(["ZooKeeperCertificateEnds"], restartWith(5), restartWith(90));
  await context.prove(["ZooKeeperCertificateExpired"], restartWith(-2), restartWith(90));
};

export const serverScenarios = {
  rollingRestart,
  outages,
  slowDisks,
  connectionLeak,
  growingSubtree,
  corruptData,
  certificates,
};
