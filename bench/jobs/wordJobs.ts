import { connect } from "node:net";
import { createRequest } from "../../src/cli/bench/benchWorks.ts";
import type { ServerProcess } from "../serverProcess.ts";
import type { Job } from "./job.ts";
import { sessionJobs } from "./sessionJobs.ts";
import { watchJobs } from "./watchJobs.ts";

const wordTimes = 3;

/** Sends a four-letter command and reads the entire response. */
function ask({ port }: ServerProcess, word: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1", () => socket.write(word));
    socket.on("data", () => undefined);
    socket.on("error", reject);
    socket.on("close", () => resolve());
  });
}

/**
 * Creates a job that sends a four-letter command to a server, which is populated either by another job's
 * setup or with quotas.
 */
function jobOf(word: string, title: string, amount: number, prepare: Job["prepare"]): Job {
  return {
    key: word,
    title: `${title}: ${word}, three times`,
    amount,
    prepare: async (server, size) => {
      await prepare(server, size);
      return async () => {
        for (let time = 0; time < wordTimes; time++) await ask(server, word);
      };
    },
  };
}

const nothing = new Uint8Array(0);

const makeQuotas: Job["prepare"] = async ({ client }, amount) => {
  const make = (path: (index: number) => string, text: string): Promise<unknown> =>
    client.run({
      request: (index) => createRequest(path(index), new TextEncoder().encode(text)),
      outstanding: 500,
      count: amount,
    });
  await client.ask(createRequest("/zookeeper/quota/q", nothing));
  const at = (index: number): string => `/zookeeper/quota/q/${index}`;
  await make(at, "");
  await make((index) => `${at(index)}/zookeeper_limits`, "count=5,bytes=-1");
  await make((index) => `${at(index)}/zookeeper_stats`, "count=0,bytes=0");
  return async () => undefined;
};

function jobNamed(jobs: readonly Job[], key: string): Job {
  const job = jobs.find((each) => each.key === key);
  if (job === undefined) throw new Error(`no job ${key}`);
  return job;
}

const withSessions = jobNamed(sessionJobs, "close-ephemerals");
const withWatches = jobNamed(watchJobs, "watchers-close");

export const wordJobs: readonly Job[] = [
  ...["cons", "dump", "stat"].map((word) =>
    jobOf(word, "sessions", withSessions.amount, withSessions.prepare),
  ),
  ...["wchs", "wchc", "wchp"].map((word) => jobOf(word, "watches", withWatches.amount, withWatches.prepare)),
  jobOf("mntr", "quotas", 1000, makeQuotas),
];
