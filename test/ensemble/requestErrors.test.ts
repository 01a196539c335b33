import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import type { ZooKeeper } from "../../src/client/zooKeeper.ts";
import { runFourLetterCommand, TestEnsemble, type TestMember } from "./testEnsemble.ts";

type Errors = Record<string, number>;

const ignore = (): void => {};

for (const [description, size, role, settings] of [
  ["a standalone server", 1, "leader", {}],
  ["a leader", 3, "leader", {}],
  ["a follower", 3, "follower", {}],
  ["a follower that does not keep connections", 3, "follower", { "zabra.keepConnections": false }],
  ["a follower with eager ACL checks", 3, "follower", { enableEagerACLCheck: true }],
] as const)
  describe(`error replies on ${description}`, function () {
    this.timeout(60_000);
    let ensemble: TestEnsemble;
    let member: TestMember;
    let owner: ZooKeeper;
    let zk: ZooKeeper;

    beforeEach(async () => {
      const admin = { "admin.enableServer": true, "admin.serverPort": 0 };
      ensemble = await TestEnsemble.create(size, [], { ...admin, ...settings });
      if (size === 1) await (member = ensemble.members[0]).start();
      else {
        await ensemble.start();
        member = role === "leader" ? await ensemble.getLeader() : (await ensemble.getFollowers())[0];
      }
      owner = await connect(member.connectString, { auth: [{ scheme: "digest", auth: "billing:old" }] });
      zk = await connect(member.connectString, { auth: [{ scheme: "digest", auth: "mistyped-password" }] });
      for (const path of ["/billing", "/billing/hidden"]) await owner.create(path, "", { acl: "creator" });
    });
    afterEach(async () => {
      await Promise.all([owner.close(), zk.close()]);
      await ensemble.close();
    });

    const runCommand = async (name: string) =>
      JSON.parse(await (await fetch(`http://127.0.0.1:${member.adminPort}/commands/${name}`)).text());
    const getDenials = () =>
      member.rawLogLines
        .map((line) => JSON.parse(line))
        .filter(({ msg }) => msg.startsWith("request denied"));

    async function readMetric({ port }: TestMember): Promise<Errors> {
      const lines = (await runFourLetterCommand(port, "mntr")).matchAll(/^zk_(\w+)_request_errors\t(\d+)$/gm);
      return Object.fromEntries(Array.from(lines, ([, name, count]) => [name, Number(count)]));
    }

    it("are counted by code, client and visible path", async () => {
      await zk.get("/billing").catch(ignore);
      await zk.set("/billing/hidden", "x").catch(ignore);
      await zk.multi([{ create: "/a" }, { set: "/billing", data: "x" }, { create: "/b" }]).catch(ignore);
      await zk.multiRead([{ get: "/" }, { get: "/billing" }]);
      await zk.create("/billing").catch(ignore);
      await zk.multi([{ create: "/a" }, { delete: "/a" }]);
      await zk.exists("/missing");
      const errors = { NOAUTH: 4, NODEEXISTS: 1, NONODE: 1 };
      expect(await readMetric(member)).to.deep.equal(errors);
      for (const other of ensemble.members.filter((candidate) => candidate !== member))
        expect(await readMetric(other)).to.deep.equal({ NOAUTH: 0 });
      const clients = await runCommand("top_clients");
      expect([clients.errors, clients.most_errors[0].errors]).to.deep.equal([errors, errors]);
      expect(clients.sessions[0]).to.deep.include({ session: `0x${zk.session.id.toString(16)}`, errors });
      const paths = await runCommand("hot_paths");
      expect(
        paths.most_errors.map((entry: { path: string; errors: Errors }) => [entry.path, entry.errors]),
      ).to.deep.equal([
        ["/billing", { NOAUTH: 4, NODEEXISTS: 1 }],
        ["/", { NONODE: 1 }],
      ]);
      expect(JSON.stringify([paths, clients])).not.to.include("hidden");
    });

    it("are logged with a rate limit and without credentials if they are denials", async () => {
      await zk.exists("/missing");
      await Promise.all(Array.from({ length: 500 }, () => zk.set("/billing/hidden", "x").catch(ignore)));
      expect(await readMetric(member)).to.include({ NOAUTH: 500 });
      expect(getDenials().length).to.be.within(1, 6);
      expect(getDenials()[0]).to.include({
        level: "warn",
        session: `0x${zk.session.id.toString(16)}`,
        address: "127.0.0.1",
        operation: "setData",
        path: "/billing/hidden",
        error: "NOAUTH",
        schemes: "digest,ip",
      });
      expect(member.rawLogLines.join()).not.to.include("mistyped-password");
    });
  });
