import { createHash } from "node:crypto";
import { expect } from "chai";
import { connect, NoAuthError, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { runShellInProcess } from "../../harness/shellRunner.ts";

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

  for (const perms of ["cdrwa", "cdrw"])
    it(`lets only the operator change a quota below an ACL with ${perms}`, async () => {
      const id = `ops:${createHash("sha1").update("ops:pw").digest("base64")}`;
      await zk.setAcl("/zookeeper/quota", [
        { scheme: "digest", id, perms },
        { scheme: "world", id: "anyone", perms: "r" },
      ]);
      await setQuota("9");
      await setQuota("7");
      expect(String((await zk.get(limitsPath)).data)).to.include("count=7,");
      for (const attempt of [() => zk.set(limitsPath, "count=-1"), () => zk.delete(limitsPath)])
        expect(await attempt().catch((error) => error)).to.be.instanceOf(NoAuthError);
    });
});
