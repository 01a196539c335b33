import { createHash } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { QuorumConfig } from "../../src/core/quorum/quorumConfig.ts";
import { DynamicFiles } from "../../src/server/config/dynamicFiles.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../src/server/config/serverConfig.ts";
import { prepareVolumes } from "../../src/cli/scaling/copiedVolumes.ts";
import { runServer } from "../../src/server/server.ts";
import { examineConfig } from "../../src/cli/doctor/examineConfig.ts";
import { connectClient } from "../client/nodeClient.ts";
import { freePortsInARow } from "../support/freePorts.ts";
import { configOf, reconfigure } from "../support/reconfigure.ts";
import { serving, synced, TestMember, tickKeys } from "./testEnsemble.ts";
import { join } from "../support/portablePaths.ts";

const superUser = "super:secret";

/** A container whose zoo.cfg is generated at each start, as the image's entry point does. */
class Pod extends TestMember {
  readonly file = join(this.folder, "conf", "zoo.cfg");
  readonly dataDir = join(this.folder, "data");
  pattern = "";
  servers: string[] = [];
  domain = "prod.svc.cluster.local";
  adopts = false;

  get env(): Record<string, string> {
    return {
      ZABRA_MEMBER_ADDRESS: this.pattern,
      ZABRA_STATEFULSET: "zk",
      ZABRA_NAMESPACE: this.domain.split(".")[0],
      ZABRA_ADOPT_VOLUMES: String(this.adopts),
    };
  }

  deploy(pattern: string): this {
    this.pattern = pattern;
    this.servers = [1, 2, 3].map((id) => `server.${id}=${pattern.replaceAll("{id}", String(id))}`);
    return this;
  }

