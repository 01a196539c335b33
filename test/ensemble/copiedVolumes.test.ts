import { createHash } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { diagnoseConfig } from "../../src/cli/doctor/configChecks.ts";
import { prepareVolumes } from "../../src/cli/scaling/copiedVolumes.ts";
import { QuorumConfig } from "../../src/core/zab/quorum/quorumConfig.ts";
import { DynamicConfigFiles } from "../../src/server/config/dynamicConfigFile.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../src/server/config/serverConfig.ts";
import { runServer } from "../../src/server/server.ts";
import { connectClient } from "../client/nodeClient.ts";
import { findFreePortRange } from "../harness/freePorts.ts";
import { join } from "../harness/portablePaths.ts";
import { readConfigZnode, reconfigure } from "../harness/reconfigure.ts";
import { getTickSettings, TestMember, waitForServing, waitForSync } from "./testEnsemble.ts";

const superCredentials = "super:secret";

/** Simulates a container that regenerates zoo.cfg at each start, like the Docker image's entry point. */
class Pod extends TestMember {
  readonly configFile = join(this.dir, "conf", "zoo.cfg");
  readonly dataDir = join(this.dir, "data");
  addressPattern = "";
  servers: string[] = [];
  domain = "prod.svc.cluster.local";
  shouldAdopt = false;

  get env(): Record<string, string> {
    return {
      ZABRA_MEMBER_ADDRESS: this.addressPattern,
      ZABRA_STATEFULSET: "zk",
      ZABRA_NAMESPACE: this.domain.split(".")[0],
      ZABRA_ADOPT_VOLUMES: String(this.shouldAdopt),
    };
  }

  deploy(pattern: string): this {
    this.addressPattern = pattern;
    this.servers = [1, 2, 3].map((id) => `server.${id}=${pattern.replaceAll("{id}", String(id))}`);
    return this;
  }

