import { expect } from "chai";
import { BadVersionError, connect, ReconfigDisabledError } from "../../src/client/node/nodeClient.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";

describe("client library reconfiguration", () => {
  it("reads and changes the ensemble membership, even with a chroot", async () => {
    await using three = await startTestServer({
      servers: 3,
      config: { reconfigEnabled: true, skipACL: "yes" },
    });
    // Connect to the leader and remove a follower. A client loses the reply if its own server is removed, or
    // if it is connected to a follower and the leader is removed.
    const [leader] = three.servers.filter(({ isLeader }) => isLeader);
    const [{ id }] = three.servers.filter(({ isLeader }) => !isLeader);
    await using zk = await connect(`${leader.connectString}/app`);
    const before = await zk.getConfig();
    expect(before.servers).to.have.length(3);
    expect(before.servers[0]).to.match(/^server\.1=.*:participant/);
    const stale = rejection(zk.reconfigure({ leave: [id], version: before.version + 1n }));
    expect(await stale).to.be.instanceOf(BadVersionError);
    const after = await zk.reconfigure({ leave: [id], version: before.version });
    const [gone, ...none] = before.servers.filter((line) => !after.servers.includes(line));
    expect([gone.startsWith(`server.${id}=`), none]).to.deep.equal([true, []]);
    expect(after.version > before.version).to.equal(true);
    expect(await zk.getConfig()).to.deep.equal(after);
    const joined = await zk.reconfigure({ join: [gone] });
    expect(joined.servers).to.deep.equal(before.servers);
  });

  it("is rejected when reconfig is disabled", async () => {
    await using server = await startTestServer();
    await using zk = await connect(server.connectString);
    expect(await rejection(zk.reconfigure({ leave: [1] }))).to.be.instanceOf(ReconfigDisabledError);
    expect((await zk.getConfig()).servers).to.deep.equal([]);
  });
});
