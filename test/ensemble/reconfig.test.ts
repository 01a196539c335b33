import { createHash } from "node:crypto";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { once } from "node:events";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { connect as connectTls } from "node:tls";
import { expect } from "chai";
import { runServer } from "../../src/server/server.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { connectClient, type NodeClient } from "../client/nodeClient.ts";
import { freePorts } from "../support/freePorts.ts";
import { configOf, reconfigure, type Reconfiguration } from "../support/reconfigure.ts";
import { RawClient } from "../support/rawClient.ts";
import { serving, TestMember, word, tickKeys } from "./testEnsemble.ts";
import { skipUnless } from "../support/platform.ts";
import { fileURLToPath, join } from "../support/portablePaths.ts";

const superUser = "super:secret";
const superDigest = `super:${createHash("sha1").update(superUser).digest("base64")}`;

type Keys = Readonly<Record<string, string | number | boolean>>;

/** A server's ID, its server.N line and its client port. */
interface Place {
  readonly sid: number;
  readonly line: string;
  readonly clientPort: number;
  /** Replaces the default settings for the client port. */
  readonly clientKeys?: Keys;
}

const tlsKeys: Keys = {
  "ssl.keyStore.location": fileURLToPath(new URL("../fixtures/tls/server.pem", import.meta.url)),
  "ssl.clientAuth": "none",
};

/** Resolves to true if a TLS port responds to `ruok`. */
function answersOverTls(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectTls({ port, host: "127.0.0.1", rejectUnauthorized: false });
    socket.on("data", (data) => resolve(String(data) === "imok"));
    socket.on("error", () => undefined).on("close", () => resolve(false));
    socket.write("ruok");
  });
}

/** A member that starts from a zoo.cfg file, in which the server persists configuration changes. */
class MemberWithFile extends TestMember {
  readonly #keys: Keys;
  #file: string | null = null;

  constructor(sid: number, folder: string, keys: Keys) {
    super(sid, folder, keys);
    this.#keys = { ...keys, dataDir: folder };
  }

