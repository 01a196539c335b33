import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { TestEnsemble, waitForServing, waitForSync } from "../../ensemble/testEnsemble.ts";
import { skipUnless } from "../../harness/platform.ts";
import { runCli, type CliResult } from "../cliProcess.ts";

const parseLines = ({ stdout }: CliResult) =>
  stdout
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));

describe("the commands that query every member", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble | undefined;
  const clients: ZooKeeper[] = [];
  let [port, adminPort] = [0, 0];
  const getHost = (sid: number): string => `127.0.0.${sid}`;
  const getUrl = (sid: number): string => `http://${getHost(sid)}:${adminPort}`;
  const getId = (sid: number): string => formatHex(clients[sid - 1].session.id);

  // As in production, the members have their own hosts and the same ports, which the member list lacks.
  before(async function () {
    skipUnless(this, "loopbackRange");
    const superDigest = `super:${createHash("sha1").update("super:secret").digest("base64")}`;
    const settings = { "DigestAuthenticationProvider.superDigest": superDigest, maxSessionTimeout: 30_000 };
    ensemble = await TestEnsemble.create(3, [], settings, getHost);
    const serving = ensemble.members.map(waitForServing);
    for (const member of ensemble.members) {
      const host = getHost(member.sid);
      await member.start({
        clientPort: port,
        clientPortAddress: host,
        "admin.serverPort": adminPort,
        "admin.serverAddress": host,
      });
      [port, adminPort] = [member.port, member.adminPort];
    }
    await Promise.all(serving);
    for (const sid of [1, 2, 3]) clients.push(await connect(`${getHost(sid)}:${port}`));
    await clients[2].create("/lock/z-", "", { mode: "ephemeral-sequential", parents: true });
    await clients[1].create("/lock/a-", "", { mode: "ephemeral-sequential" });
    await clients[1].create("/lock2", "", { mode: "ephemeral" });
    await clients[0].create("/private", "", { acl: [{ scheme: "world", id: "anyone", perms: "c" }] });
    await clients[0].create("/private/e", "", { mode: "ephemeral" });
    await waitForSync(ensemble.member(1));
  });
  after(async () => {
    await Promise.all(clients.map((zk) => zk.close()));
    await ensemble?.close();
  });

  it("lists the owners in a subtree in sequence order, with exact IDs and the addresses of all members", async () => {
    const result = await runCli("sessions", "/lock", "--from", getUrl(1), "--json");
    expect(result.code).to.equal(0);
    expect(result.stderr).to.match(/^zabra sessions: the server has hidden protected paths.*\n$/);
    expect(parseLines(result).map(({ id, server, ephemerals }) => [id, server, ephemerals])).to.deep.equal([
      [getId(3), 3, ["/lock/z-0000000000"]],
      [getId(2), 2, ["/lock/a-0000000001"]],
    ]);
    expect((await runCli("sessions", "/lock2", "--from", getUrl(1))).stdout).to.match(
      new RegExp(`^SESSION .*\\n${getId(2)} +127\\.0\\.0\\.\\d:\\d+ +2 +10000 +/lock2\\n$`),
    );
  });

  it("lists a protected path only for the superuser", async () => {
    const list = async (...args: string[]) =>
      parseLines(await runCli("sessions", "--from", getUrl(1), "--json", ...args)).find(
        ({ id }) => id === getId(1),
      );
    expect((await list()).ephemerals).to.deep.equal([]);
    expect((await list("--auth", "digest:super:secret")).ephemerals).to.deep.equal(["/private/e"]);
  });

  it("exits with 34 if it finds nothing and the server has hidden paths", async () => {
    const list = (path: string, password: string) =>
      runCli("sessions", path, "--from", getUrl(1), "--auth", `digest:super:${password}`);
    expect(await list("/private", "wrong")).to.include({ code: 34, stdout: "" });
    expect(await list("/private/free", "secret")).to.include({ code: 0, stdout: "" });
  });

  it("keeps the plain status to one line, and finds all members for --json and --all", async () => {
    const server = `localhost:${port}`;
    expect((await runCli("status", "--server", server)).stdout).to.match(/^Mode: \w+\n$/);
    const result = await runCli("status", "--server", server, "--json");
    expect(result).to.include({ code: 0, stderr: "" });
    const members = parseLines(result);
    expect(members.map(({ id, address, product }) => [id, address, product])).to.deep.equal([
      [1, server, "Zabra"],
      [2, `${getHost(2)}:${port}`, "Zabra"],
      [3, `${getHost(3)}:${port}`, "Zabra"],
    ]);
    expect(members.map(({ znodes }) => znodes)).to.deep.equal([11, 11, 11]);
    expect(members.map(({ role }) => role)).to.have.members(["leader", "follower", "follower"]);

    const { dir = "", config } = ensemble?.member(1) ?? {};
    const lines = Object.entries({ ...config, dataDir: dir, clientPort: port }).map((entry) =>
      entry.join("="),
    );
    writeFileSync(join(dir, "zoo.cfg"), lines.join("\n"));
    const { stdout } = await runCli("status", "--all", join(dir, "zoo.cfg"));
    expect(stdout).to.match(/^ADDRESS .*\n(127\.0\.0\.(\d):\d+ +\2 +(leader|follower) +Zabra .*\n){3}$/);
  });

  it("names a member that is down, and still reports the others", async () => {
    const isLeader = (await runCli("status", "--server", `${getHost(3)}:${port}`)).stdout.includes("leader");
    const sid = isLeader ? 2 : 3;
    await clients[sid - 1].close();
    await ensemble?.member(sid).stop();
    const status = await runCli("status", "--server", `127.0.0.1:${port}`, "--json");
    expect(status.code).to.equal(1);
    expect(
      parseLines(status)
        .filter(({ error }) => error !== null)
        .map(({ id, role }) => [id, role]),
    ).to.deep.equal([[sid, null]]);
    const withPassword = getUrl(sid).replace("//", "//user:secret@");
    const { code, stdout, stderr } = await runCli("sessions", "--from", `${getUrl(1)},${withPassword}`);
    expect([code, stdout.includes(getId(1))]).to.deep.equal([1, true]);
    expect(stderr)
      .to.include(`${getUrl(sid)} refused`)
      .and.include(`to server ${sid} are unknown`);
    expect(stderr).not.to.include("secret");
  });
});

describe("zabra status --json on an ensemble that requires authentication", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble | undefined;
  after(() => ensemble?.close());

  it("exits with 1 unless the credentials let it read the member list", async () => {
    const settings = {
      standaloneEnabled: false,
      "enforce.auth.enabled": true,
      "enforce.auth.schemes": "digest",
    };
    ensemble = await TestEnsemble.create(1, [], settings);
    const member = ensemble.member(1);
    await Promise.all([waitForServing(member), member.start()]);
    const args = ["status", "--json", "--server", member.connectString];
    const { code, stderr } = await runCli(...args);
    expect([code, stderr.includes("cannot read the member list")]).to.deep.equal([1, true]);
    expect(await runCli(...args, "--auth", "digest:bob:pw")).to.include({ code: 0, stderr: "" });
  });
});
