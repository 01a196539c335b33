import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { median } from "../../../../bench/table.ts";
import { createCertificate } from "../../../../test/harness/certificates.ts";
import { Code, RawClient, requests } from "../../../../test/harness/rawClient.ts";
import type { Settings } from "../../../harness/server.ts";
import { clearRules, countMatchedPackets, dropPackets } from "../machines/firewall.ts";
import type { Machine } from "../machines/machine.ts";
import type { NameServer } from "../machines/nameServer.ts";
import { withBandwidthLimit, withPacketDelay } from "../machines/slowLinks.ts";
import { formatSeconds } from "../report.ts";
import { injectDiskFault } from "./diskFaults.ts";
import type { Fault, FaultContext, Faults } from "./fault.ts";

/** One tick less than the usual `syncLimit`. */
const diskStallMs = 8000;
/** The JVM caches a lookup for 30 s. */
const dnsCacheMs = 31_000;

type SelectTargets = (context: FaultContext) => readonly Machine[];

function createDiskStall(selectTargets: SelectTargets): Fault {
  return {
    durationMs: diskStallMs,
    async inject(context) {
      const stallContext = { ...context, waitFaultDuration: () => sleep(diskStallMs) };
      const count = await injectDiskFault(stallContext, selectTargets(context), ["isStuck", 1], "stuckCount");
      return `${count} syncs stalled`;
    },
  };
}

export function createLeaderPauses(count: number, pauseMs: number): Fault {
  return {
    durationMs: pauseMs,
    maxElections: 1,
    async inject({ leader }) {
      for (let i = 0; i < count; i++) {
        await leader.pause(pauseMs);
        await sleep(200);
      }
      return `the leader was paused for ${count} x ${pauseMs} ms`;
    },
  };
}

function createSlowLinks(selectTargets: SelectTargets, roundTripMs: number, lossPercent: number): Fault {
  return {
    requiredCommands: ["nft"],
    async inject(context) {
      const { cluster, waitFaultDuration } = context;
      const targets = selectTargets(context);
      for (const member of targets) dropPackets(member, lossPercent);
      const delayedCount = await withPacketDelay(cluster.members, targets, roundTripMs, waitFaultDuration);
      const lostCount = targets.reduce((sum, member) => sum + countMatchedPackets(member), 0);
      targets.forEach(clearRules);
      if (lostCount === 0) throw new Error("no packet was lost");
      return `${delayedCount} packets delayed, ${lostCount} lost`;
    },
  };
}

/** Keeps up to 40 writes of 100 KB in flight until `shouldStop`, and returns their median duration. */
async function importData({ port }: Machine, shouldStop: () => boolean): Promise<number> {
  const client = await RawClient.openSession(port, 40_000);
  await client.create("/bulk");
  const request = requests.setData("/bulk", Buffer.alloc(100_000));
  const [sentTimesMs, waitsMs]: number[][] = [[], []];
  do {
    // The window opens gradually, as it does for a client that reads its input.
    while (!shouldStop() && sentTimesMs.length < Math.min(40, 1 + waitsMs.length)) {
      client.submit(request);
      sentTimesMs.push(performance.now());
    }
    if ((await client.next())?.err !== Code.ok) throw new Error("a write of the bulk load failed");
    waitsMs.push(performance.now() - (sentTimesMs.shift() ?? 0));
  } while (sentTimesMs.length > 0 || !shouldStop());
  client.close();
  return median(waitsMs);
}

/** Builds a fault that kills the leader after lookups have failed for long enough to empty all caches. */
function createDnsOutage(createFailure: (leader: Machine) => NameServer["getFailure"]): Fault {
  return {
    hasDns: true,
    durationMs: dnsCacheMs,
    // This setting stands in for a hosts file that has the member's own name.
    settings: { quorumListenOnAllIPs: true },
    async inject({ cluster: { nameServer }, leader, waitFaultDuration }) {
      nameServer.getFailure = createFailure(leader);
      await sleep(dnsCacheMs);
      await leader.kill();
      // An election can outlast one fault duration, because each lookup takes 10 s to time out.
      await waitFaultDuration().then(waitFaultDuration);
      nameServer.getFailure = () => undefined;
      if (nameServer.failedCount === 0) throw new Error("no DNS query failed");
      await leader.launch();
      return `${nameServer.failedCount} DNS queries failed`;
    },
  };
}

const issuer = createCertificate({ name: "matrix CA", isCa: true });

function prepareQuorumTls({ dir, hostname }: Machine): Settings {
  const [keyStore, trustStore] = [join(dir, "key.pem"), join(dir, "ca.pem")];
  writeFileSync(keyStore, createCertificate({ issuer, hosts: [hostname] }).pem);
  writeFileSync(trustStore, issuer.certPem);
  return {
    sslQuorum: true,
    // ZooKeeper needs these two settings to accept a certificate that has no IP address.
    "fips-mode": false,
    "ssl.quorum.allowReverseDnsLookup": true,
    "ssl.quorum.keyStore.location": keyStore,
    "ssl.quorum.trustStore.location": trustStore,
  };
}

/** Faults that degrade a component without stopping it. The durations assume the usual zoo.cfg. */
export const grayFaults: Faults = {
  stalledDisks: createDiskStall(({ cluster }) => cluster.members),
  stalledLeaderDisk: createDiskStall(({ leader }) => [leader]),
  stalledFollowerDisks: createDiskStall(({ cluster, leader }) => cluster.getMembersExcept(leader)),
  brieflyPausedLeader: createLeaderPauses(1, 2500),
  stutteringLeader: createLeaderPauses(25, 400),
  slowLinks: createSlowLinks(({ cluster }) => cluster.members, 300, 2),
  slowFollowerLink: createSlowLinks(({ follower }) => [follower], 1000, 10),
  congestedLeader: {
    requiredCommands: ["tc"],
    inject: async ({ leader, waitFaultDuration }) =>
      `packets were throttled ${await withBandwidthLimit(leader, 100, waitFaultDuration)} times`,
  },
  bulkLoad: {
    requiredCommands: ["tc"],
    async inject({ leader, waitFaultDuration }) {
      let [isOver, waitMs] = [false, 0];
      await withBandwidthLimit(leader, 16_000, async () => {
        const end = waitFaultDuration().then(() => (isOver = true));
        [waitMs] = await Promise.all([importData(leader, () => isOver), end]);
      });
      return `the median write of the bulk load took ${formatSeconds(waitMs)}`;
    },
  },
  dnsErrors: createDnsOutage(() => () => "error"),
  dnsTimeouts: createDnsOutage(() => () => "timeout"),
  unresolvableLeader: {
    ...createDnsOutage(
      ({ hostname }) =>
        (query) =>
          query.includes(hostname.split(".")[0]) ? "timeout" : undefined,
    ),
    prepareMember: prepareQuorumTls,
  },
};