  writeConfig(): void {
    rmSync(join(this.folder, "conf"), { recursive: true, force: true });
    for (const name of ["conf", "data"]) mkdirSync(join(this.folder, name), { recursive: true });
    writeFileSync(join(this.dataDir, "myid"), String(this.sid));
    const settings = {
      ...tickKeys(),
      dataDir: this.dataDir,
      clientPort: 0,
      clientPortAddress: "127.0.0.1",
      reconfigEnabled: true,
      standaloneEnabled: false,
      "db.autocreate": false,
      "admin.enableServer": false,
      preAllocSize: 16,
      "DigestAuthenticationProvider.superDigest": `super:${createHash("sha1").update(superUser).digest("base64")}`,
    };
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}`);
    writeFileSync(this.file, [...lines, ...this.servers].join("\n"));
  }

  /** Stores a member list without a location file, as earlier releases did. */
  store(servers: string[], kind: "committed" | "proposed" = "committed"): void {
    this.writeConfig();
    const files = new DynamicFiles(this.file, BigInt(this.sid), this.log(), undefined, this.dataDir);
    const config = QuorumConfig.fromText(servers.join("\n"));
    if (kind === "committed") files.saveCommitted(config.withVersion(1n), true);
    else files.saveProposed(config.withVersion(2n));
  }

  prepare(): Promise<ServerConfig> {
    this.writeConfig();
    const load = async (): Promise<ServerConfig> => loadConfig({ file: this.file, env: this.env }).config;
    return load().then((config) => prepareVolumes(config, load, this.env, this.log(), this.domain));
  }

  override async start(): Promise<void> {
    const server = await runServer(await this.prepare(), { log: this.log() });
    this.server = { port: server.address.port, stop: () => server.stop() };
  }
}

describe("copied volumes", function () {
  this.timeout(60_000);
  const production = "zk-{id}.zk.prod.svc.cluster.local:2888:3888";
  const staging = "zk-{id}.zk.staging.svc.cluster.local:2888:3888";
  const external = "server.9=vm.example.org:2888:3888:observer";
  let folder: string;
  let pods: Pod[];

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-copied-"));
    pods = [];
  });

  afterEach(async () => {
    await Promise.all(pods.map((pod) => pod.stop()));
    rmSync(folder, { recursive: true, force: true });
  });

  function createPod(pattern: string, sid = 2): Pod {
    pods.push(new Pod(sid, join(folder, String(pods.length)), {}));
    return pods[pods.length - 1].deploy(pattern);
  }

  function moveToStaging(pod: Pod, pattern = staging): void {
    pod.deploy(pattern).domain = "staging.svc.cluster.local";
  }

  const outcomeOf = (pod: Pod): Promise<string> =>
    pod.prepare().then(({ ensemble }) => ensemble?.config.text ?? "", String);

  for (const hasLocation of [true, false])
    describe(hasLocation ? "of this release" : "of an earlier release", () => {
      async function createVolume(pattern: string, more: string[] = []): Promise<Pod> {
        const pod = createPod(pattern);
        pod.store([...pod.servers, ...more]);
        if (hasLocation) await pod.prepare();
        return pod;
      }

      it("are rejected in another namespace, with an error that shows how to adopt them", async () => {
        const pod = await createVolume(production);
        moveToStaging(pod);
        expect(await outcomeOf(pod))
          .to.include("comes from another deployment")
          .and.include("kubectl -n staging create configmap zk-adopt-volumes");
        moveToStaging(pod, "zk-{id}.zk:2888:3888");
        expect(await outcomeOf(pod)).to.include("comes from another deployment");
      });

      it("are rejected, even for adoption, if the variables still name the original namespace", async () => {
        const pod = await createVolume(production);
        moveToStaging(pod, production);
        pod.adopts = true;
        expect(await outcomeOf(pod)).to.include("runs in the namespace staging, but ZABRA_MEMBER_ADDRESS");
      });

      it("start in their original namespace with manually added members or equivalent host names", async () => {
        const pod = await createVolume(production, [external]);
        expect(await outcomeOf(pod.deploy("zk-{id}.zk:2888:3888"))).to.include(external);
        expect(await outcomeOf(pod.deploy(production))).to.include(external);
      });

      it("start in their original namespace if ZOO_SERVERS and ZABRA_MEMBER_ADDRESS use different names", async () => {
        const pod = createPod("alias-{id}:2888:3888");
        pod.store(pod.servers);
        pod.pattern = production;
        if (hasLocation) await pod.prepare();
        expect(await outcomeOf(pod)).to.include("server.2=alias-2:");
      });

      it("keep IDs, roles and versions when adopted, including in a proposed configuration", async () => {
        const pod = await createVolume(production, [external]);
        pod.store(pod.servers.slice(1), "proposed");
        moveToStaging(pod);
        pod.adopts = true;
        await pod.prepare();
        pod.adopts = false;
        const { ensemble } = await pod.prepare();
        const voters = pod.servers.map((line) => `${line}:participant`);
        const observer = "server.9=zk-9.zk.staging.svc.cluster.local:2888:3888:observer";
        expect(ensemble?.config.text.split("\n")).to.deep.equal([...voters, observer, "version=1"]);
        expect(ensemble?.lastSeenConfig?.text.split("\n")).to.deep.equal([...voters.slice(1), "version=2"]);
      });

      it("are rejected on a server that is not in the stored member list", async () => {
        const pod = createPod(production);
        pod.store(pod.servers.slice(0, 1));
        if (hasLocation) await pod.prepare();
        moveToStaging(pod);
        expect(await outcomeOf(pod)).to.include("has server.1=zk-1.zk.prod");
      });
    });

  it("start in another namespace if all names are relative and there is no external member", async () => {
    const [relative, stretched] = [[], [external]].map((more) => {
      const pod = createPod("zk-{id}.zk:2888:3888");
      pod.store([...pod.servers, ...more]);
      return pod;
    });
    for (const pod of [relative, stretched]) {
      await pod.prepare();
      moveToStaging(pod, pod.pattern);
    }
    expect(await outcomeOf(relative)).to.match(/^server\.1=zk-1\.zk:/);
    expect(await outcomeOf(stretched)).to.include(`has ${external}`);
  });

  it("form a separate ensemble, even if they were copied during a reconfiguration", async () => {
    // The last digit of each port is the server's ID.
    const prefix = Math.ceil((await freePortsInARow(50, [0])) / 10);
    const patternAt = (offset: number): string =>
      `127.0.0.1:${prefix + offset}{id}:${prefix + offset + 1}{id}`;
    const start = (members: Pod[]): Promise<unknown> =>
      Promise.all([...members.map(serving), ...members.map((pod) => pod.start())]);
    const originals = [1, 2, 3].map((sid) => createPod(patternAt(0), sid));
    for (const pod of originals) {
      pod.store(pod.servers);
      writeFileSync(join(pod.dataDir, "initialize"), "");
    }
    // Server 1 starts last, so it is not the leader.
    await start(originals.slice(1));
    await start(originals.slice(0, 1));
    const client = await connectClient(originals[1].connectString);
    await client.create("/orders", "real");
    await client.close();
    await synced(originals[0]);
    await originals[0].stop();
    const joining = `server.4=${patternAt(0).replaceAll("{id}", "4")}:observer;127.0.0.1:${prefix}9`;
    expect(await reconfigure(originals[1].port, superUser, { joining })).to.equal(0);
    await Promise.all(originals.map((pod) => pod.stop()));
    const copies = originals.map(({ sid, dataDir, servers }) => {
      const copy = createPod(patternAt(2), sid);
      cpSync(dataDir, copy.dataDir, { recursive: true });
      copy.adopts = true;
      if (sid === 1) return copy;
      // Servers 2 and 3 have logged the reconfiguration, but have not stored it as committed.
      const name = readdirSync(dataDir).find((file) => /^zoo\.cfg\.dynamic\.[0-9a-f]{9}$/.test(file)) ?? "";
      rmSync(join(copy.dataDir, name));
      copy.store(servers);
      writeFileSync(
        join(copy.dataDir, "zoo.cfg.dynamic.next"),
        [...servers, joining, `version=${name.split(".")[3]}`].join("\n"),
      );
      return copy;
    });
    await start(originals.slice(1));
    await start(copies.slice(0, 2));
    for (const copy of copies.slice(0, 2)) {
      const addresses = (await configOf(copy.port)).match(/(?<==)127\.0\.0\.1:\d+:\d+/g);
      expect(addresses).to.deep.equal(["1", "2", "3", "4"].map((id) => patternAt(2).replaceAll("{id}", id)));
    }
    const [ofCopy, ofOriginal] = await Promise.all(
      [copies[0], originals[1]].map((pod) => connectClient(pod.connectString)),
    );
    await ofCopy.remove("/orders");
    await synced(originals[1]);
    expect((await ofOriginal.getData("/orders")).data).to.equal("real");
    await Promise.all([ofCopy.close(), ofOriginal.close()]);
  });

  it("start in a namespace named svc", async () => {
    const pod = createPod("zk-{id}.zk.svc.svc.cluster.local:2888:3888");
    pod.domain = "svc.svc.cluster.local";
    pod.store(pod.servers);
    expect(await outcomeOf(pod)).to.include("version=1");
  });

  it("are rejected if they overwrote a volume that was already used in the new deployment", async () => {
    const [original, copy] = [createPod(production), createPod(staging)];
    original.store(original.servers);
    moveToStaging(copy);
    await copy.prepare();
    cpSync(original.dataDir, copy.dataDir, { recursive: true });
    expect(await outcomeOf(copy)).to.include("comes from another deployment");
  });

  for (const more of [[], [external]])
    it(`${more.length > 0 ? "reject" : "ignore"} a corrupt location file with ${more.length} manually added members`, async () => {
      const pod = createPod(production);
      pod.store([...pod.servers, ...more]);
      writeFileSync(join(pod.dataDir, "members.location"), "");
      expect(await outcomeOf(pod)).to.include(
        more.length > 0 ? "members.location is corrupt; delete it" : "version=1",
      );
    });

  it("are reported by zabra doctor without contacting the original servers", async () => {
    let connections = 0;
    const original = createServer((socket) => void (connections++, socket.destroy()));
    await once(original.listen(0, "127.0.0.1"), "listening");
    const pod = createPod("127.0.0.1:{id}:1{id}");
    pod.store([
      `server.1=127.0.0.1:1:${(original.address() as { port: number }).port}`,
      "server.2=127.0.0.1:21:22",
    ]);
    pod.deploy("127.0.0.1:3{id}:4{id}").writeConfig();
    const { env } = process;
    try {
      process.env = { ...env, ...pod.env };
      expect((await examineConfig(pod.file, [])).findings[0].cause).to.include(
        "comes from another deployment",
      );
      process.env["ZABRA_ADOPT_VOLUMES"] = "true";
      await examineConfig(pod.file, []);
    } finally {
      process.env = env;
      original.close();
    }
    expect(connections).to.equal(0);
  });
});
