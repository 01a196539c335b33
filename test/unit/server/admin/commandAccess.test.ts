import { once } from "node:events";
import { connect } from "node:net";
import { hostname } from "node:os";
import { text as textOf } from "node:stream/consumers";
import { expect } from "chai";
import type { HttpAnswer } from "../../../support/askHttp.ts";
import { int, RawClient, text } from "../../../support/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const setAcl = 7;
const allPerms = 31;

/** The hash of super:test. */
const superDigest = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
const superUser = { authorization: "digest super:test" };
const bob = "bob:fyVmFCwVbTJYrznoSu1koqYEYF0=";

/** The header that a local proxy adds for a remote client. */
const outside = { "x-forwarded-for": "10.9.8.7" };
/** Headers from a page whose host name resolves to this server (DNS rebinding). */
const rebound = { host: "rebound.example:8080", origin: "http://rebound.example:8080" };
/** Headers for an image embedded in a page on another site. */
const image = { "sec-fetch-site": "cross-site", "sec-fetch-mode": "no-cors", "sec-fetch-dest": "image" };

/** Commands that change state but do not require authentication. */
const changing = [
  "stat_reset",
  "srst",
  "connection_stat_reset",
  "observer_connection_stat_reset",
  "set_trace_mask?traceMask=0",
];

