import { once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { hostname } from "node:os";
import { text as textOf } from "node:stream/consumers";
import { expect } from "chai";
import { openRawWebSocketClient } from "../../../console/webSocketClient.ts";
import { createCertificate } from "../../../harness/certificates.ts";
import type { HttpResponse } from "../../../harness/httpClient.ts";
import {
  encodeAcl,
  encodeInt,
  encodeString,
  RawClient,
  requests,
  type RawRequest,
} from "../../../harness/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const setAclOpCode = 7;
const allPerms = 31;

/** The digest of the credentials super:test. */
const superDigestSetting = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
const superUserHeaders = { authorization: "digest super:test" };
const bobDigestId = "bob:fyVmFCwVbTJYrznoSu1koqYEYF0=";

/** The header that a local proxy adds for a remote client. */
const remoteHeaders = { "x-forwarded-for": "10.9.8.7" };
/** Headers from a page whose host name resolves to this server (DNS rebinding). */
const dnsRebindingHeaders = { host: "rebound.example:8080", origin: "http://rebound.example:8080" };
/** Headers that a browser sends when it loads an image for a page on another site. */
const crossSiteImageHeaders = {
  "sec-fetch-site": "cross-site",
  "sec-fetch-mode": "no-cors",
  "sec-fetch-dest": "image",
};

/** Commands that change state but do not require authentication. */
const mutatingCommands = [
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

  const requestSnapshot = (headers: Headers): Promise<HttpResponse> =>
    server.request("/commands/snapshot?streaming=false", { headers });
  const getSnapshotStatus = async (headers: Headers): Promise<number> =>
    (await requestSnapshot(headers)).status;
  const readError = async (response: Promise<HttpResponse>): Promise<string> =>
    (JSON.parse((await response).body) as { readonly error: string }).error;

  async function setRootAcl(...entries: readonly (readonly [scheme: string, id: string])[]): Promise<void> {
    const client = await RawClient.open(server.port);
    await client.connect();
    const acl = entries.flatMap(([scheme, id]) => [
      encodeInt(allPerms),
      encodeString(scheme),
      encodeString(id),
    ]);
    const { err } = await client.request(
      1,
      setAclOpCode,
      encodeString("/"),
      encodeInt(entries.length),
      ...acl,
      encodeInt(-1),
    );
    client.close();
    expect(err).to.equal(0);
  }

  const start = async (...settings: string[]): Promise<void> => {
    server = await AdminTestServer.start(["admin.rateLimiterIntervalInMS=0", ...settings]);
  };

  it("requires an authorized user for remote clients, but not for local clients", async () => {
    await start(superDigestSetting);
    const [ipAuth, unknownUserAuth] = [{ authorization: "ip" }, { authorization: "digest any:body" }];
    expect(await Promise.all([ipAuth, unknownUserAuth].map(getSnapshotStatus))).to.deep.equal([200, 200]);
    expect(await getSnapshotStatus({ ...ipAuth, ...remoteHeaders })).to.equal(403);
    expect(await getSnapshotStatus({ ...unknownUserAuth, ...remoteHeaders })).to.equal(403);
    expect(await getSnapshotStatus(remoteHeaders)).to.equal(401);
    expect(await getSnapshotStatus({ ...superUserHeaders, ...remoteHeaders })).to.equal(200);
    for (const [name, body] of [
      ["restore", ""],
      ["shed", '{"percentage": 0}'],
      ["log_level?level=info", ""],
    ]) {
      const { status } = await server.request(`/commands/${name}`, {
        method: "POST",
        body: body ?? "",
        headers: { ...ipAuth, ...remoteHeaders },
      });
      expect(status, name).to.equal(403);
    }
  });

  it("allows a remote client only if the root ACL lists its user explicitly", async () => {
    await start();
    await setRootAcl(["world", "anyone"], ["ip", "10.9.8.7"], ["digest", bobDigestId]);
    expect(await getSnapshotStatus({ authorization: "digest bob:secret", ...remoteHeaders })).to.equal(200);
    expect(await getSnapshotStatus({ authorization: "digest bob:guess", ...remoteHeaders })).to.equal(403);
    expect(await getSnapshotStatus({ authorization: "ip", ...remoteHeaders })).to.equal(403);
  });

  describe("on a server with one restricted znode", () => {
    const ipHeaders = { authorization: "ip" };
    /** Returns the statuses of a snapshot, and of a restore whose invalid body gets 400 once it is authorized. */
    const getStatuses = async (headers: Headers): Promise<number[]> => [
      await getSnapshotStatus(headers),
      (await server.request("/commands/restore", { method: "POST", headers, body: "x" })).status,
    ];
    async function execute(...operations: readonly RawRequest[]): Promise<void> {
      const client = await RawClient.openSession(server.port);
      await client.addAuth("digest", "bob:secret");
      for (const operation of operations) await client.execute(operation);
      client.close();
    }
    const bobAcl = encodeAcl([allPerms, "digest", bobDigestId]);

    it("requires the read permission for a snapshot, and all permissions for a restore", async () => {
      await start();
      await execute(requests.create("/a", "", 0, encodeAcl([1, "world", "anyone"])));
      expect(await getStatuses(ipHeaders)).to.deep.equal([200, 403]);
    });

    it("does not reveal a password hash to a client without the admin permission", async () => {
      await start();
      await execute(
        requests.create("/a", "", 0, encodeAcl([1, "world", "anyone"], [allPerms, "digest", bobDigestId])),
      );
      expect(await getStatuses(ipHeaders)).to.deep.equal([403, 403]);
      expect(await getStatuses({ authorization: "digest bob:secret" })).to.deep.equal([200, 400]);
    });

    it("ignores an ACL that only znodes in /zookeeper have", async () => {
      await start();
      await execute(requests.create("/zookeeper/quota/a", "", 0, bobAcl));
      expect(await getStatuses(ipHeaders)).to.deep.equal([200, 400]);
      await execute(requests.create("/zookeeper2", "", 0, bobAcl));
      expect(await getStatuses(ipHeaders)).to.deep.equal([403, 403]);
      expect(await readError(requestSnapshot(ipHeaders))).to.match(/ACL of at least one znode.*superDigest/);
      await execute(requests.delete("/zookeeper2"));
      expect(await getStatuses(ipHeaders)).to.deep.equal([200, 400]);
    });

    it("rejects a restore if the znode is created during the upload", async () => {
      await start();
      const { bytes } = await server.request("/commands/snapshot", { headers: ipHeaders });
      const upload = request({
        port: server.adminPort,
        host: "127.0.0.1",
        path: "/commands/restore",
        method: "POST",
        headers: { ...ipHeaders, "content-length": bytes.length },
        agent: false,
      });
      await new Promise((resolve) => upload.write(bytes.subarray(0, -1), resolve));
      await execute(requests.create("/a", "", 0, bobAcl));
      upload.end(bytes.subarray(-1));
      const [response] = (await once(upload, "response")) as [IncomingMessage];
      const body = await textOf(response);
      expect(body, body).to.include("a znode was restricted during the upload");
      await execute(requests.getData("/a"));
    });

    it("checks only the root ACL and lists all paths with admin.openToAnyone=true", async () => {
      await start("admin.openToAnyone=true");
      await execute(requests.create("/a", "", 0, bobAcl), requests.create("/a/b", "", 1, bobAcl));
      expect(await getStatuses(ipHeaders)).to.deep.equal([200, 400]);
      expect((await server.request("/commands/dump")).body).to.include("/a/b");
    });

    it("throttles wrong passwords of the superuser that a listing accepts", async () => {
      await start(superDigestSetting);
      const headers = { authorization: "digest super:guess" };
      for (let i = 0; i < 5; i++) await server.request("/commands/dump", { headers });
      const statuses = await Promise.all(Array.from({ length: 12 }, () => getSnapshotStatus(headers)));
      expect(statuses).to.include(429);
    });
  });

  it("requires a certificate if the only client port does", async () => {
    const { pem, certPem } = createCertificate({ name: "server" });
    const settings = [
      "secureClientPort=0",
      "secureClientPortAddress=127.0.0.1",
      "ssl.keyStore.location=<DIR>/own.pem",
      "ssl.trustStore.location=<DIR>/ca.pem",
      "zabra.console=true",
    ];
    server = await AdminTestServer.start(
      settings,
      { "own.pem": pem, "ca.pem": certPem },
      { isTlsOnly: true },
    );
    expect(await readError(requestSnapshot({ authorization: "ip" }))).to.include(
      "the client port requires authentication",
    );
    const outcome = await openRawWebSocketClient(server.adminPort).then(
      ({ client }) => client.close(),
      String,
    );
    expect(outcome).to.include("403").and.include("requires a certificate");
  });

  it("rejects remote clients even with skipACL=yes", async () => {
    await start("skipACL=yes");
    expect(await getSnapshotStatus({ authorization: "ip" })).to.equal(200);
    expect(await getSnapshotStatus({ authorization: "ip", ...remoteHeaders })).to.equal(403);
  });

  it("allows remote clients with admin.openToAnyone=true", async () => {
    await start("admin.openToAnyone=true");
    expect(await getSnapshotStatus({ authorization: "ip", ...remoteHeaders })).to.equal(200);
    expect(
      await getSnapshotStatus({ authorization: "ip", ...remoteHeaders, ...dnsRebindingHeaders }),
    ).to.equal(403);
  });

  it("explains in the error response which settings grant access", async () => {
    await start();
    const message = await readError(requestSnapshot({ authorization: "ip", ...remoteHeaders }));
    expect(message).to.match(
      /^Not authorized: .*superDigest=super:<hash>.*openssl.*admin\.openToAnyone=true to allow all clients$/,
    );
    expect(await readError(requestSnapshot({ authorization: "ip", ...dnsRebindingHeaders }))).to.include(
      "admin.hostNames",
    );
  });

  it("rejects DNS rebinding requests that lack valid credentials", async () => {
    await start(superDigestSetting);
    expect(await getSnapshotStatus({ authorization: "ip", ...dnsRebindingHeaders })).to.equal(403);
    expect(await getSnapshotStatus({ authorization: "digest super:guess", ...dnsRebindingHeaders })).to.equal(
      403,
    );
    expect(await getSnapshotStatus({ ...superUserHeaders, ...dnsRebindingHeaders })).to.equal(200);
    for (const name of mutatingCommands) {
      expect(
        (await server.request(`/commands/${name}`, { headers: dnsRebindingHeaders })).status,
        name,
      ).to.equal(403);
      const authenticatedOptions = { headers: { ...dnsRebindingHeaders, ...superUserHeaders } };
      expect((await server.request(`/commands/${name}`, authenticatedOptions)).status, name).to.equal(200);
    }
  });

  it("rejects cross-site requests that change state, but allows reads", async () => {
    await start();
    const crossSiteHeaders: readonly Headers[] = [
      crossSiteImageHeaders,
      { "sec-fetch-site": "same-site" },
      { origin: "http://evil.example" },
      { origin: "null" },
      { referer: "http://evil.example/page" },
    ];
    for (const headers of crossSiteHeaders) {
      for (const name of mutatingCommands)
        expect((await server.request(`/commands/${name}`, { headers })).status, name).to.equal(403);
      expect((await server.request("/commands/monitor", { headers })).status).to.equal(200);
    }
  });

  it("allows same-origin requests and direct browser navigation", async () => {
    await start();
    const host = `127.0.0.1:${server.adminPort}`;
    for (const headers of [
      { "sec-fetch-site": "same-origin", referer: `http://${host}/commands` },
      { "sec-fetch-site": "none" },
      { referer: `http://${host}/commands` },
      { origin: `http://${host}` },
    ])
      expect((await server.request("/commands/stat_reset", { headers })).status).to.equal(200);
    const listResponse = await server.request("/commands");
    expect(listResponse.headers["content-security-policy"]).to.include("frame-ancestors 'none'");
  });

  it("accepts only the server's own names and admin.hostNames in the Host header", async () => {
    await start("admin.hostNames=ops.example, Zoo.Example:443");
    const localHostname = hostname();
    const names = ["localhost", "127.0.0.1", "[::1]", "10.1.2.3", "127.1", localHostname];
    for (const name of [...names, "LOCALHOST", "localhost.", "ops.example", "zoo.example", ""]) {
      const host = name === "" ? name : `${name}:8080`;
      expect((await server.request("/commands/stat_reset", { headers: { host } })).status, host).to.equal(
        200,
      );
    }
    for (const host of [
      "localhost.evil.example",
      "127.0.0.1.evil.example",
      "evil.example",
      "x.ops.example",
      `${localHostname}.evil.example`,
    ])
      expect((await server.request("/commands/stat_reset", { headers: { host } })).status, host).to.equal(
        403,
      );
    const allowedOriginOptions = {
      headers: { "sec-fetch-site": "cross-site", origin: "https://ops.example" },
    };
    expect((await server.request("/commands/stat_reset", allowedOriginOptions)).status).to.equal(200);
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
    const response = await server.request("/commands/restore", { method: "OPTIONS", headers });
    expect(Object.keys(response.headers).filter((name) => name.startsWith("access-control"))).to.deep.equal(
      [],
    );
  });
});
