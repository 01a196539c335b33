import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { encodeAcl, RawClient, requests } from "../harness/rawClient.ts";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";
import { FeedReader } from "./feedReader.ts";
import { openRawWebSocketClient } from "./webSocketClient.ts";

type Headers = Readonly<Record<string, string>>;

const [local, remote, unknown] = ["127.0.0.1", "192.0.2.7", "0.0.0.0"];
const bob = "bob:secret";
const bobId = "bob:fyVmFCwVbTJYrznoSu1koqYEYF0=";
/** The znodes, each with the only identity that may read it. */
const owners = { "/local": ["ip", local], "/remote": ["ip", remote], "/bob": ["digest", bobId] } as const;

/**
 * The callers, which all connect over loopback. `address` is the identity for WebSockets and the audit log.
 * `commandAddress` is the identity of `Authorization: ip`, which without the setting is ZooKeeper's.
 */
const callers: readonly [
  useXForwardedFor: boolean,
  headers: Headers,
  address: string,
  commandAddress: string,
][] = [
  [false, {}, local, local],
  [false, { "x-forwarded-for": local }, local, local],
  [false, { "x-forwarded-for": remote }, unknown, local],
  [false, { "x-real-ip": remote }, unknown, local],
  [false, { forwarded: `for=${remote}` }, unknown, local],
  [true, {}, local, local],
  [true, { "x-forwarded-for": remote }, remote, remote],
  [true, { "x-forwarded-for": `${local}, ${remote}` }, remote, remote],
  [true, { "x-forwarded-for": `${remote}, ${local}` }, unknown, unknown],
  [true, { "x-forwarded-for": "hidden" }, unknown, unknown],
  [true, { "x-forwarded-for": local, "x-real-ip": remote }, unknown, unknown],
  [true, { "x-real-ip": remote }, unknown, unknown],
  [true, { forwarded: `for=${remote}` }, unknown, unknown],
];

describe("the identity of an HTTP or WebSocket caller", () => {
  let server: AdminTestServer;
  /** A local application that is logged in as bob. */
  let application: RawClient;
  afterEach(async () => {
    application.close();
    await server.stop();
  });

  /** Starts a server on which bob and 127.0.0.1 have all permissions on `/`. */
  async function start(useXForwardedFor: boolean): Promise<void> {
    server = await AdminTestServer.start([
      "zabra.console=true",
      "audit.enable=true",
      "audit.file=<DIR>/audit.log",
      "admin.rateLimiterIntervalInMS=0",
      `IPAuthenticationProvider.usexforwardedfor=${useXForwardedFor}`,
    ]);
    application = await RawClient.open(server.port);
    await application.connect();
    await application.execute(requests.auth("digest", bob));
    await application.create("/public");
    for (const [path, [scheme, id]] of Object.entries(owners))
      await application.execute(requests.create(path, "", 0, encodeAcl([31, scheme, id])));
    const rootAcl = encodeAcl([1, "world", "anyone"], [31, "ip", local], [31, "digest", bobId]);
    await application.execute(requests.setACL("/", rootAcl));
  }

  async function listReadable(canRead: (path: string) => Promise<boolean>): Promise<string[]> {
    const paths = Object.keys(owners);
    const results = await Promise.all(paths.map(canRead));
    return paths.filter((_, index) => results[index]);
  }

  /** Returns the readable paths, and makes one write for the audit log. */
  async function useSession(headers: Headers, isLoggedIn: boolean): Promise<string[]> {
    const { client } = await openRawWebSocketClient(server.adminPort, { headers });
    await client.connect();
    await client.execute(requests.auth("ip", local));
    if (isLoggedIn) await client.execute(requests.auth("digest", bob));
    await client.setData("/public", "changed");
    const paths = await listReadable(async (path) => (await client.call(requests.getData(path))).err === 0);
    client.close();
    return paths;
  }

  /** Opens the feed with the application's session ID and password, which must not convey its identities. */
  async function useFeed(
    headers: Headers,
    isLoggedIn: boolean,
  ): Promise<{ paths: string[]; isAdmin: boolean }> {
    const fields = isLoggedIn ? { digest: bob, login: `digest ${bob}` } : {};
    const feed = await FeedReader.open(server.adminPort, application, fields, headers);
    await feed.waitForEvent("server");
    const paths = await listReadable(
      async (path) => !("error" in (await feed.query({ what: "watchers", path }))),
    );
    const isAdmin = !("error" in (await feed.query({ what: "configuration" })));
    feed.ws.terminate();
    return { paths, isAdmin };
  }

  async function runCommand(headers: Headers, isLoggedIn: boolean): Promise<number> {
    const authorization = isLoggedIn ? `digest ${bob}` : "ip";
    return (await server.request("/commands/snapshot", { headers: { ...headers, authorization } })).status;
  }

  /** Stops the server, and returns the addresses in the audit entries of the write and the command. */
  async function readAuditedAddresses(): Promise<string[]> {
    await server.server.stop();
    const text = await readFile(join(server.dir, "audit.log"), "utf8");
    return Array.from(
      text.matchAll(/\tip=(\S+)\toperation=(?:setData|snapshot)\t/g),
      ([, address]) => address,
    );
  }

  for (const [useXForwardedFor, headers, address, commandAddress] of callers)
    for (const isLoggedIn of [false, true]) {
      const user = isLoggedIn ? "a logged-in" : "an anonymous";
      const setting = `usexforwardedfor=${useXForwardedFor}`;
      it(`is ${address} for ${user} caller with ${JSON.stringify(headers)} and ${setting}`, async () => {
        await start(useXForwardedFor);
        const paths = Object.entries(owners).flatMap(([path, [, id]]) =>
          id === address || (isLoggedIn && id === bobId) ? [path] : [],
        );
        const canRunCommand = isLoggedIn || commandAddress === local;
        expect({
          session: await useSession(headers, isLoggedIn),
          feed: await useFeed(headers, isLoggedIn),
          command: await runCommand(headers, isLoggedIn),
          audit: await readAuditedAddresses(),
        }).to.deep.equal({
          session: paths,
          feed: { paths, isAdmin: isLoggedIn || address === local },
          command: canRunCommand ? 200 : 403,
          audit: canRunCommand ? [address, address] : [address],
        });
      });
    }
});
