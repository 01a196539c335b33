import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { request, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { expect } from "chai";
import type { HttpAnswer } from "../../../support/askHttp.ts";
import { createBody, int, RawClient, text } from "../../../support/rawClient.ts";
import { AdminTestServer } from "./adminServer.ts";

const type = { create: 1, delete: 2, exists: 3 };

/** The hash of super:test. */
const superDigest = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
const superUser = { authorization: "digest super:test" };
const outside = { "x-forwarded-for": "10.9.8.7" };

describe("AdminServer reporting of client activity", () => {
  let server: AdminTestServer;
  afterEach(() => server.stop());

  const start = async (...keys: string[]): Promise<void> => {
    server = await AdminTestServer.start([superDigest, "admin.rateLimiterIntervalInMS=0", ...keys]);
  };
  const snapshot = (authorization: string, headers = {}): Promise<HttpAnswer> =>
    server.ask("/commands/snapshot", { headers: { authorization, ...headers } });
  const restore = (body: Buffer | string): Promise<HttpAnswer> =>
    server.ask("/commands/restore", { method: "POST", body, headers: superUser });

  /** Returns the fields of the log records for snapshots and restores. */
  const dataLines = (): unknown[] =>
    server.records.flatMap(({ level, command, address, scheme, user, bytes, status }) =>
      command === undefined ? [] : [[level, command, address, scheme, user, bytes, status]],
    );

  it("logs who took a snapshot or restored one, with the size and the outcome", async () => {
    await start();
    const { bytes } = await snapshot("digest super:test");
    await snapshot("ip");
    await snapshot("digest a-password-alone");
    await restore(bytes);
    await restore("no snapshot");
    const [client, size] = ["127.0.0.1", bytes.length];
    expect(dataLines()).to.deep.equal([
      ["info", "snapshot", client, "digest", "super", size, 200],
      ["info", "snapshot", client, "ip", client, size, 200],
      ["info", "snapshot", client, "digest", undefined, size, 200],
      ["info", "restore", client, "digest", "super", size, 200],
      ["warn", "restore", client, "digest", "super", 11, 400],
    ]);
    expect(JSON.stringify(server.records)).not.to.match(/a-password-alone|super:test|D\/InIHSb/);
  });

  it("logs when a client disconnects before it has received all data", async () => {
    await start();
    const client = await RawClient.open(server.port);
    await client.connect();
    // More than the buffers of both sockets can hold.
    for (let i = 0; i < 20; i++)
      await client.ask(i, type.create, createBody(`/${i}`, Buffer.alloc(1_000_000)));
    client.close();
    const asking = request({
      port: server.adminPort,
      path: "/commands/snapshot",
      headers: superUser,
      agent: false,
    });
    asking.on("error", () => undefined).end();
    const [response] = (await once(asking, "response")) as [IncomingMessage];
    response.on("error", () => undefined).destroy();
    expect(await server.recordWith("command")).to.include({ level: "warn", status: "the client has left" });
  });

  it("writes an audit log entry for each snapshot and restore", async () => {
    await start("audit.enable=true", "audit.file=<DIR>/audit.log");
    const { bytes } = await snapshot("digest super:test");
    await restore(bytes);
    await restore("no snapshot");
    const { folder } = server;
    await server.server.stop();
    const lines = (await readFile(join(folder, "audit.log"), "utf8")).split("\n");
    const fields = lines.flatMap((line) => /user=super\t.*/.exec(line) ?? []);
    expect(fields).to.deep.equal([
      "user=super\tip=127.0.0.1\toperation=snapshot\tresult=success",
      "user=super\tip=127.0.0.1\toperation=restore\tresult=success",
      "user=super\tip=127.0.0.1\toperation=restore\tresult=failure",
    ]);
  });

  it("warns about password guessing and rejects concurrent attempts until one succeeds", async () => {
    await start("IPAuthenticationProvider.usexforwardedfor=true");
    const guess = async (): Promise<number> => (await snapshot("digest super:guess", outside)).status;
    for (let i = 0; i < 5; i++) expect(await guess()).to.equal(403);
    const many = await Promise.all(Array.from({ length: 10 }, guess));
    expect(many.filter((status) => status === 429).length).to.be.within(6, 9);
    // Other clients and requests without a password are not affected.
    expect((await snapshot("digest super:test", { "x-forwarded-for": "10.9.8.6" })).status).to.equal(200);
    expect((await server.ask("/readyz")).status).to.equal(200);
    expect((await snapshot("digest super:test", outside)).status).to.equal(200);
    expect(await guess()).to.equal(403);
    const warnings = server.lines.filter((line) => line.includes("refused logins"));
    expect(warnings).to.deep.equal(["AdminServer: wrong or refused logins: 1 from 10.9.8.7"]);
  });

  it("warns about failed ip authentication, but not about credentials meant for a proxy", async () => {
    await start();
    expect((await snapshot("Basic abc", outside)).status).to.equal(401);
    expect(server.lines.filter((line) => line.includes("refused logins"))).to.deep.equal([]);
    expect((await snapshot("ip", outside)).status).to.equal(403);
    expect(server.lines.at(-1)).to.equal("AdminServer: wrong or refused logins: 1 from a proxy at 127.0.0.1");
  });

  it("warns about a wrong super user password, but allows the request if the ACL permits it", async () => {
    await start();
    for (let i = 0; i < 8; i++) expect((await snapshot("digest super:guess")).status).to.equal(200);
    expect(server.lines.filter((line) => line.includes("refused logins"))).to.have.length(1);
  });

  it("omits znodes from hot_paths that the caller is not allowed to list", async () => {
    await start();
    const client = await RawClient.open(server.port);
    await client.connect();
    const secretAcl = [int(1), int(31), text("digest"), text("bob:fyVmFCwVbTJYrznoSu1koqYEYF0=")];
    await client.ask(1, type.create, createBody("/open"));
    await client.ask(2, type.create, createBody("/open/child"));
    await client.ask(3, type.create, text("/closed"), int(0), ...secretAcl, int(0));
    for (let i = 0; i < 3; i++)
      await client.ask(4 + i, type.exists, text("/closed/hidden/name"), Buffer.of(0));
    const pathsFor = async (headers: Record<string, string>): Promise<unknown> => {
      const { body } = await server.ask("/commands/hot_paths", { headers });
      const { paths, subtrees } = JSON.parse(body) as Record<
        "paths" | "subtrees",
        { path: string; reads: number }[]
      >;
      const shown = (list: typeof paths): string[] =>
        list.map(({ path, reads }) => `${path} ${reads}`).toSorted();
      return [shown(paths), shown(subtrees)];
    };
    const open = ["/open 0", "/open/child 0"];
    const everybody = [
      ["/closed 3", ...open],
      ["/closed 3", "/open 0"],
    ];
    expect(await pathsFor({})).to.deep.equal(everybody);
    expect(await pathsFor({ authorization: "Basic abc" })).to.deep.equal(everybody);
    expect(await pathsFor({ authorization: "digest super:guess", ...outside })).to.deep.equal(everybody);
    expect(await pathsFor(superUser)).to.deep.equal([
      ["/closed 0", "/closed/hidden/name 3", ...open],
      ["/closed 3", "/closed/hidden 3", "/open 0"],
    ]);
    // Hidden paths must stay hidden from clients that can read a later znode with the same name.
    await client.ask(10, type.delete, text("/closed"), int(-1));
    await client.ask(11, type.create, createBody("/closed"));
    client.close();
    expect(JSON.stringify(await pathsFor({})))
      .to.contain("/closed 3")
      .and.not.contain("hidden");
  });
});
