import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { runServer } from "../../src/server/server.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { connectClient } from "../client/nodeClient.ts";
import { freePorts } from "../support/freePorts.ts";
import { configOf } from "../support/reconfigure.ts";
import { sliceOf } from "../support/slice.ts";
import { serving, TestMember, tickKeys } from "./testEnsemble.ts";
import { join } from "../support/portablePaths.ts";

type Role = "participant" | "observer";
type Roles = Readonly<Record<number, Role>>;

const committedVersion = "100000000";
const proposedVersion = "200000000";

/**
 * A member that reads zoo.cfg and the dynamic configuration files next to it, all of which persist across
 * restarts.
 */
class Member extends TestMember {
  readonly file = join(this.folder, "zoo.cfg");

  /**
   * Writes zoo.cfg. The server.N lines go into zoo.cfg itself or, if `version` is given, into the dynamic
   * configuration file for that version.
   */
  async prepare(servers: readonly string[], version: string | null = null): Promise<void> {
    await mkdir(this.folder, { recursive: true });
    await writeFile(join(this.folder, "myid"), String(this.sid));
    const dynamicFile = `${this.file}.dynamic.${version}`;
    if (version !== null) await writeFile(dynamicFile, servers.join("\n"));
    const lines = version === null ? servers : [`dynamicConfigFile=${dynamicFile}`];
    const own = [
      ...Object.entries(tickKeys()).map(([key, value]) => `${key}=${value}`),
      "reconfigEnabled=true",
      "standaloneEnabled=false",
    ];
    own.push(`dataDir=${this.folder}`);
    await writeFile(this.file, [...own, ...lines, ""].join("\n"));
  }

  override async start(): Promise<void> {
    const server = await runServer(loadConfig({ file: this.file }).config, { log: this.log() });
    this.server = { port: server.address.port, stop: () => server.stop() };
  }
}

describe("an ensemble that was stopped in the middle of a reconfiguration", function () {
  this.timeout(60_000);
  let folder: string;
  let members: Member[];
  let places: string[];
  let clientPorts: number[];

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "zabra-interrupted-"));
    members = [];
    const ports = await freePorts(15);
    places = Array.from({ length: 5 }, (_, sid) => `127.0.0.1:${ports[sid * 3]}:${ports[sid * 3 + 1]}`);
    clientPorts = places.map((_, sid) => ports[sid * 3 + 2]);
  });

  afterEach(async () => {
    await Promise.all(members.map((member) => member.stop()));
    await rm(folder, { recursive: true, force: true });
  });

  function linesOf(roles: Roles): string[] {
    return Object.entries(roles).map(
      ([sid, role]) => `server.${sid}=${places[Number(sid)]}:${role};127.0.0.1:${clientPorts[Number(sid)]}`,
    );
  }

  function memberOf(sid: number): Member {
    const member = new Member(sid, join(folder, String(sid)), {});
    members.push(member);
    return member;
  }

  /**
   * Starts the members of a committed configuration, writes a znode, and returns the members after stopping
   * them.
   */
  async function stopped(roles: Roles): Promise<Member[]> {
    const all = Object.keys(roles).map((sid) => memberOf(Number(sid)));
    for (const member of all) await member.prepare(linesOf(roles), committedVersion);
    const served = all.map(serving);
    await Promise.all(all.map((member) => member.start()));
    await Promise.all(served);
    const client = await connectClient(all[0].connectString);
    await client.create("/before", "kept");
    await client.close();
    await Promise.all(all.map((member) => member.stop()));
    return all;
  }

  async function propose(member: Member, roles: Roles): Promise<void> {
    const lines = [...linesOf(roles), `version=${proposedVersion}`];
    await writeFile(`${member.file}.dynamic.next`, lines.join("\n"));
  }

  /** Assigns new ports to these servers for subsequent `linesOf` calls. */
  async function move(sids: readonly number[]): Promise<void> {
    for (const sid of sids) places[sid] = `127.0.0.1:${(await freePorts(2)).join(":")}`;
  }

  /** Starts all members and resolves when the members of the proposed configuration are serving under it. */
  async function finished(all: readonly Member[], roles: Roles): Promise<void> {
    const inForce = all.filter(({ sid }) => sid in roles);
    // No member takes its new role until the proposed configuration is active.
    const changed = inForce.map((member) =>
      member.says(roles[member.sid] === "observer" ? /^observer in epoch/ : /^(leader|follower) in epoch/),
    );
    await Promise.all(all.map((member) => member.start()));
    await Promise.all(changed);
    for (const member of inForce) {
      const client = await connectClient(member.connectString);
      expect((await client.getData("/before")).data).to.equal("kept");
      await client.close();
      const lines = (await configOf(member.port)).split("\n");
      expect(lines.slice(0, -1)).to.have.members(linesOf(roles));
      expect(existsSync(`${member.file}.dynamic.next`)).to.equal(false);
    }
  }

  it("completes it when an observer and a new server replace all voters", async () => {
    const now: Roles = { 0: "participant", 1: "participant", 2: "observer" };
    const next: Roles = { 2: "participant", 3: "participant" };
    const old = await stopped(now);
    for (const member of old) await propose(member, next);
    const joining = memberOf(3);
    await joining.prepare(linesOf({ ...now, 3: "participant" }));
    await finished([...old, joining], next);
  });

  it("completes it when new servers replace all voters, which become observers", async () => {
    const now: Roles = { 0: "participant", 1: "participant" };
    const next: Roles = {
      0: "observer",
      1: "observer",
      2: "participant",
      3: "participant",
      4: "participant",
    };
    const old = await stopped(now);
    for (const member of old) await propose(member, next);
    const joining = [2, 3, 4].map(memberOf);
    for (const member of joining) await member.prepare(linesOf({ ...now, [member.sid]: "participant" }));
    await finished([...old, ...joining], next);
  });

  for (const [who, moving] of sliceOf([
    ["the server with the smaller id, which the other one calls back,", [0]],
    ["the server with the larger id", [1]],
    ["both servers", [0, 1]],
  ] as const))
    for (const behind of [0, 1])
      it(`completes it when ${who} moved and server ${behind} has not seen the commit`, async () => {
        const roles: Roles = { 0: "participant", 1: "participant" };
        const members = await stopped(roles);
        await move(moving);
        for (const member of members)
          if (member.sid === behind) await propose(member, roles);
          else await member.prepare(linesOf(roles), proposedVersion);
        await finished(members, roles);
      });
});
