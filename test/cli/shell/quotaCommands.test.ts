import { createHash } from "node:crypto";
import { expect } from "chai";
import { connect, NoAuthError, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { normalizeShellResult, runShellInProcess } from "../../harness/shellRunner.ts";

describe("setquota in zabra shell", () => {
  const limitsPath = "/zookeeper/quota/a/zookeeper_limits";
  let server: StartedServer;
  let zk: ZooKeeper;

  beforeEach(async () => {
    server = await startServer();
    zk = await connect(server.connectString);
    await zk.create("/a");
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
  });

  const setQuota = (count: string) =>
    runShellInProcess([
      "-server",
      server.connectString,
      "--auth",
      "digest:ops:pw",
      "setquota",
      "-n",
      count,
      "/a",
    ]);

  it("creates open znodes by default", async () => {
    await setQuota("9");
    expect((await zk.getAcl(limitsPath)).acl).to.deep.equal([
      { scheme: "world", id: "anyone", perms: "cdrwa" },
    ]);
  });

  const restrictQuotas = (perms: string) =>
    zk.setAcl("/zookeeper/quota", [
      { scheme: "digest", id: `ops:${createHash("sha1").update("ops:pw").digest("base64")}`, perms },
      { scheme: "world", id: "anyone", perms: "r" },
    ]);

  it("lets only the operator change a quota below a restricted znode", async () => {
    await restrictQuotas("cdrwa");
    await setQuota("9");
    await setQuota("7");
    expect(String((await zk.get(limitsPath)).data)).to.include("count=7,");
    for (const attempt of [() => zk.set(limitsPath, "count=-1"), () => zk.delete(limitsPath)])
      expect(await attempt().catch((error) => error)).to.be.instanceOf(NoAuthError);
  });

  it("creates nothing if the server hides a part of the ACL", async () => {
    await restrictQuotas("cdrw");
    const { code, err } = normalizeShellResult(await setQuota("9"));
    expect([code, err.includes("with the admin permission")], err).to.deep.equal([1, true]);
    expect(await zk.children("/zookeeper/quota")).to.deep.equal([]);
  });
});
