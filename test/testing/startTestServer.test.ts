import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { nodeFileSystem } from "../../src/server/disk/nodeFileSystem.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { findFreePortRange } from "../harness/freePorts.ts";

describe("startTestServer", () => {
  for (const [options, message] of [
    ['{"clock":"virtuel"}', /^clock is "virtuel"; expected "real" or "virtual"$/],
    ['{"port":"3023a"}', /^port is "3023a"; expected a port number, such as 2181, or 0 for any free port$/],
    ['{"controlPort":-1}', /^controlPort is -1; expected a port/],
    ['{"servers":2.5}', /^servers is 2\.5; expected an integer from 1 to 9$/],
    ['{"host":""}', /^host is ""; expected an address/],
    ['{"console":"yes"}', /^console is "yes"; expected true or false$/],
    ['{"server":3}', /^startTestServer has no option server; use servers$/],
    ['{"tickTime":100}', /^startTestServer has no option tickTime; use config: \{ "tickTime": … \}$/],
    ["[]", /^startTestServer expects an object with servers, port/],
  ] as const)
    it(`rejects ${options} with a descriptive error`, async () => {
      const error = await startTestServer(JSON.parse(options)).then(
        (server) => server.stop(),
        (reason: Error) => reason.message,
      );
      expect(error).to.match(message);
    });

  it("accepts numeric strings for the servers and port options", async () => {
    const port = await findFreePortRange(2, [0]);
    const server = await startTestServer(JSON.parse(`{"servers":"2","port":"${port}"}`));
    expect(server.connectString).to.equal(`127.0.0.1:${port},127.0.0.1:${port + 1}`);
    expect(server.server(JSON.parse('"2"')).id).to.equal(2);
    await server.stop();
  });

  it("does not use the real file system for its data", async () => {
    const original = { ...nodeFileSystem };
    const calls: string[] = [];
    for (const name of Object.keys(original))
      Object.assign(nodeFileSystem, {
        [name]: (path: string) => {
          calls.push(`${name} ${path}`);
          return Promise.reject(new Error("the real file system was used"));
        },
      });
    try {
      await (await startTestServer()).stop();
    } finally {
      Object.assign(nodeFileSystem, original);
    }
    expect(calls).to.deep.equal([]);
  });
});

describe("a session on a test server", () => {
  it("can be targeted by passing zk.session.id to fault(), disconnect() and expire()", async () => {
    await using server = await startTestServer();
    await using zk = await connect(server.connectString);
    const loseReplyFault = await server.fault({
      do: "lose-reply",
      on: { op: "exists", session: zk.session.id },
    });
    await zk.exists("/a");
    expect(loseReplyFault.hits).to.have.length(1);
    const [{ fault }] = await server.faults();
    expect(JSON.parse(JSON.stringify(fault))).to.have.nested.property(
      "on.session",
      loseReplyFault.hits[0].session,
    );
    await server.disconnect(zk.session.id);
    await server.expire(zk.session.id);
    expect(await zk.closed).to.include({ reason: "expired" });
  });
});

describe("a multi-server test ensemble", () => {
  it("lets a removed member rejoin with its server.N line from getConfig()", async () => {
    await using server = await startTestServer({
      servers: 3,
      config: { reconfigEnabled: true, skipACL: "yes" },
    });
    const [leader] = server.servers.filter(({ isLeader }) => isLeader);
    const [follower] = server.servers.filter(({ isLeader }) => !isLeader);
    await using zk = await connect(leader.connectString);
    const initialConfig = await zk.getConfig();
    const followerLines = initialConfig.servers.filter((line) => line.startsWith(`server.${follower.id}=`));
    expect(followerLines[0]).to.match(new RegExp(`;localhost:${follower.connectString.split(":")[1]}$`));
    expect((await zk.reconfigure({ leave: [follower.id] })).servers).to.have.length(2);
    expect((await zk.reconfigure({ join: followerLines })).servers).to.have.members(initialConfig.servers);
  });
});
