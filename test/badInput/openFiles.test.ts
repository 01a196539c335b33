import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { freePorts } from "../support/freePorts.ts";
import { LimitedProgram } from "../support/program.ts";
import { createBody, int, RawClient, text } from "../support/rawClient.ts";
import { skipUnless } from "../support/platform.ts";

const filesMax = 160;
const createType = 1;
const setDataType = 5;

describe("clients that exceed the open file limit", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "posix");
  });
  let folder = "";
  let program: LimitedProgram;
  let clients: RawClient[] = [];

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-files-"));
    // The log rotates after a few hundred writes at most.
    const lines = [`dataDir=${join(folder, "data")}`, "clientPort=0", "snapCount=50", "maxClientCnxns=0"];
    writeFileSync(join(folder, "zoo.cfg"), `${lines.join("\n")}\n`);
    program = new LimitedProgram([join(folder, "zoo.cfg")], { files: filesMax });
  });

  afterEach(async () => {
    for (const client of clients) client.close();
    clients = [];
    await program.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  async function comes(port: number): Promise<boolean> {
    const client = await RawClient.open(port);
    clients.push(client);
    return client.connect();
  }

  it("are rejected without starving logs and snapshots, and accepted after others disconnect", async () => {
    const port = await program.ready;
    const writer = await RawClient.open(port);
    clients.push(writer);
    await writer.connect();
    await writer.ask(1, createType, createBody("/a"));
    const cameIn: boolean[] = [];
    for (let i = 0; i < filesMax * 2; i++) cameIn.push(await comes(port));
    expect(cameIn[0]).to.equal(true);
    expect(cameIn.at(-1)).to.equal(false);

    const logs = (): number =>
      readdirSync(join(folder, "data", "version-2")).filter((name) => name.startsWith("log.")).length;
    const before = logs();
    for (let i = 0; i < 300; i++) {
      const { err } = await writer.ask(2 + i, setDataType, text("/a"), int(1), Buffer.from("x"), int(-1));
      expect(err).to.equal(0);
    }
    expect(logs(), "files of the log").to.be.greaterThan(before + 1);
    const refusals = program.lines.filter((line) => line.includes("too many open files"));
    expect(refusals.length, "lines about it").to.be.within(1, 10);
    expect(refusals[0]).to.match(new RegExp(`of ${filesMax} are in use.*LimitNOFILE.*maxCnxns`));

    for (const client of clients.splice(1)) client.close();
    while (!(await comes(port)));
    expect(await program.stop()).to.equal(0);
  });
});

describe("unidentified connections that flood the quorum and election ports", function () {
  this.timeout(120_000);
  before(function () {
    skipUnless(this, "posix");
  });
  const sids = [1, 2, 3];
  let folder = "";
  const programs = new Map<number, LimitedProgram>();
  const strangers: Socket[] = [];

  afterEach(async () => {
    for (const socket of strangers.splice(0)) socket.destroy();
    await Promise.all([...programs.values()].map((program) => program.stop("SIGKILL")));
    programs.clear();
    rmSync(folder, { recursive: true, force: true });
  });

  function start(sid: number): LimitedProgram {
    const program = new LimitedProgram([join(folder, `${sid}.cfg`)], { files: filesMax });
    programs.set(sid, program);
    return program;
  }

  /** Opens more connections than the file limit allows. Resolves once each one is established or rejected. */
  async function flood(port: number): Promise<void> {
    for (let i = 0; i < filesMax * 2; i++) {
      const socket = connect(port, "127.0.0.1").on("error", () => undefined);
      strangers.push(socket);
      await Promise.race([once(socket, "connect"), once(socket, "close")]);
    }
  }

  it("do not prevent a member from rejoining", async () => {
    folder = mkdtempSync(join(tmpdir(), "zabra-strangers-"));
    // The limits below are long enough that idle connections do not time out during the test.
    const ports = await freePorts(sids.length * 2);
    const servers = sids.map((sid) => `server.${sid}=127.0.0.1:${ports[sid * 2 - 2]}:${ports[sid * 2 - 1]}`);
    for (const sid of sids) {
      const data = join(folder, String(sid));
      mkdirSync(data);
      writeFileSync(join(data, "myid"), String(sid));
      const keys = [`dataDir=${data}`, "clientPort=0", "tickTime=500", "initLimit=400", "syncLimit=200"];
      writeFileSync(join(folder, `${sid}.cfg`), [...keys, ...servers, ""].join("\n"));
    }
    await Promise.all(sids.map((sid) => start(sid).ready));
    const leads = (sid: number): boolean =>
      programs.get(sid)?.lines.some((line) => line.includes('"LEADING')) === true;
    const leader = sids.find(leads) ?? 0;
    expect(leader, "leader").to.be.greaterThan(0);
    const other = sids.find((sid) => sid !== leader) ?? 0;
    await programs.get(other)?.stop("SIGKILL");
    for (const port of ports.slice(leader * 2 - 2, leader * 2)) await flood(port);
    await start(other).ready;
    expect(programs.get(leader)?.isRunning).to.equal(true);
    expect(
      programs.get(leader)?.lines.filter((line) => line.includes("have not said who they are")),
    ).to.have.length.greaterThan(0);
  });
});
