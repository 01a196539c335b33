import { expect } from "chai";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { FeedReader } from "../../console/feedReader.ts";
import { word } from "../../ensemble/testEnsemble.ts";
import { ObservedEnsemble } from "./observedEnsemble.ts";
import { portOf, type Line } from "./observerProcess.ts";
import { skipUnless } from "../../support/platform.ts";

describe("the observer's access control", function () {
  this.timeout(60_000);
  let setup: ObservedEnsemble;
  afterEach(() => setup.end());

  const superLogin = (first: Line): string => readFileSync(String(first["login"]), "utf8").trim();

  /** Reads a znode from the observer. Resolves to its data, or to the error name on failure. */
  async function read(first: Line, path: string, auth?: string): Promise<string> {
    const client = await setup.connect(first["connectString"], auth);
    return client.get(path).then(
      ({ data }) => Buffer.from(data).toString(),
      (error: Error) => error.name,
    );
  }

  async function get(first: Line, path: string, authorization?: string): Promise<[number, string]> {
    const headers = authorization === undefined ? {} : { authorization };
    const response = await fetch(`${String(first["console"])}${path}`, { headers });
    return [response.status, await response.text()];
  }

  it("serves an open ensemble's protected znodes and session IDs only to the superuser", async () => {
    setup = await ObservedEnsemble.start();
    const zk = await setup.connect(undefined, "app:pw");
    await zk.create("/open", "public");
    await zk.create("/by-address", "secret", { acl: [{ scheme: "ip", id: "127.0.0.1", perms: "r" }] });
    // Full permissions on the root do not grant access to the znodes below it.
    const rights = [...(await zk.getAcl("/")).acl, { scheme: "auth", id: "", perms: "cdrwa" }];
    await zk.setAcl("/", rights);
    const first = await setup.observe().line();
    expect([await read(first, "/open"), await read(first, "/by-address")]).to.deep.equal([
      "public",
      "NoAuthError",
    ]);
    for (const command of ["snapshot", "dump", "top_clients", "watches"])
      for (const authorization of [undefined, "digest made:up", "digest app:pw", "ip"]) {
        const [status, body] = await get(first, `commands/${command}`, authorization);
        expect(status).to.equal(authorization === undefined ? 401 : 403);
        expect(body).to.include("Authorization: digest super:");
      }
    expect((await get(first, "commands/snapshot", `digest ${superLogin(first)}`))[1]).to.include("secret");
    expect(JSON.parse((await get(first, "place.json"))[1])).to.include({ isReadOnly: true });
    expect(await word(portOf(first["connectString"]), "dump")).to.include("not in the whitelist");
    const feed = await FeedReader.visit(portOf(first["console"]));
    expect((await feed.next("access")).login).to.equal("needed");
    feed.web.terminate();
  });

  it("stops showing znode names as soon as the root cannot be listed", async () => {
    setup = await ObservedEnsemble.start();
    const zk = await setup.connect();
    const first = await setup.observe().line();
    const copy = await setup.connect(first["connectString"]);
    await zk.create("/customer", "data");
    await copy.sync();
    expect((await get(first, "metrics"))[1]).to.include("customer");
    expect(await word(portOf(first["connectString"]), "mntr")).to.include("customer");
    await zk.setAcl("/", [{ scheme: "world", id: "anyone", perms: "cdwa" }]);
    await copy.sync();
    expect((await get(first, "metrics"))[1]).not.to.include("customer");
    expect((await get(first, "commands/monitor"))[0]).to.equal(401);
    expect(await word(portOf(first["connectString"]), "mntr")).to.include("not in the whitelist");
  });

  it("enables mntr when the root becomes readable after startup", async () => {
    setup = await ObservedEnsemble.start();
    const zk = await setup.connect();
    await zk.setAcl("/", [{ scheme: "world", id: "anyone", perms: "cdwa" }]);
    const port = portOf((await setup.observe().line())["connectString"]);
    let reply = await word(port, "mntr");
    expect(reply).to.include("not in the whitelist");
    await zk.setAcl("/", [{ scheme: "world", id: "anyone", perms: "rcdwa" }]);
    while (reply.includes("not in the whitelist")) reply = await word(port, "mntr");
    expect(reply).to.include("zk_version");
  });

  it("requires credentials if the ensemble does, and explains which ones", async function () {
    skipUnless(this, "signals");
    setup = await ObservedEnsemble.start({
      "enforce.auth.enabled": true,
      "enforce.auth.schemes": "digest",
      "4lw.commands.whitelist": "srvr",
    });
    expect((await setup.observe().ended).stderr).to.include("add credentials with --auth");
    const observer = setup.observe("--auth", "digest:app:pw");
    const first = await observer.line();
    await (await setup.connect(undefined, "app:pw")).create("/inside", "text");
    await (await setup.connect(first["connectString"], superLogin(first))).sync();
    for (const auth of [undefined, "made:up"])
      expect(await read(first, "/inside", auth)).to.equal("SessionClosedRequireAuthError");
    for (const auth of ["app:pw", superLogin(first)])
      expect(await read(first, "/inside", auth)).to.equal("text");
    expect((await get(first, "commands/hot_paths"))[0]).to.equal(401);
    expect((await get(first, "metrics"))[1])
      .to.include("zabra_compared_total")
      .and.not.include("inside");
    expect((await observer.stop()).stderr).to.match(
      /rejects anonymous clients.*--auth "digest:\$\(cat .*login\)"/,
    );
  });

  it("requires credentials for a TLS ensemble, and explains a rejected client certificate", async () => {
    const stores = fileURLToPath(new URL("../../fixtures/tls/", import.meta.url));
    setup = await ObservedEnsemble.start({
      "client.portUnification": true,
      "ssl.enabledProtocols": "TLSv1.3",
      "ssl.keyStore.location": `${stores}server.pem`,
      "ssl.trustStore.location": `${stores}ca.pem`,
    });
    const tlsOptions = (name: string): string[] => [
      "--tls",
      "--ca",
      `${stores}ca.pem`,
      "--cert",
      stores + name,
      "--key",
      stores + name,
    ];
    const rejected = await setup.observe(...tlsOptions("stranger.pem")).ended;
    expect(rejected.stderr).to.include("rejects the client certificate");
    const first = await setup.observe(...tlsOptions("client.pem")).line();
    expect(await read(first, "/")).to.equal("SessionClosedRequireAuthError");
  });

  it("starts requiring credentials once the ensemble does", async () => {
    setup = await ObservedEnsemble.start();
    const observer = setup.observe();
    const first = await observer.line();
    const ports = setup.ensemble.members.map(({ port }) => port);
    await Promise.all(setup.ensemble.members.map((member) => member.stop()));
    const enforced = { "enforce.auth.enabled": true, "enforce.auth.schemes": "digest" };
    await Promise.all(
      setup.ensemble.members.map((member, i) => member.start({ ...enforced, clientPort: ports[i] })),
    );
    await observer.complains;
    expect(await read(first, "/")).to.equal("SessionClosedRequireAuthError");
  });

  it("exposes only the metrics without credentials when --host is set", async () => {
    setup = await ObservedEnsemble.start();
    await (await setup.connect()).create("/open", "public");
    const first = await setup.observe("--host", "0.0.0.0").line();
    expect(await read(first, "/open")).to.equal("SessionClosedRequireAuthError");
    expect(await read(first, "/open", superLogin(first))).to.equal("public");
    expect((await get(first, "metrics"))[0]).to.equal(200);
  });
});
