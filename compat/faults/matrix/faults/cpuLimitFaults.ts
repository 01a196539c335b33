import { setTimeout as sleep } from "node:timers/promises";
import { Code, RawClient, requests } from "../../../../test/harness/rawClient.ts";
import { abandonSession, measureExpiry } from "../clients/deadClient.ts";
import { isFailedMulti } from "../clients/requests.ts";
import { withCpuLimit } from "../machines/cpuLimit.ts";
import { formatSeconds } from "../report.ts";
import { withTimeoutFallback } from "../timeouts.ts";
import { failIfZabra, type Fault, type FaultContext, type Faults } from "./fault.ts";

const ephemeralCount = 20_000;
const largeSessionTimeoutMs = 10_000;
const expiryTimeoutMs = 40_000;
/** The multi is just below the default `jute.maxbuffer`. */
const createCount = 18_000;
/** The longest session timeout that the usual zoo.cfg allows. */
const multiTimeoutMs = 40_000;
/** Gives the limiter time to start. */
const warmUpMs = 1000;

interface Operation {
  /** Returns the duration of the operation, or undefined if it fails. */
  run(): Promise<number | undefined>;
  cleanUp?(): Promise<void>;
}

type PrepareOperation = (context: FaultContext) => Promise<Operation>;

const prepareExpiry: PrepareOperation = async ({ cluster, leader }) => {
  await abandonSession(leader, largeSessionTimeoutMs, ephemeralCount);
  return { run: () => measureExpiry(cluster.members, expiryTimeoutMs) };
};

const prepareMulti: PrepareOperation = async ({ cluster, leader }) => {
  const client = await RawClient.openSession(leader.port, multiTimeoutMs);
  await client.create("/m");
  const paths = Array.from({ length: createCount }, (_, i) => `/m/${i}`);
  const multi = requests.multi(paths.map((path) => requests.create(path)));
  return {
    async run() {
      const startMs = performance.now();
      client.submit(multi);
      const reply = await withTimeoutFallback(client.next(), multiTimeoutMs, null);
      client.close();
      return reply?.err === Code.ok && !isFailedMulti(reply.body) ? performance.now() - startMs : undefined;
    },
    // Comparing the data directories would otherwise take most of the row's time.
    async cleanUp() {
      const cleaner = await RawClient.openSession((await cluster.waitUntilFormed()).port, multiTimeoutMs);
      await cleaner.multi(paths.map((path) => requests.delete(path)));
      await cleaner.closeSession();
      cleaner.close();
    },
  };
};

function createCpuLimit(millicores: number, operationName: string, prepare: PrepareOperation): Fault {
  return {
    // The limit lasts as long as the operation takes.
    durationMs: Infinity,
    // The leader announces both operations, so only the throttling itself can cause a false alarm.
    maxElections: 1,
    async inject(context) {
      const operation = await prepare(context);
      const { result: elapsedMs, throttling } = await withCpuLimit(
        context.cluster.members,
        millicores,
        async () => {
          await sleep(warmUpMs);
          const operationMs = await operation.run();
          // A member that is still applying the operation can cause an election too.
          if (operationMs !== undefined) await context.load.waitForNextWrite();
          return operationMs;
        },
      );
      const outcome = elapsedMs === undefined ? "did not complete" : `took ${formatSeconds(elapsedMs)}`;
      const evidence = `${operationName} ${outcome}; ${throttling}`;
      if (elapsedMs === undefined) failIfZabra(context, evidence);
      await operation.cleanUp?.();
      return evidence;
    },
  };
}

/** Large operations on members with a CPU limit. */
export const cpuLimitFaults: Faults = {
  largeExpiry100m: createCpuLimit(100, "the expiry", prepareExpiry),
  largeExpiry500m: createCpuLimit(500, "the expiry", prepareExpiry),
  largeMulti100m: createCpuLimit(100, "the multi", prepareMulti),
  largeMulti500m: createCpuLimit(500, "the multi", prepareMulti),
};
