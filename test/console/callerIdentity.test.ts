import { createHash } from "node:crypto";
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { formatHex } from "../../protocol/zxidAndHex.ts";
import { adminCommands } from "../../src/server/admin/commandRoutes.ts";
import { FOUR_LETTER_COMMANDS } from "../../src/server/admin/fourLetter/namesAndWhitelist.ts";
import { sendFourLetterCommand } from "../harness/fourLetterClient.ts";
import { sendHttpRequest } from "../harness/httpClient.ts";
import { skipUnless } from "../harness/platform.ts";
import { CreateFlags, encodeAcl, openAcl, RawClient, requests } from "../harness/rawClient.ts";
import { authenticate } from "../harness/saslLogin.ts";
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
 * The callers, which all connect over loopback. `address` is the identity for WebSockets, commands and the
 * audit log.
 */
const callers: readonly [useXForwardedFor: boolean, headers: Headers, address: string][] = [
  [false, {}, local],
  [false, { "x-forwarded-for": local }, local],
  [false, { "x-forwarded-for": remote }, unknown],
  [false, { "x-real-ip": remote }, unknown],
  [false, { forwarded: `for=${remote}` }, unknown],
  [true, {}, local],
  [true, { "x-forwarded-for": remote }, remote],
  [true, { "x-forwarded-for": `${local}, ${remote}` }, remote],
  [true, { "x-forwarded-for": `${remote}, ${local}` }, unknown],
  [true, { "x-forwarded-for": "hidden" }, unknown],
  [true, { "x-forwarded-for": local, "x-real-ip": remote }, unknown],
  [true, { "x-real-ip": remote }, unknown],
  [true, { forwarded: `for=${remote}` }, unknown],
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
    // A snapshot requires every ACL to admit the caller.
    for (const path of Object.keys(owners)) await application.delete(path);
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

  for (const [useXForwardedFor, headers, address] of callers)
    for (const isLoggedIn of [false, true]) {
      const user = isLoggedIn ? "a logged-in" : "an anonymous";
      const setting = `usexforwardedfor=${useXForwardedFor}`;
      it(`is ${address} for ${user} caller with ${JSON.stringify(headers)} and ${setting}`, async () => {
        await start(useXForwardedFor);
        const paths = Object.entries(owners).flatMap(([path, [, id]]) =>
          id === address || (isLoggedIn && id === bobId) ? [path] : [],
        );
        const canRunCommand = isLoggedIn || address === local;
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

const [secretName, secretValue] = ["planted-name", "planted-value"];
const [mallory, superuser] = ["mallory:secret", "super:secret"];

function toDigestId(credentials: string): string {
  return `${credentials.split(":")[0]}:${createHash("sha1").update(credentials).digest("base64")}`;
}

/** What a caller learns about the planted znode. */
type Disclosure = "nothing" | "path" | "value";

function findDisclosure(output: string): Disclosure {
  const contains = (secret: string): boolean =>
    // Base64 has three encodings of a text, depending on its offset.
    [0, 1, 2]
      .map((offset) => Buffer.from(secret.slice(offset)).toString("base64").slice(0, -4))
      .concat(secret, Buffer.from(secret).toString("hex"))
      .some((encoded) => output.includes(encoded));
  return contains(secretValue) ? "value" : contains(secretName) ? "path" : "nothing";
}

const proxyHeaders: Headers = { "x-forwarded-for": remote };
/** `digest` is the login for sessions. Mallory has put her own name into the ACL of `/`. */
const exposureCallers = {
  anonymous: { headers: {} },
  local: { headers: { authorization: "ip" } },
  proxied: { headers: { authorization: "ip", ...proxyHeaders } },
  "wrong superuser password": { headers: { authorization: "digest super:guess" }, digest: "super:guess" },
  "other user": { headers: { authorization: `digest ${mallory}`, ...proxyHeaders }, digest: mallory },
  owner: { headers: { authorization: `digest ${bob}`, ...proxyHeaders }, digest: bob },
  superuser: { headers: { authorization: `digest ${superuser}`, ...proxyHeaders }, digest: superuser },
} as const;
type CallerName = keyof typeof exposureCallers;

interface Protection {
  readonly name: string;
  readonly settings: readonly string[];
  /** The parent of the planted znode. A top-level name is also a key of metrics. */
  readonly parent: string;
  readonly acl: Buffer;
  readonly rootAcl: Buffer;
  /** The callers that may read the planted znode. */
  readonly readers: readonly CallerName[];
}

const bobAcl = encodeAcl([31, "digest", bobId]);
const claimedRootAcl = encodeAcl(
  [31, "world", "anyone"],
  [31, "ip", local],
  [31, "digest", bobId],
  [31, "digest", toDigestId(mallory)],
);
const protections: readonly Protection[] = [
  {
    name: "the ACLs of a subtree",
    settings: [],
    parent: "/app",
    acl: bobAcl,
    rootAcl: claimedRootAcl,
    readers: ["owner", "superuser"],
  },
  {
    name: "the ACL of /",
    settings: [],
    parent: "",
    acl: bobAcl,
    rootAcl: bobAcl,
    readers: ["owner", "superuser"],
  },
  {
    name: "required SASL",
    settings: ["sessionRequireClientSASLAuth=true"],
    parent: "",
    acl: openAcl,
    rootAcl: claimedRootAcl,
    readers: ["superuser"],
  },
];

/** The table "What each port reveals" of docs/securing.md, as it applies to the planted znode. */
for (const { name, settings, parent, acl, rootAcl, readers } of protections)
  describe(`a znode that is protected by ${name}`, () => {
    const secretPath = `${parent}/${secretName}`;
    const isSaslRequired = settings.length > 0;
    let server: AdminTestServer;
    let application: RawClient;

    beforeEach(async () => {
      server = await AdminTestServer.start([
        "zabra.console=true",
        "audit.enable=true",
        "audit.file=<DIR>/audit.log",
        "admin.rateLimiterIntervalInMS=0",
        "4lw.commands.whitelist=*",
        "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
        "metricsProvider.httpHost=127.0.0.1",
        "metricsProvider.httpPort=0",
        "sasl.user.bob=secret",
        "preAllocSize=64",
        `DigestAuthenticationProvider.superDigest=${toDigestId(superuser)}`,
        ...settings,
      ]);
      application = await RawClient.openSession(server.port, 40_000);
      expect(await authenticate(application, "bob", "secret")).to.equal(0);
      await application.addAuth("digest", bob);
      await application.execute(requests.setACL("/", rootAcl));
      if (parent !== "") await application.execute(requests.create(parent, "", 0, acl));
      await application.execute(requests.create(secretPath, secretValue, CreateFlags.ephemeral, acl));
      await application.getData(secretPath, true);
      await application.exists(`${secretPath}-missing`, true);
    });
    afterEach(async () => {
      application.close();
      await server.stop();
    });

    async function readAsClient(client: RawClient, digest: string | undefined): Promise<string> {
      await client.connect();
      if (digest !== undefined) await client.addAuth("digest", digest);
      let output = "";
      for (const request of [requests.getChildren(parent || "/"), requests.getData(secretPath)]) {
        client.submit(request);
        const reply = await client.next();
        output += reply?.body.toString() ?? "";
        // A server that requires SASL closes the connection after its first reply.
        if (isSaslRequired && reply?.err !== 0) break;
      }
      client.close();
      return output;
    }

    async function readFeed(
      { authorization, ...headers }: Headers,
      digest: string | undefined,
    ): Promise<string> {
      const fields = { ...(digest && { digest }), ...(authorization && { login: authorization }) };
      const feed = await FeedReader.open(server.adminPort, application, fields, headers);
      await feed.waitForEvent("server");
      const responses = await Promise.all([
        feed.query({ what: "sessions", from: 0, count: 100, filter: "" }),
        feed.query({ what: "session", id: formatHex(application.sessionId) }),
        feed.query({ what: "transactions", count: 100 }),
        feed.query({ what: "configuration" }),
        feed.query({ what: "figures" }),
      ]);
      feed.ws.terminate();
      return JSON.stringify([feed.events, responses]);
    }

    /** Returns the output of every way out, by name. New commands are included automatically. */
    async function readEverything(
      headers: Headers,
      digest: string | undefined,
    ): Promise<Map<string, string>> {
      const outputs = new Map<string, string>();
      outputs.set("client port", await readAsClient(await RawClient.open(server.port), digest));
      const { client } = await openRawWebSocketClient(server.adminPort, { headers });
      outputs.set("/zk", await readAsClient(client, digest));
      outputs.set("console", await readFeed(headers, digest));
      for (const command of FOUR_LETTER_COMMANDS) {
        const payload = command === "stmk" ? Buffer.alloc(8) : undefined;
        outputs.set(command, await sendFourLetterCommand(server.port, command, { payload }));
      }
      outputs.set(
        "/metrics",
        (await sendHttpRequest(await server.server.getMetricsPort(), "/metrics", { headers })).body,
      );
      const commands = adminCommands.filter(({ method }) => method === undefined);
      const routes = [
        "/readyz?verbose",
        "/livez?verbose",
        ...commands.map(({ names }) => `/commands/${names[0]}`),
      ];
      for (const route of routes) {
        outputs.set(route, (await server.request(route, { headers })).body);
        // A correct password ends the throttling of wrong ones.
        await server.request("/commands/watches", {
          headers: { ...headers, authorization: `digest ${superuser}` },
        });
      }
      return outputs;
    }

    function getExpectedDisclosures(caller: CallerName): Record<string, Disclosure> {
      if (!readers.includes(caller)) return {};
      const listings = [
        "dump",
        "watches",
        "watches_by_path",
        "hot_paths",
        ...(parent === "" ? ["monitor"] : []),
      ];
      return {
        // Even the superuser needs SASL for a session.
        ...(isSaslRequired ? {} : { "client port": "value", "/zk": "value" }),
        console: "path",
        ...Object.fromEntries(listings.map((command) => [`/commands/${command}`, "path"])),
        "/commands/snapshot": "value",
      };
    }

    for (const caller of Object.keys(exposureCallers) as CallerName[]) {
      const { headers, digest }: { headers: Headers; digest?: string } = exposureCallers[caller];
      const isReader = readers.includes(caller);

      it(`is ${isReader ? "available to" : "hidden from"} the caller "${caller}"`, async () => {
        const disclosures = Array.from(await readEverything(headers, digest), ([way, output]) => [
          way,
          findDisclosure(output),
        ]);
        expect(Object.fromEntries(disclosures.filter(([, found]) => found !== "nothing"))).to.deep.equal(
          getExpectedDisclosures(caller),
        );
        // An invalid snapshot gets status 400 only after the authorization.
        const { status } = await server.request("/commands/restore", { method: "POST", headers, body: "x" });
        expect(status, "restore").to.equal(isReader ? 400 : caller === "anonymous" ? 401 : 403);
        expect(findDisclosure(JSON.stringify(server.records)), "the server's log").to.equal("nothing");
      });
    }

    if (parent !== "")
      it("stays hidden in the lists of watches after its parent is deleted", async () => {
        await application.delete(secretPath);
        expect((await application.delete(parent)).err).to.equal(0);
        for (const command of ["wchp", "wchc"]) {
          const { body } = await server.request(`/commands/${command}`);
          const output = body + (await sendFourLetterCommand(server.port, command));
          expect(findDisclosure(output), command).to.equal("nothing");
        }
        const { body } = await server.request("/commands/wchp", {
          headers: exposureCallers.superuser.headers,
        });
        expect(findDisclosure(body)).to.equal("path");
      });

    it("is stored only in files that other users cannot access", async function () {
      skipUnless(this, "fileModes");
      await server.request("/commands/snapshot", { headers: exposureCallers.superuser.headers });
      await server.server.stop();
      const files: string[] = [];
      for (const file of await readdir(server.dir, { recursive: true })) {
        const stats = await stat(join(server.dir, file));
        const found = stats.isFile()
          ? findDisclosure(await readFile(join(server.dir, file), "latin1"))
          : "nothing";
        const kind = file.replace(/\.[\da-f]+$/, "");
        if (found !== "nothing") files.push(`${kind} has the ${found}, mode for others ${stats.mode & 0o7}`);
      }
      expect(files).to.have.members([
        "audit.log has the path, mode for others 0",
        "data/version-2/log has the value, mode for others 0",
        "data/version-2/snapshot has the value, mode for others 0",
      ]);
    });
  });
