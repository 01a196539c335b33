import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import { NoNodeError } from "../../../src/client/errors.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import type { RequestSender } from "../../../src/client/subtree/batchOps.ts";
import { measureSubtrees } from "../../../src/client/subtree/measureSubtrees.ts";
import { getSession } from "../../../src/client/zooKeeper.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { getRejection } from "../../client-library/rejection.ts";
import { sendFourLetterCommand } from "../../harness/fourLetterClient.ts";
import { sendHttpRequest } from "../../harness/httpClient.ts";
import { normalizeShellResult, runShellInProcess } from "../../harness/shellRunner.ts";
import { runCli } from "../cliProcess.ts";

/** Enough znodes for several pages of a size scan. */
const leakCount = 9000;
const auth = ["--auth", "digest:bob:secret"];

describe("du", function () {
  this.timeout(60_000);
  let dataDir: string;
  let server: StartedServer;
  let zk: ZooKeeper;

  before(async () => {
    dataDir = mkdtempSync(join(tmpdir(), "zabra-du-"));
    server = await startServer({
      dataDir,
      config: { "admin.serverPort": 0, "4lw.commands.whitelist": "mntr" },
    });
    zk = await connect(server.connectString, { auth: [{ scheme: "digest", auth: "bob:secret" }] });
    await zk.create("/app", "12345");
    await zk.create("/app/leak");
    await zk.create("/app/big", "x".repeat(5000));
    await zk.create("/app/vault", "", { acl: [{ scheme: "auth", id: "", perms: "cdrwa" }] });
    await zk.create("/app/vault/hidden-name", "x".repeat(100));
    await Promise.all(Array.from({ length: leakCount }, (_, i) => zk.create(`/app/leak/${10_000 + i}`)));
  });
  after(async () => {
    await zk.close();
    await server.stop();
    rmSync(dataDir, { recursive: true });
  });

  const runDu = async (options: readonly string[], ...args: string[]) =>
    normalizeShellResult(
      await runShellInProcess(["--server", server.connectString, ...options, "du", ...args]),
    );
  const parseLines = (text: string): Record<string, unknown>[] =>
    text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
  const sendRaw: RequestSender = async (type, path, record) =>
    (await getSession(zk).request(type, path, record).reply).body;
  const options = { root: "/app", depth: 1, count: 9, chroot: "", onProgress: () => undefined };

  it("lists the largest subtrees first", async () => {
    expect((await runDu(auth, "-L", "1", "/app")).out).to.equal(
      "  BYTES  ZNODES  PATH\n" +
        "140,158   9,005  /app\n" +
        "135,009   9,001  /app/leak\n" +
        "  5,008       1  /app/big\n" +
        "    132       2  /app/vault\n",
    );
  });

  it("agrees with approximate_data_size", async () => {
    const [{ bytes }] = parseLines((await runDu([...auth, "--json"], "-n", "1")).out);
    expect(await sendFourLetterCommand(server.port, "mntr")).to.include(
      `zk_approximate_data_size\t${String(bytes)}\n`,
    );
  });

  it("neither counts nor names the znodes below an unreadable znode", async () => {
    const { out, err } = await runDu([], "-n", "99999", "/app");
    expect(out).to.include("140,026   9,003  /app\n").and.not.include("vault");
    expect(err).to.include("the sizes exclude 1 subtree: /app/vault;").and.not.include("hidden-name");
    expect(await runDu([], "/app/vault")).to.include({
      code: 1,
      err: "Insufficient permission : /app/vault\n",
    });
    expect(await runDu([], "/none")).to.include({ code: 1, err: "Node does not exist: /none\n" });
  });

  it("shows paths relative to a chroot", async () => {
    const { out } = await runShellInProcess([
      "--server",
      `${server.connectString}/app`,
      ...auth,
      "--json",
      "du",
      "-n",
      "2",
    ]);
    expect(parseLines(out).map(({ path, znodes }) => [path, znodes])).to.deep.equal([
      ["/", 9005],
      ["/leak", 9001],
    ]);
  });

  it("gives the same result with ordinary reads if the server has no size scan", async () => {
    const sendWithoutScan: RequestSender = (type, path, record) =>
      "path" in record && String(record.path).startsWith("zabra:")
        ? Promise.reject(new NoNodeError(path))
        : sendRaw(type, path, record);
    expect(await measureSubtrees(sendWithoutScan, options)).to.deep.equal(
      await measureSubtrees(sendRaw, options),
    );
  });

  it("fails instead of mixing pages from two connections", async () => {
    const otherZk = await connect(server.connectString);
    let readCount = 0;
    const sendAndMove: RequestSender = async (type, path, record) =>
      (
        await getSession(type === OpCode.getData && ++readCount > 2 ? otherZk : zk).request(
          type,
          path,
          record,
        ).reply
      ).body;
    expect(String(await getRejection(measureSubtrees(sendAndMove, options)))).to.include(
      "the connection was lost",
    );
    await otherZk.close();
  });

  it("gives the same result for a snapshot", async () => {
    const { status } = await sendHttpRequest(server.adminPort, "/commands/snapshot?streaming=false", {
      headers: { Authorization: "digest bob:secret" },
    });
    expect(status).to.equal(200);
    const name = readdirSync(join(dataDir, "version-2")).find((file) => /^snapshot\.[^0]/.test(file)) ?? "";
    const args = ["snapshot", "--du", join(dataDir, "version-2", name)];
    const { stdout } = await runCli(...args, "--path", "/app", "--depth", "1");
    expect(stdout.slice(stdout.indexOf("\n") + 1)).to.equal((await runDu(auth, "-L", "1", "/app")).out);
    expect((await runCli(...args, "--path", "/none")).code).to.equal(1);
  });
});