  writeConfig(): void {
    rmSync(join(this.dir, "conf"), { recursive: true, force: true });
    for (const name of ["conf", "data"]) mkdirSync(join(this.dir, name), { recursive: true });
    writeFileSync(join(this.dataDir, "myid"), String(this.sid));
    const settings = {
      ...getTickSettings(),
      dataDir: this.dataDir,
      clientPort: 0,
      clientPortAddress: "127.0.0.1",
      reconfigEnabled: true,
      standaloneEnabled: false,
      "db.autocreate": false,
      "admin.enableServer": false,
      preAllocSize: 16,
      "DigestAuthenticationProvider.superDigest": `super:${createHash("sha1").update(superCredentials).digest("base64")}`,
    };
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}`);
    writeFileSync(this.configFile, [...lines, ...this.servers].join("\n"));
  }

  /** Stores a member list without a members.location file, as earlier releases did. */
  storeMembers(servers: string[], kind: "committed" | "proposed" = "committed"): void {
    this.writeConfig();
    const files = new DynamicConfigFiles(
      this.configFile,
      BigInt(this.sid),
      this.createLogger(),
      undefined,
      this.dataDir,
    );
    const config = QuorumConfig.fromText(servers.join("\n"));
    if (kind === "committed") files.saveCommitted(config.withVersion(1n), true);
    else files.saveProposed(config.withVersion(2n));
  }

  prepare(): Promise<ServerConfig> {
    this.writeConfig();
    const reloadConfig = async (): Promise<ServerConfig> =>
      loadConfig({ file: this.configFile, env: this.env }).config;
    return reloadConfig().then((config) =>
      prepareVolumes(config, reloadConfig, this.env, this.createLogger(), this.domain),
    );
  }

  override async start(): Promise<void> {
    const server = await runServer(await this.prepare(), { log: this.createLogger() });
    this.server = { port: server.address.port, stop: () => server.stop() };
  }
}

describe("copied volume detection", function () {
  this.timeout(60_000);
  const productionPattern = "zk-{id}.zk.prod.svc.cluster.local:2888:3888";
  const stagingPattern = "zk-{id}.zk.staging.svc.cluster.local:2888:3888";
  const externalMemberLine = "server.9=vm.example.org:2888:3888:observer";
  let tempDir: string;
  let pods: Pod[];

  beforeEach(() => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-copied-"));
    pods = [];
  });

  afterEach(async () => {
    await Promise.all(pods.map((pod) => pod.stop()));
    rmSync(tempDir, { recursive: true, force: true });
  });

  function createPod(pattern: string, sid = 2): Pod {
    pods.push(new Pod(sid, join(tempDir, String(pods.length)), {}));
    return pods[pods.length - 1].deploy(pattern);
  }

  function moveToStaging(pod: Pod, pattern = stagingPattern): void {
    pod.deploy(pattern).domain = "staging.svc.cluster.local";
  }

  const tryPrepare = (pod: Pod): Promise<string> =>
    pod.prepare().then(({ ensemble }) => ensemble?.config.text ?? "", String);

  for (const hasLocationFile of [true, false])
    describe(hasLocationFile ? "with a members.location file" : "without a members.location file", () => {
      async function createVolume(pattern: string, extraServers: string[] = []): Promise<Pod> {
        const pod = createPod(pattern);
        pod.storeMembers([...pod.servers, ...extraServers]);
        if (hasLocationFile) await pod.prepare();
        return pod;
      }

      it("rejects a volume from another namespace", async () => {
        const pod = await createVolume(productionPattern);
        moveToStaging(pod);
        expect(await tryPrepare(pod))
          .to.include("comes from another deployment")
          .and.include("kubectl -n staging create configmap zk-adopt-volumes");
        moveToStaging(pod, "zk-{id}.zk:2888:3888");
        expect(await tryPrepare(pod)).to.include("comes from another deployment");
      });

      it("rejects ZABRA_ADOPT_VOLUMES if ZABRA_MEMBER_ADDRESS still names the original namespace", async () => {
        const pod = await createVolume(productionPattern);
        moveToStaging(pod, productionPattern);
        pod.shouldAdopt = true;
        expect(await tryPrepare(pod)).to.include(
          "runs in the namespace staging, but its address in ZABRA_MEMBER_ADDRESS",
        );
      });

      it("accepts a volume with manually added members in its original namespace", async () => {
        const pod = await createVolume(productionPattern, [externalMemberLine]);
        expect(await tryPrepare(pod.deploy("zk-{id}.zk:2888:3888"))).to.include(externalMemberLine);
        expect(await tryPrepare(pod.deploy(productionPattern))).to.include(externalMemberLine);
      });

      it("accepts a volume in its original namespace even if ZOO_SERVERS uses host aliases", async () => {
        const pod = createPod("alias-{id}:2888:3888");
        pod.storeMembers(pod.servers);
        pod.addressPattern = productionPattern;
        if (hasLocationFile) await pod.prepare();
        expect(await tryPrepare(pod)).to.include("server.2=alias-2:");
      });

      it("preserves server IDs, roles and config versions when adopting a volume", async () => {
        const pod = await createVolume(productionPattern, [externalMemberLine]);
        pod.storeMembers(pod.servers.slice(1), "proposed");
        moveToStaging(pod);
        pod.shouldAdopt = true;
        await pod.prepare();
        pod.shouldAdopt = false;
        const { ensemble } = await pod.prepare();
        const voterLines = pod.servers.map((line) => `${line}:participant`);
        const observerLine = "server.9=zk-9.zk.staging.svc.cluster.local:2888:3888:observer";
        expect(ensemble?.config.text.split("\n")).to.deep.equal([...voterLines, observerLine, "version=1"]);
        expect(ensemble?.lastSeenConfig?.text.split("\n")).to.deep.equal([
          ...voterLines.slice(1),
          "version=2",
        ]);
      });

      it("rejects a copied volume even if this server is not in the stored member list", async () => {
        const pod = createPod(productionPattern);
        pod.storeMembers(pod.servers.slice(0, 1));
        if (hasLocationFile) await pod.prepare();
        moveToStaging(pod);
        expect(await tryPrepare(pod)).to.include("contains server.1=zk-1.zk.prod");
      });
    });

  it("accepts a volume from another namespace only if all member host names are namespace-relative", async () => {
    const [relativePod, externalMemberPod] = [[], [externalMemberLine]].map((extraServers) => {
      const pod = createPod("zk-{id}.zk:2888:3888");
      pod.storeMembers([...pod.servers, ...extraServers]);
      return pod;
    });
    for (const pod of [relativePod, externalMemberPod]) {
      await pod.prepare();
      moveToStaging(pod, pod.addressPattern);
    }
    expect(await tryPrepare(relativePod)).to.match(/^server\.1=zk-1\.zk:/);
    expect(await tryPrepare(externalMemberPod)).to.include(`contains ${externalMemberLine}`);
  });

  it("isolates volumes adopted mid-reconfiguration from the original ensemble", async () => {
    // The last digit of each port is the server's ID.
    const portPrefix = Math.ceil((await findFreePortRange(50, [0])) / 10);
    const getAddressPattern = (offset: number): string =>
      `127.0.0.1:${portPrefix + offset}{id}:${portPrefix + offset + 1}{id}`;
    const startPods = (members: Pod[]): Promise<unknown> =>
      Promise.all([...members.map(waitForServing), ...members.map((pod) => pod.start())]);
    const originalPods = [1, 2, 3].map((sid) => createPod(getAddressPattern(0), sid));
    for (const pod of originalPods) {
      pod.storeMembers(pod.servers);
      writeFileSync(join(pod.dataDir, "initialize"), "");
    }
    // Server 1 starts last, so it is not the leader.
    await startPods(originalPods.slice(1));
    await startPods(originalPods.slice(0, 1));
    const client = await connectClient(originalPods[1].connectString);
    await client.create("/orders", "real");
    await client.close();
    await waitForSync(originalPods[0]);
    await originalPods[0].stop();
    const joining = `server.4=${getAddressPattern(0).replaceAll("{id}", "4")}:observer;127.0.0.1:${portPrefix}9`;
    expect(await reconfigure(originalPods[1].port, superCredentials, { joining })).to.equal(0);
    await Promise.all(originalPods.map((pod) => pod.stop()));
    const copiedPods = originalPods.map(({ sid, dataDir, servers }) => {
      const copy = createPod(getAddressPattern(2), sid);
      cpSync(dataDir, copy.dataDir, { recursive: true });
      copy.shouldAdopt = true;
      if (sid === 1) return copy;
      // Servers 2 and 3 have logged the reconfiguration, but have not stored it as committed.
      const name = readdirSync(dataDir).find((file) => /^zoo\.cfg\.dynamic\.[0-9a-f]{9}$/.test(file)) ?? "";
      rmSync(join(copy.dataDir, name));
      copy.storeMembers(servers);
      writeFileSync(
        join(copy.dataDir, "zoo.cfg.dynamic.next"),
        [...servers, joining, `version=${name.split(".")[3]}`].join("\n"),
      );
      return copy;
    });
    await startPods(originalPods.slice(1));
    await startPods(copiedPods.slice(0, 2));
    for (const copy of copiedPods.slice(0, 2)) {
      const addresses = (await readConfigZnode(copy.port)).match(/(?<==)127\.0\.0\.1:\d+:\d+/g);
      expect(addresses).to.deep.equal(
        ["1", "2", "3", "4"].map((id) => getAddressPattern(2).replaceAll("{id}", id)),
      );
    }
    const [copyClient, originalClient] = await Promise.all(
      [copiedPods[0], originalPods[1]].map((pod) => connectClient(pod.connectString)),
    );
    await copyClient.remove("/orders");
    await waitForSync(originalPods[1]);
    expect((await originalClient.getData("/orders")).data).to.equal("real");
    await Promise.all([copyClient.close(), originalClient.close()]);
  });

  it('accepts a volume in a namespace named "svc"', async () => {
    const pod = createPod("zk-{id}.zk.svc.svc.cluster.local:2888:3888");
    pod.domain = "svc.svc.cluster.local";
    pod.storeMembers(pod.servers);
    expect(await tryPrepare(pod)).to.include("version=1");
  });

  it("rejects a volume whose files were overwritten with data from another deployment", async () => {
    const [original, copy] = [createPod(productionPattern), createPod(stagingPattern)];
    original.storeMembers(original.servers);
    moveToStaging(copy);
    await copy.prepare();
    cpSync(original.dataDir, copy.dataDir, { recursive: true });
    expect(await tryPrepare(copy)).to.include("comes from another deployment");
  });

  for (const extraServers of [[], [externalMemberLine]])
    it(`${extraServers.length > 0 ? "rejects" : "ignores"} a corrupt members.location file if the ensemble has ${extraServers.length > 0 ? "manually added members" : "no manually added members"}`, async () => {
      const pod = createPod(productionPattern);
      pod.storeMembers([...pod.servers, ...extraServers]);
      writeFileSync(join(pod.dataDir, "members.location"), "");
      expect(await tryPrepare(pod)).to.include(
        extraServers.length > 0 ? "members.location is corrupt; if this volume is a copy" : "version=1",
      );
    });

  it("reports a copied volume in zabra doctor without contacting the original servers", async () => {
    let connectionCount = 0;
    const original = createServer((socket) => void (connectionCount++, socket.destroy()));
    await once(original.listen(0, "127.0.0.1"), "listening");
    const pod = createPod("127.0.0.1:{id}:1{id}");
    const { port } = original.address() as { port: number };
    pod.storeMembers([`server.1=127.0.0.1:1:${port}`, `server.2=127.0.0.1:${port}:22`]);
    pod.deploy("127.0.0.1:3{id}:4{id}").writeConfig();
    const { env } = process;
    try {
      process.env = { ...env, ...pod.env };
      const { findings } = await diagnoseConfig(pod.configFile, []);
      expect(findings[0].cause).to.include("comes from another deployment");
      expect(findings.filter(({ kind }) => kind === "port")).to.deep.equal([]);
      process.env["ZABRA_ADOPT_VOLUMES"] = "true";
      const adoptionDiagnosis = await diagnoseConfig(pod.configFile, []);
      expect(adoptionDiagnosis.findings.filter(({ kind }) => kind === "port")).to.deep.equal([]);
    } finally {
      process.env = env;
      original.close();
    }
    expect(connectionCount).to.equal(0);
  });
});