  /** Regenerates zoo.cfg from the original settings, as a new container does. */
  async renew(confFolder = join(this.folder, "conf")): Promise<void> {
    await rm(confFolder, { recursive: true, force: true });
    await mkdir(confFolder, { recursive: true });
    await writeFile(join(this.folder, "myid"), String(this.sid));
    const lines = Object.entries(this.#keys).map(([key, value]) => `${key}=${value}\n`);
    this.#file = join(confFolder, "zoo.cfg");
    await writeFile(this.#file, lines.join(""));
  }

  override async start(): Promise<void> {
    if (this.#file === null) await this.renew(this.folder);
    const server = await runServer(loadConfig({ file: this.#file ?? "" }).config, { log: this.log() });
    this.server = { port: server.address.port, stop: () => server.stop() };
  }
}

describe("dynamic reconfiguration", function () {
  this.timeout(60_000);
  let folder: string;
  let members: TestMember[];
  let clients: NodeClient[];

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "zabra-reconfig-"));
    members = [];
    clients = [];
  });

  afterEach(async () => {
    await Promise.all(clients.map((client) => client.close().catch(() => undefined)));
    await Promise.all(members.map((member) => member.stop()));
    await rm(folder, { recursive: true, force: true });
  });

  async function placeOf(sid: number, role = "participant"): Promise<Place> {
    const [quorum, election, clientPort] = await freePorts(3);
    const line = `server.${sid}=127.0.0.1:${quorum}:${election}:${role};127.0.0.1:${clientPort}`;
    return { sid, line, clientPort };
  }

  /** Starts a server whose initial configuration lists the `known` servers, including itself. */
  async function start(
    place: Place,
    known: readonly Place[],
    isInContainer = false,
  ): Promise<MemberWithFile> {
    const member = new MemberWithFile(place.sid, join(folder, String(place.sid)), {
      ...tickKeys(),
      reconfigEnabled: true,
      standaloneEnabled: false,
      ...(place.clientKeys ?? { clientPort: place.clientPort, clientPortAddress: "127.0.0.1" }),
      "4lw.commands.whitelist": "*",
      "DigestAuthenticationProvider.superDigest": superDigest,
      ...Object.fromEntries(known.map(({ line }) => line.split(/=(.*)/).slice(0, 2))),
    });
    members.push(member);
    if (isInContainer) await member.renew();
    await startAgain(member);
    return member;
  }

  async function startAgain(...stopped: TestMember[]): Promise<void> {
    const served = stopped.map(serving);
    await Promise.all(stopped.map((member) => member.start()));
    await Promise.all(served);
  }

  async function change(member: TestMember, asked: Reconfiguration): Promise<void> {
    expect(await reconfigure(member.port, superUser, asked)).to.equal(0);
  }

  async function client(member: TestMember): Promise<NodeClient> {
    const connected = await connectClient(member.connectString);
    clients.push(connected);
    return connected;
  }

  async function mode(member: TestMember): Promise<string | undefined> {
    return /^Mode: (.*)$/m.exec(await word(member.port, "srvr"))?.[1];
  }

  it("grows the ensemble from one to three servers and notifies config watchers", async () => {
    const places = [await placeOf(1), await placeOf(2), await placeOf(3)];
    const first = await start(places[0], [places[0]]);
    const watching = await client(first);
    const { value, event } = await watching.watchData("/zookeeper/config");
    expect(value.data).to.equal(`${places[0].line}\nversion=100000000`);
    await watching.create("/before", "one");
    const second = await start(places[1], places.slice(0, 2));
    await change(first, { joining: places[1].line });
    expect((await event).name).to.equal("NODE_DATA_CHANGED");
    const third = await start(places[2], places);
    await change(second, { joining: places[2].line });
    for (const member of members)
      expect((await configOf(member.port)).split("\n").slice(0, 3).sort()).to.deep.equal(
        places.map(({ line }) => line),
      );
    const again = [second, third].map(serving);
    await first.stop();
    await Promise.all(again);
    expect((await (await client(third)).getData("/before")).data).to.equal("one");
  });

  it("hands off leadership without an election or session loss when the leader is removed", async () => {
    const places = [await placeOf(1), await placeOf(2), await placeOf(3)];
    const first = await start(places[0], [places[0]]);
    const others = [await start(places[1], places.slice(0, 2)), await start(places[2], places)];
    await change(first, {
      joining: places
        .slice(1)
        .map(({ line }) => line)
        .join(","),
    });
    expect(await mode(first)).to.equal("leader");
    const raw = await RawClient.open(others[0].port);
    await raw.connect();
    const again = others.map(serving);
    const lookedBefore = others.map(({ lines }) => lines.filter((line) => line.startsWith("LOOKING")).length);
    await change(others[1], { leaving: "1" }).catch(() => undefined);
    await Promise.all(again);
    const modes = await Promise.all(others.map(mode));
    expect(modes).to.have.members(["follower", "leader"]);
    const looked = others.map(({ lines }) => lines.filter((line) => line.startsWith("LOOKING")).length);
    expect(looked).to.deep.equal(lookedBefore);
    const moved = await RawClient.open(others[1].port);
    expect(await moved.connect(10_000, raw.sessionId, raw.password)).to.equal(true);
    expect(moved.sessionId).to.equal(raw.sessionId);
    moved.close();
    raw.close();
  });

  for (const who of ["follower", "leader"])
    it(`shrinks to one server by removing the ${who} each time, then restarts and grows again`, async () => {
      const places = [await placeOf(1), await placeOf(2), await placeOf(3), await placeOf(4)];
      const first = await start(places[0], [places[0]]);
      let left = [
        first,
        await start(places[1], places.slice(0, 2)),
        await start(places[2], places.slice(0, 3)),
      ];
      await change(first, { joining: `${places[1].line},${places[2].line}` });
      await (await client(first)).create("/since-three", "3");
      while (left.length > 1) {
        const modes = await Promise.all(left.map(mode));
        const leaving = left[modes.indexOf(who)];
        left = left.filter((member) => member !== leaving);
        const again = who === "leader" ? left.map(serving) : [];
        // The client may lose its connection during the leader change.
        const asked = reconfigure(left[0].port, superUser, { leaving: String(leaving.sid) });
        expect(await asked.catch(() => 0)).to.equal(0);
        await Promise.all(again);
        await leaving.stop();
      }
      const [last] = left;
      const own = places[last.sid - 1];
      expect((await configOf(last.port)).split("\n").slice(0, -1)).to.deep.equal([own.line]);
      await (await client(last)).create("/since-one", "1");
      await last.stop();
      const served = serving(last);
      await last.start();
      await served;
      expect(await mode(last)).to.equal("leader");
      const joining = await start(places[3], [own, places[3]]);
      await change(last, { joining: places[3].line });
      expect((await configOf(joining.port)).split("\n").slice(0, -1)).to.have.members([
        own.line,
        places[3].line,
      ]);
      const reader = await client(joining);
      expect((await reader.getData("/since-three")).data).to.equal("3");
      expect((await reader.getData("/since-one")).data).to.equal("1");
    });

  it("preserves the membership when every zoo.cfg is regenerated with the initial server list", async () => {
    const places = [await placeOf(1), await placeOf(2), await placeOf(3)];
    const started = await Promise.all(places.map((place) => start(place, places, true)));
    const left = started.slice(0, 2);
    for (const leaving of ["3", null]) {
      if (leaving !== null) await change(left[0], { leaving });
      await Promise.all(started.map((member) => member.stop()));
      await Promise.all(left.map((member) => member.renew()));
      await startAgain(...left);
      expect((await configOf(left[0].port)).split("\n").slice(0, 2).sort()).to.deep.equal(
        places.slice(0, 2).map(({ line }) => line),
      );
    }
  });

  for (const isInContainer of [false, true])
    it(`lets a non-voting follower restart before it is added and after it is removed${isInContainer ? ", in a new container" : ""}`, async () => {
      const places = [await placeOf(1), await placeOf(2)];
      const first = await start(places[0], [places[0]], isInContainer);
      const second = await start(places[1], places, isInContainer);
      const again = async (): Promise<void> => {
        await second.stop();
        if (isInContainer) await second.renew();
        await startAgain(second);
        expect(second.port).to.equal(places[1].clientPort);
        expect(await mode(second)).to.equal("follower");
      };
      await again();
      await change(first, { joining: places[1].line });
      await change(first, { leaving: "2" });
      await again();
      expect((await configOf(second.port)).split("\n").slice(0, -1)).to.deep.equal([places[0].line]);
    });

  it("demotes a voter to observer and promotes it back", async () => {
    const places = [await placeOf(1), await placeOf(2), await placeOf(3)];
    const first = await start(places[0], [places[0]]);
    await start(places[1], places.slice(0, 2));
    const third = await start(places[2], places);
    await change(first, {
      joining: places
        .slice(1)
        .map(({ line }) => line)
        .join(","),
    });
    const observes = serving(third);
    await change(first, { joining: places[2].line.replace("participant", "observer") });
    await observes;
    expect(await mode(third)).to.equal("observer");
    const follows = serving(third);
    await change(first, { joining: places[2].line });
    await follows;
    expect(await mode(third)).to.equal("follower");
  });

  it("adds a previously unknown server with a lower ID", async () => {
    const places = [await placeOf(7), await placeOf(3)];
    const large = await start(places[0], [places[0]]);
    const small = await start(places[1], places);
    expect(await mode(small)).to.equal("follower");
    await change(large, { joining: places[1].line });
    expect((await configOf(small.port)).split("\n").slice(0, 2).sort()).to.deep.equal([
      places[1].line,
      places[0].line,
    ]);
  });

  it("moves a server to another client port without dropping existing connections", async () => {
    const places = [await placeOf(1), await placeOf(2)];
    const first = await start(places[0], [places[0]]);
    const second = await start(places[1], places);
    await change(first, { joining: places[1].line });
    const connected = await client(second);
    const [port] = await freePorts(1);
    const moved = second.says(/^clients are served on/);
    await change(first, { joining: places[1].line.replace(/\d+$/, String(port)) });
    await moved;
    expect(second.port).to.equal(places[1].clientPort);
    const at = await RawClient.open(port);
    expect(await at.connect()).to.equal(true);
    at.close();
    await connected.create("/still-here");
  });

  it("opens, moves and closes the plaintext and secure ports as the server line changes", async () => {
    const places = [await placeOf(1), { ...(await placeOf(2)), clientKeys: tlsKeys }];
    const first = await start(places[0], [places[0]]);
    const second = await start(places[1], places);
    const { line, clientPort } = places[1];
    await change(first, { joining: line });
    const [securePort, otherPort] = await freePorts(2);
    const reconfigureTo = async (joining: string, ...messages: RegExp[]): Promise<void> => {
      const logged = messages.map((message) => second.says(message));
      await change(first, { joining });
      await Promise.all(logged);
      expect(await configOf(first.port)).to.include(`${joining}\n`);
    };

    await reconfigureTo(`${line};127.0.0.1:${securePort}`, /^TLS clients are served on/);
    expect(await answersOverTls(securePort)).to.equal(true);

    const plain = await RawClient.open(clientPort);
    expect(await plain.connect()).to.equal(true);
    const tlsOnly = line.replace(/;.*/, `;;127.0.0.1:${otherPort}`);
    await reconfigureTo(tlsOnly, /^TLS clients are served on/, /^the plaintext client port is closed/);
    expect(await plain.nextFrame(), "the plaintext connection is closed").to.equal(null);
    expect([await answersOverTls(securePort), await answersOverTls(otherPort)]).to.deep.equal([false, true]);
    expect(await RawClient.open(clientPort).catch(() => "refused")).to.equal("refused");

    await second.stop();
    await startAgain(second);
    expect(await answersOverTls(otherPort), "after a restart").to.equal(true);

    await reconfigureTo(line, /^clients are served on/, /^the secure client port is closed/);
    expect(await answersOverTls(otherPort)).to.equal(false);
    expect(await word(clientPort, "ruok")).to.equal("imok");
  });

  it("swaps the plaintext port and the secure port", async () => {
    const places = [await placeOf(1), { ...(await placeOf(2)), clientKeys: tlsKeys }];
    const first = await start(places[0], [places[0]]);
    const second = await start(places[1], places);
    const { line, clientPort } = places[1];
    const [securePort] = await freePorts(1);
    const opened = second.says(/^TLS clients are served on/);
    await change(first, { joining: `${line};127.0.0.1:${securePort}` });
    await opened;
    const swapped = [second.says(/^TLS clients are served on/), second.says(/^clients are served on/)];
    await change(first, { joining: line.replace(/;.*/, `;127.0.0.1:${securePort};127.0.0.1:${clientPort}`) });
    await Promise.all(swapped);
    expect([await answersOverTls(clientPort), await word(securePort, "ruok")]).to.deep.equal([true, "imok"]);
  });

  it("logs the cause if a secure port cannot be opened because there is no key store", async () => {
    const places = [await placeOf(1), await placeOf(2)];
    const first = await start(places[0], [places[0]]);
    const second = await start(places[1], places);
    const [securePort] = await freePorts(1);
    const failed = second.says(/^cannot listen on .* fix the cause \(.*keyStore/);
    await change(first, { joining: `${places[1].line};127.0.0.1:${securePort}` });
    await failed;
  });

  it("keeps the secure port from zoo.cfg until a server line specifies one", async () => {
    const [securePort, plainPort] = await freePorts(2);
    const clientKeys = { ...tlsKeys, secureClientPort: securePort, secureClientPortAddress: "127.0.0.1" };
    const places = [await placeOf(1), { ...(await placeOf(2)), clientKeys }];
    const first = await start(places[0], [places[0]]);
    const second = await start(places[1], places);
    await change(first, { joining: places[1].line });
    const line = places[1].line.replace(/\d+$/, String(plainPort));
    const moved = second.says(/^clients are served on/);
    await change(first, { joining: line });
    await moved;
    expect(await answersOverTls(securePort)).to.equal(true);
    const configFile = join(second.folder, "zoo.cfg");
    expect(await readFile(configFile, "utf8")).to.include("secureClientPort=");

    await change(first, { joining: `${line};127.0.0.1:${securePort}` });
    // A quorum of two includes the second server, which handles this write after the reconfiguration.
    await (await client(first)).create("/after");
    expect(await readFile(configFile, "utf8")).not.to.include("secureClientPort");
  });

  it("immediately rebinds the client port to a new address and closes the old listener", async function () {
    skipUnless(this, "loopbackRange");
    const places = [await placeOf(1), await placeOf(2)];
    const first = await start(places[0], [places[0]]);
    const second = await start(places[1], places);
    await change(first, { joining: places[1].line });
    const connected = await client(second);
    const { clientPort, line } = places[1];
    const opens = async (host: string): Promise<boolean> => {
      const at = await RawClient.open(clientPort, host).catch(() => null);
      at?.close();
      return at !== null;
    };
    const moveTo = async (host: string): Promise<boolean[]> => {
      const moved = second.says(/^clients are served on/);
      await change(first, { joining: line.replace(/127\.0\.0\.1:(\d+)$/, `${host}:$1`) });
      await moved;
      return [await opens("127.0.0.1"), await opens("127.0.0.2")];
    };
    expect([await opens("127.0.0.1"), await opens("127.0.0.2")]).to.deep.equal([true, false]);
    expect(await moveTo("0.0.0.0"), "all addresses").to.deep.equal([true, true]);
    expect(await moveTo("127.0.0.2"), "another one").to.deep.equal([false, true]);
    await connected.create("/still-here");
  });

  it("keeps the old client port and logs an error if the new address cannot be bound", async function () {
    skipUnless(this, "loopbackRange");
    const places = [await placeOf(1), await placeOf(2)];
    const first = await start(places[0], [places[0]]);
    const second = await start(places[1], places);
    const { clientPort, line } = places[1];
    const taken = createServer().listen(clientPort, "127.0.0.2");
    await once(taken, "listening");
    try {
      const said = second.says(/^cannot listen on/);
      await change(first, { joining: line.replace(/127\.0\.0\.1:(\d+)$/, "127.0.0.2:$1") });
      expect(await said)
        .to.include(`127.0.0.2, port ${clientPort}`)
        .and.include("stays open");
      await client(second);
    } finally {
      taken.close();
    }
  });
});
