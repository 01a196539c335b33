import { waitFor } from "../../test/harness/poll.ts";
import { readConfigZnode, reconfigure, type Reconfiguration } from "../../test/harness/reconfigure.ts";
import type { Member } from "./ensemble.ts";
import { superUser } from "./server.ts";

/**
 * Sends a reconfig request to the member that `pickMember` returns. Retries transient errors, which can occur
 * while the leader is stepping down.
 */
export async function reconfigureWithRetry(
  pickMember: () => Member,
  request: Reconfiguration,
  log: (message: string) => void,
): Promise<void> {
  let err = 0;
  await waitFor(
    () => `${JSON.stringify(request)} was rejected with ${err}`,
    async () => {
      err = await reconfigure(pickMember().port, superUser, request).catch(() => -4);
      log(`  ${JSON.stringify(request)}: ${err}`);
      if (err === 0) return true;
      // Retry transient errors: ConnectionLoss, NewConfigNoQuorum, ReconfigInProgress and SessionExpired.
      if (![-4, -13, -14, -112].includes(err))
        throw new Error(`${JSON.stringify(request)} was rejected with ${err}`);
      return false;
    },
    { timeoutMs: 30_000, intervalMs: 200 },
  );
}

/** Waits until all members report the same configuration, with the given `server.N=…` lines. */
export async function waitForSameConfig(
  members: readonly Member[],
  serverLines = members.map((member) => member.formatServerLine()),
): Promise<void> {
  const expected = [...serverLines].sort();
  let configs: string[] = [];
  await waitFor(
    () => `configurations differ; expected:\n${expected.join("\n")}\nactual:\n${configs.join("\n--\n")}`,
    async () => {
      configs = [];
      for (const { port } of members) configs.push(await readConfigZnode(port));
      const actual = (configs[0] ?? "")
        .split("\n")
        .filter((line) => line.startsWith("server."))
        .sort();
      // Sort the lines, because their order may differ between servers, even between two ZooKeeper servers.
      const sortedConfigs = configs.map((text) => text.split("\n").sort().join("\n"));
      return new Set(sortedConfigs).size === 1 && actual.join() === expected.join();
    },
    { timeoutMs: 20_000, intervalMs: 200 },
  );
}
