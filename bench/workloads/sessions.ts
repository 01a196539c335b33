import { CreateMode } from "../../protocol/flags.ts";
import { buildCreateRequest, buildGetRequest, buildSetRequest } from "../../src/cli/bench/workloads.ts";
import type { BenchServer } from "../servers.ts";
import { createWatchRequest, znodeData } from "../treeFixture.ts";
import { delay, forEachSession, openSessions, type Workload } from "./workload.ts";

/** Chosen so that the 10x run stays below the common limit of 20,000 file descriptors per process. */
const baseSessionCount = 1900;
const ephemeralsPerSession = 5;
const sharedPath = "/shared";
const emptyData = new Uint8Array(0);
/**
 * Session timeout for the workloads that let sessions expire. The server checks for expired sessions every
 * tickTime (2 s). The clients send no pings, so the timeout must cover the time to open all sessions.
 */
const shortSessionTimeoutMs = 60_000;
const expiryWaitMs = shortSessionTimeoutMs + 6000;
const shortSessionSettings = { minSessionTimeout: "4000", maxSessionTimeout: String(shortSessionTimeoutMs) };

async function openSessionsWithEphemerals(
  server: BenchServer,
  count: number,
): ReturnType<typeof openSessions> {
  await server.client.request(buildCreateRequest("/owned", emptyData));
  const sessions = await openSessions(server, count);
  await forEachSession(sessions, (session, sessionIndex) =>
    session.run({
      getRequest: (index) =>
        buildCreateRequest(`/owned/${sessionIndex}-${index}`, emptyData, CreateMode.EPHEMERAL),
      outstanding: ephemeralsPerSession,
      count: ephemeralsPerSession,
    }),
  );
  return sessions;
}

/** Workloads in which many sessions perform the same operation simultaneously. */
export const sessionWorkloads: readonly Workload[] = [
  {
    key: "open",
    title: "sessions are opened, 64 at a time",
    size: baseSessionCount,
    prepare: async (server, size) => async () => void (await openSessions(server, size)),
  },
  {
    key: "ask",
    title: "sessions read concurrently",
    size: baseSessionCount,
    prepare: async (server, size) => {
      await server.client.request(buildCreateRequest(sharedPath, znodeData));
      const sessions = await openSessions(server, size);
      const request = buildGetRequest(sharedPath, znodeData);
      return () => forEachSession(sessions, (session) => session.request(request));
    },
  },
  {
    key: "close",
    title: "sessions close concurrently",
    size: baseSessionCount,
    prepare: async (server, size) => {
      const sessions = await openSessions(server, size);
      return () => forEachSession(sessions, (session) => session.close());
    },
  },
  {
    key: "close-ephemerals",
    title: `sessions with ${ephemeralsPerSession} ephemerals each close concurrently`,
    size: baseSessionCount,
    prepare: async (server, size) => {
      const sessions = await openSessionsWithEphemerals(server, size);
      return () => forEachSession(sessions, (session) => session.close());
    },
  },
  {
    key: "break",
    title: "connections drop simultaneously",
    size: baseSessionCount,
    prepare: async (server, size) => {
      const sessions = await openSessions(server, size);
      return async () => {
        for (const session of sessions) session.destroy();
        await delay(2000);
      };
    },
  },
  {
    key: "expire",
    title: `sessions with ${ephemeralsPerSession} ephemerals each expire simultaneously`,
    size: baseSessionCount,
    settings: shortSessionSettings,
    prepare: async (server, size) => {
      const sessions = await openSessionsWithEphemerals(server, size);
      return async () => {
        for (const session of sessions) session.destroy();
        await delay(expiryWaitMs);
      };
    },
  },
  {
    key: "tell",
    title: "sessions are notified of one change",
    size: baseSessionCount,
    prepare: async (server, size) => {
      await server.client.request(buildCreateRequest(sharedPath, znodeData));
      const sessions = await openSessions(server, size);
      await forEachSession(sessions, (session) => session.request(createWatchRequest(sharedPath)));
      return async () => {
        let remaining = sessions.length;
        const allNotified = new Promise<void>((resolve) => {
          for (const session of sessions) session.onEvent = () => --remaining === 0 && resolve();
        });
        await server.client.request(buildSetRequest(sharedPath, znodeData));
        await allNotified;
      };
    },
  },
  {
    key: "owner-closes",
    title: "ephemerals are deleted when their session closes",
    size: 10_000,
    prepare: async (server, size) => {
      const [session] = await openSessions(server, 1);
      await server.client.request(buildCreateRequest("/owned", emptyData));
      await session.run({
        getRequest: (index) => buildCreateRequest(`/owned/${index}`, emptyData, CreateMode.EPHEMERAL),
        outstanding: 500,
        count: size,
      });
      return () => session.close();
    },
  },
];