describe("AdminServer access control", () => {
  let server: AdminTestServer;
  afterEach(() => server.stop());

  type Headers = Readonly<Record<string, string>>;

  const snapshot = (headers: Headers): Promise<HttpAnswer> =>
    server.ask("/commands/snapshot?streaming=false", { headers });
  const statusOf = async (headers: Headers): Promise<number> => (await snapshot(headers)).status;
  const errorOf = async (answer: Promise<HttpAnswer>): Promise<string> =>
    (JSON.parse((await answer).body) as { readonly error: string }).error;

  async function grant(...entries: readonly (readonly [scheme: string, id: string])[]): Promise<void> {
    const client = await RawClient.open(server.port);
    await client.connect();
    const acl = entries.flatMap(([scheme, id]) => [int(allPerms), text(scheme), text(id)]);
    const { err } = await client.ask(1, setAcl, text("/"), int(entries.length), ...acl, int(-1));
    client.close();
    expect(err).to.equal(0);
  }

  const start = async (...keys: string[]): Promise<void> => {
    server = await AdminTestServer.start(["admin.rateLimiterIntervalInMS=0", ...keys]);
  };

  it("allows any local client, as ZooKeeper does, but requires a named user from remote clients", async () => {
    await start(superDigest);
    const [ip, anybody] = [{ authorization: "ip" }, { authorization: "digest any:body" }];
    expect(await Promise.all([ip, anybody].map(statusOf))).to.deep.equal([200, 200]);
    expect(await statusOf({ ...ip, ...outside })).to.equal(403);
    expect(await statusOf({ ...anybody, ...outside })).to.equal(403);
    expect(await statusOf(outside)).to.equal(401);
    expect(await statusOf({ ...superUser, ...outside })).to.equal(200);
    for (const [name, body] of [
      ["restore", ""],
      ["shed", '{"percentage": 0}'],
      ["log_level?level=info", ""],
    ]) {
      const { status } = await server.ask(`/commands/${name}`, {
        method: "POST",
        body: body ?? "",
        headers: { ...ip, ...outside },
      });
      expect(status, name).to.equal(403);
    }
  });

  it("allows a remote client that the root ACL names, but not one that only matches world:anyone", async () => {
    await start();
    await grant(["world", "anyone"], ["ip", "10.9.8.7"], ["digest", bob]);
    expect(await statusOf({ authorization: "digest bob:secret", ...outside })).to.equal(200);
    expect(await statusOf({ authorization: "digest bob:guess", ...outside })).to.equal(403);
    expect(await statusOf({ authorization: "ip", ...outside })).to.equal(403);
  });

  it("does not allow remote clients just because skipACL=yes is set", async () => {
    await start("skipACL=yes");
    expect(await statusOf({ authorization: "ip" })).to.equal(200);
    expect(await statusOf({ authorization: "ip", ...outside })).to.equal(403);
  });

  it("allows any client with admin.openToAnyone=true", async () => {
    await start("admin.openToAnyone=true");
    expect(await statusOf({ authorization: "ip", ...outside })).to.equal(200);
    expect(await statusOf({ authorization: "ip", ...outside, ...rebound })).to.equal(403);
  });

  it("explains the fix to a rejected client", async () => {
    await start();
    const refusal = await errorOf(snapshot({ authorization: "ip", ...outside }));
    expect(refusal).to.match(
      /^Not authorized: .*superDigest=super:<hash>.*openssl.*admin\.openToAnyone=true$/,
    );
    expect(await errorOf(snapshot({ authorization: "ip", ...rebound }))).to.include("admin.hostNames");
  });

  it("rejects a web page that uses DNS rebinding", async () => {
    await start(superDigest);
    expect(await statusOf({ authorization: "ip", ...rebound })).to.equal(403);
    expect(await statusOf({ authorization: "digest super:guess", ...rebound })).to.equal(403);
    expect(await statusOf({ ...superUser, ...rebound })).to.equal(200);
    for (const name of changing) {
      expect((await server.ask(`/commands/${name}`, { headers: rebound })).status, name).to.equal(403);
      const named = { headers: { ...rebound, ...superUser } };
      expect((await server.ask(`/commands/${name}`, named)).status, name).to.equal(200);
    }
  });

  it("rejects cross-site requests that change state, but allows reads", async () => {
    await start();
    const pages: readonly Headers[] = [
      image,
      { "sec-fetch-site": "same-site" },
      { origin: "http://evil.example" },
      { origin: "null" },
      { referer: "http://evil.example/page" },
    ];
    for (const headers of pages) {
      for (const name of changing)
        expect((await server.ask(`/commands/${name}`, { headers })).status, name).to.equal(403);
      expect((await server.ask("/commands/monitor", { headers })).status).to.equal(200);
    }
  });

  it("allows a user who follows a link in the command list or types the URL", async () => {
    await start();
    const host = `127.0.0.1:${server.adminPort}`;
    for (const headers of [
      { "sec-fetch-site": "same-origin", referer: `http://${host}/commands` },
      { "sec-fetch-site": "none" },
      { referer: `http://${host}/commands` },
      { origin: `http://${host}` },
    ])
      expect((await server.ask("/commands/stat_reset", { headers })).status).to.equal(200);
    const list = await server.ask("/commands");
    expect(list.headers["content-security-policy"]).to.include("frame-ancestors 'none'");
  });

  it("allows any of this server's host names and the names in admin.hostNames", async () => {
    await start("admin.hostNames=ops.example, Zoo.Example:443");
    const machine = hostname();
    const names = ["localhost", "127.0.0.1", "[::1]", "10.1.2.3", "127.1", machine];
    for (const name of [...names, "LOCALHOST", "localhost.", "ops.example", "zoo.example", ""]) {
      const host = name === "" ? name : `${name}:8080`;
      expect((await server.ask("/commands/stat_reset", { headers: { host } })).status, host).to.equal(200);
    }
    for (const host of [
      "localhost.evil.example",
      "127.0.0.1.evil.example",
      "evil.example",
      "x.ops.example",
      `${machine}.evil.example`,
    ])
      expect((await server.ask("/commands/stat_reset", { headers: { host } })).status, host).to.equal(403);
    const byPage = { headers: { "sec-fetch-site": "cross-site", origin: "https://ops.example" } };
    expect((await server.ask("/commands/stat_reset", byPage)).status).to.equal(200);
  });

  it("allows HTTP/1.0 requests without a Host header", async () => {
    await start();
    const socket = connect(server.adminPort, "127.0.0.1");
    await once(socket, "connect");
    socket.write("GET /commands/stat_reset HTTP/1.0\r\n\r\n");
    expect(await textOf(socket)).to.match(/^HTTP\/1\.1 200 /);
  });

  it("does not approve CORS preflight requests", async () => {
    await start();
    const headers = {
      origin: "http://evil.example",
      "access-control-request-method": "POST",
      "access-control-request-headers": "authorization",
    };
    const answer = await server.ask("/commands/restore", { method: "OPTIONS", headers });
    expect(Object.keys(answer.headers).filter((name) => name.startsWith("access-control"))).to.deep.equal([]);
  });
});
