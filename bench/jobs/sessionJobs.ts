import { CreateMode } from "../../protocol/flags.ts";
import { createRequest, getRequest, setRequest } from "../../src/cli/bench/benchWorks.ts";
import { data, watchRequest } from "../manyNodes.ts";
import type { ServerProcess } from "../serverProcess.ts";
import { forAll, openSessions, pause, type Job } from "./job.ts";

/** Many machines limit a process to 20,000 file descriptors. */
const usualSessions = 1900;
const ephemeralsEach = 5;
const shared = "/shared";
const nothing = new Uint8Array(0);
/**
 * Session timeout for the jobs that let sessions expire. The server checks for expired sessions every
 * tickTime (2 s).
 */
const shortTimeoutMs = 20_000;
const expiryWaitMs = shortTimeoutMs + 6000;
const shortSessions = { minSessionTimeout: "4000", maxSessionTimeout: String(shortTimeoutMs) };

async function withEphemerals(server: ServerProcess, count: number): ReturnType<typeof openSessions> {
  await server.client.ask(createRequest("/owned", nothing));
  const sessions = await openSessions(server, count);
  await forAll(sessions, (session, owner) =>
    session.run({
      request: (index) => createRequest(`/owned/${owner}-${index}`, nothing, CreateMode.EPHEMERAL),
      outstanding: ephemeralsEach,
      count: ephemeralsEach,
    }),
  );
  return sessions;
}

/** Jobs in which many sessions perform the same operation simultaneously. */
export const sessionJobs: readonly Job[] = [
  {
    key: "open",
    title: "sessions are opened, 64 at a time",
    amount: usualSessions,
    prepare: async (server, amount) => async () => void (await openSessions(server, amount)),
  },
  {
    key: "ask",
    title: "sessions read at once",
    amount: usualSessions,
    prepare: async (server, amount) => {
      await server.client.ask(createRequest(shared, data));
      const sessions = await openSessions(server, amount);
      const request = getRequest(shared, data);
      return () => forAll(sessions, (session) => session.ask(request));
    },
  },
  {
    key: "close",
    title: "sessions close at once",
    amount: usualSessions,
    prepare: async (server, amount) => {
      const sessions = await openSessions(server, amount);
      return () => forAll(sessions, (session) => session.close());
    },
  },
  {
    key: "close-ephemerals",
    title: `sessions with ${ephemeralsEach} ephemerals each close at once`,
    amount: usualSessions,
    prepare: async (server, amount) => {
      const sessions = await withEphemerals(server, amount);
      return () => forAll(sessions, (session) => session.close());
    },
  },
  {
    key: "break",
    title: "connections break at once",
    amount: usualSessions,
    prepare: async (server, amount) => {
      const sessions = await openSessions(server, amount);
      return async () => {
        for (const session of sessions) session.drop();
        await pause(2000);
      };
    },
  },
  {
    key: "expire",
    title: `sessions with ${ephemeralsEach} ephemerals each expire at once`,
    amount: usualSessions,
    keys: shortSessions,
    prepare: async (server, amount) => {
      const sessions = await withEphemerals(server, amount);
      return async () => {
        for (const session of sessions) session.drop();
        await pause(expiryWaitMs);
      };
    },
  },
  {
    key: "tell",
    title: "sessions are told of one change",
    amount: usualSessions,
    prepare: async (server, amount) => {
      await server.client.ask(createRequest(shared, data));
      const sessions = await openSessions(server, amount);
      await forAll(sessions, (session) => session.ask(watchRequest(shared)));
      return async () => {
        let left = sessions.length;
        const told = new Promise<void>((resolve) => {
          for (const session of sessions) session.onEvent = () => --left === 0 && resolve();
        });
        await server.client.ask(setRequest(shared, data));
        await told;
      };
    },
  },
  {
    key: "owner-closes",
    title: "ephemerals of one session that closes",
    amount: 10_000,
    prepare: async (server, amount) => {
      const [session] = await openSessions(server, 1);
      await server.client.ask(createRequest("/owned", nothing));
      await session.run({
        request: (index) => createRequest(`/owned/${index}`, nothing, CreateMode.EPHEMERAL),
        outstanding: 500,
        count: amount,
      });
      return () => session.close();
    },
  },
];
