import { expect } from "chai";
import { ErrorCode } from "../../protocol/errorCodes.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { formatConfig } from "../../src/cli/serve/printConfigCommand.ts";
import { startServer, type StartedServer } from "../../src/index.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { runFourLetterCommand } from "../ensemble/testEnsemble.ts";
import { openAcl } from "../harness/coreClient.ts";
import { CoreHarness } from "../harness/coreHarness.ts";

/**
 * Regression tests for the published vulnerabilities of Apache ZooKeeper. CVE-2016-5017 (the C client's
 * shell) is not covered here.
 *
 * AdminServer vulnerabilities are tested in `test/unit/server/admin`: CVE-2024-51504 in
 * `clientAddress.test.ts` and CVE-2025-58457 in `auth.test.ts`.
 *
 * Server-to-server vulnerabilities (CVE-2018-8012, CVE-2023-44981 and CVE-2026-24281) are tested in
 * `test/ensemble/quorumSecurity.test.ts` and `test/unit/server/peers/quorumDigestMd5.test.ts`.
 */
describe("the server (regression tests for ZooKeeper CVEs)", () => {
  let server: StartedServer | null = null;

  afterEach(async () => {
    await server?.stop();
    server = null;
  });

  it("redacts passwords from the printed configuration (CVE-2014-085)", () => {
    const settings = {
      "ssl.keyStore.password": "very-secret",
      "X509AuthenticationProvider.superUser": "CN=x",
    };
    const loadedConfig = loadConfig({ keys: settings, overrides: { port: "0", memory: true } });
    expect(formatConfig(loadedConfig)).to.contain("ssl.keyStore.password").and.not.to.contain("very-secret");
  });

  it("rejects expensive four-letter commands unless they are whitelisted (CVE-2017-5637)", async () => {
    server = await startServer({
      config: { clientPortAddress: "127.0.0.1", "4lw.commands.whitelist": "srvr" },
    });
    for (const command of ["wchp", "wchc", "dump", "cons"])
      expect(await runFourLetterCommand(server.port, command)).to.equal(
        `${command} is not executed because it is not in the whitelist.\n`,
      );
  });

  it("hides ACL digests from clients without ADMIN permission (CVE-2019-0201)", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    const digestId = { scheme: "digest", id: "bob:secrethash" };
    const worldId = { scheme: "world", id: "anyone" };
    client.create("/closed");
    client.create("/readable");
    client.callOk(OpCode.setACL, { path: "/closed", acl: [{ perms: 31, id: digestId }], version: -1 });
    const mixedAcl = [
      { perms: 31, id: digestId },
      { perms: 1, id: worldId },
    ];
    client.callOk(OpCode.setACL, { path: "/readable", acl: mixedAcl, version: -1 });
    expect(client.call(OpCode.getACL, { path: "/closed" }).err).to.equal(ErrorCode.NOAUTH);
    const returnedAcl = client.callOk(OpCode.getACL, { path: "/readable" }).acl ?? [];
    expect(returnedAcl.map(({ id }) => id.id)).to.deep.equal(["bob:x", "anyone"]);
  });

  it("hides unreadable znodes from recursive watches (CVE-2024-23944)", () => {
    const harness = new CoreHarness();
    harness.autoLog = true;
    const [watcher, writer] = [harness.createSession(), harness.createSession()];
    writer.create("/top");
    watcher.callOk(OpCode.addWatch, { path: "/top", mode: 1 });
    const restrictedAcl = [{ perms: 31, id: { scheme: "ip", id: "10.9.9.9" } }];
    writer.call(OpCode.create, { path: "/top/secret-name", data: null, acl: restrictedAcl, flags: 0 });
    writer.call(OpCode.create, { path: "/top/open", data: null, acl: openAcl, flags: 0 });
    const events = watcher.received.filter(({ kind }) => kind === "event");
    expect(JSON.stringify(events, (_, value: unknown) => (typeof value === "bigint" ? String(value) : value)))
      .to.contain("/top/open")
      .and.not.to.contain("secret-name");
  });
});
