// Runs services that are written for the Confluent, Bitnami and wurstmeister images on Zabra's image.
//
//   npx tsx compat/deployments/containers/imageSwap.ts
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type ConnectOptions } from "../../../src/client/node/nodeClient.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { imageName } from "./buildImage.ts";
import { eventually, getCacheDir, run } from "./commands.ts";
import { enterPodmanNamespace, podman } from "./containerHelpers.ts";

/** The parts of a Compose service that matter to the image. */
interface Service {
  readonly environment?: Readonly<Record<string, string>>;
  readonly volumes?: readonly string[];
  readonly user?: string;
  readonly capDrop?: string;
  readonly command?: readonly string[];
}

const composeDir = join(getCacheDir(), "docker-compose-5.5.1");
const composeMarker = join(composeDir, "complete");

/** Installs Compose, or prints why its cases are skipped. installCondaPackages would skip all cases. */
function installCompose(): void {
  const args = ["create", "-y", "-q", "-p", composeDir, "-c", "conda-forge", "docker-compose=5.5.1"];
  const { status, stderr, error } = spawnSync("micromamba", args, { encoding: "utf8" });
  if (status === 0) return writeFileSync(composeMarker, "");
  if (error === undefined) throw new Error(`cannot install docker-compose: ${stderr}`);
  process.stdout.write("skipped the Compose cases: micromamba is not installed\n");
}

// The script runs a second time in podman's namespace, which has no network.
if (process.env["ENGINE_ARCHIVE"] === undefined && !existsSync(composeMarker)) installCompose();
const tempDir = await enterPodmanNamespace();
const secretsDir = join(tempDir, "secrets");
cpSync(join(repoRoot, "test/fixtures/tls"), secretsDir, { recursive: true });
const secretsVolume = `${secretsDir}:/secrets:ro`;
const [ca, clientPem] = ["ca.pem", "client.pem"].map((name) => readFileSync(join(secretsDir, name)));
const tls = { ca, cert: clientPem, key: clientPem, anyName: true };
const sasl = { username: "kafka", password: "secret" };
const confluent = { ZOOKEEPER_CLIENT_PORT: "2181" };
const bitnami = { ALLOW_ANONYMOUS_LOGIN: "yes" };
await podman("network", "create", "zoo");

function buildRunArgs(
  name: string,
  { environment = {}, volumes = [], user, capDrop, command = [] }: Service,
): string[] {
  return [
    `--name=${name}`,
    `--hostname=${name}`,
    "--network=zoo",
    ...Object.entries(environment).map(([key, value]) => `--env=${key}=${value}`),
    ...volumes.map((volume) => `--volume=${volume}`),
    ...(user === undefined ? [] : [`--user=${user}`]),
    ...(capDrop === undefined ? [] : [`--cap-drop=${capDrop}`]),
    imageName,
    ...command,
  ];
}

/** Starts or replaces a container, and returns its IP address. */
async function up(name: string, service: Service): Promise<string> {
  await podman("rm", "--force", "--ignore", "--volumes", name);
  await podman("run", "--detach", ...buildRunArgs(name, service));
  return (await podman("inspect", "--format={{.NetworkSettings.Networks.zoo.IPAddress}}", name)).trim();
}

async function sendRequest(
  address: string,
  path: string,
  isWrite: boolean,
  options: ConnectOptions,
): Promise<void> {
  const client = await connect(address, { ...options, signal: AbortSignal.timeout(10_000) });
  try {
    if (isWrite) await client.create(path, "");
    await client.sync();
    await client.children(path);
  } finally {
    await client.close();
  }
}

const write = (address: string, path: string, options: ConnectOptions = {}): Promise<void> =>
  eventually(() => sendRequest(address, path, true, options));
const expectZnode = (address: string, path: string, options: ConnectOptions = {}): Promise<void> =>
  eventually(() => sendRequest(address, path, false, options));
const expectRejected = (address: string, options: ConnectOptions = {}): Promise<void> =>
  assert.rejects(sendRequest(address, "/intruder", true, options));

/** Runs each health check once in the container named zoo1. */
async function expectHealthy(...healthChecks: readonly string[]): Promise<void> {
  for (const healthCheck of healthChecks) await podman("exec", "zoo1", "bash", "-ec", healthCheck);
}

async function checkSwap(title: string, runCheck: () => Promise<void>): Promise<void> {
  await check(title, runCheck);
  await podman("rm", "--all", "--force", "--volumes", "--time=0");
}

/** Starts three members, and checks that all of them see a write. */
async function expectEnsemble(
  getService: (id: number) => Service,
  port: number,
  options: ConnectOptions = {},
): Promise<void> {
  const hosts: string[] = [];
  for (const id of [1, 2, 3]) hosts.push(await up(`zoo${id}`, getService(id)));
  await write(`${hosts[0]}:${port}`, "/shared", options);
  for (const host of hosts) await expectZnode(`${host}:${port}`, "/shared", options);
}

const socketUrl = `unix://${join(tempDir, "socket")}`;
const podmanService = spawn("podman", ["system", "service", "--time=0", socketUrl], { stdio: "ignore" });
const composeFile = join(tempDir, "compose.json");
const runCompose = (...args: readonly string[]): Promise<string> =>
  run([join(composeDir, "bin/docker-compose"), "--project-name=swap", `--file=${composeFile}`, ...args], {
    env: { ...process.env, DOCKER_HOST: socketUrl },
  });

/** Runs `docker compose up` for one service, and returns the container's IP address. */
async function composeUp(image: string, service: Service, ...options: readonly string[]): Promise<string> {
  const services = { zoo1: { ...service, image, container_name: "zoo1" } };
  // The name of an anonymous volume is a random ID.
  const externalNames = service.volumes?.flatMap((volume) => /^[0-9a-f]{64}/.exec(volume) ?? []) ?? [];
  const volumes = {
    named: {},
    ...Object.fromEntries(externalNames.map((name) => [name, { external: true }])),
  };
  writeFileSync(composeFile, JSON.stringify({ services, volumes }));
  await eventually(() => runCompose("ps"));
  await runCompose("up", "--detach", ...options);
  return (
    await podman("inspect", "--format={{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", "zoo1")
  ).trim();
}

/** Builds an image that, like an original image, declares its data directories and always uses them. */
async function buildOriginal(name: string, dirs: readonly string[]): Promise<string> {
  const context = join(tempDir, name);
  mkdirSync(context);
  writeFileSync(join(context, "zoo.cfg"), `clientPort=2181\ndataDir=${dirs[0]}\ndataLogDir=${dirs.at(-1)}\n`);
  const lines = [
    `FROM ${imageName}`,
    "COPY zoo.cfg /",
    `VOLUME ${dirs.join(" ")}`,
    'ENTRYPOINT ["zabra", "/zoo.cfg"]',
  ];
  writeFileSync(join(context, "Dockerfile"), lines.join("\n"));
  await podman("build", "--pull-never", `--tag=localhost/${name}`, context);
  return `localhost/${name}`;
}

/** Builds a variant of the image from the last stages of deploy/Dockerfile, which start from the image. */
async function buildVariant(target: string): Promise<string> {
  const context = join(tempDir, `variant-${target}`);
  mkdirSync(context, { recursive: true });
  const dockerfile = readFileSync(join(repoRoot, "deploy/Dockerfile"), "utf8");
  writeFileSync(join(context, "Dockerfile"), dockerfile.slice(dockerfile.indexOf("FROM zabra AS ")));
  const name = `localhost/zabra-variant:${target}`;
  await podman("build", "--pull-never", `--target=${target}`, `--tag=${name}`, context);
  return name;
}

async function checkComposeSwaps(): Promise<void> {
  const confluentDirs = ["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"];
  const wurstmeisterDirs = ["/opt/zookeeper-3.4.13/data"];
  const confluentImage = await buildOriginal("confluent", confluentDirs);
  const wurstmeisterImage = await buildOriginal("wurstmeister", wurstmeisterDirs);
  for (const [title, original, environment, volumes, addedVolumes] of [
    ["Confluent without volumes", confluentImage, confluent, [], confluentDirs],
    [
      "Confluent with a data volume",
      confluentImage,
      confluent,
      [`named:${confluentDirs[0]}`],
      [confluentDirs[1]],
    ],
    [
      "Confluent with a parent volume",
      confluentImage,
      confluent,
      ["named:/var/lib/zookeeper"],
      confluentDirs,
    ],
    ["wurstmeister without volumes", wurstmeisterImage, {}, [], wurstmeisterDirs],
  ] as const)
    await checkSwap(`${title}: a swap in Compose keeps the anonymous volumes that it lists`, async () => {
      const service = { environment, volumes };
      const edited = { environment, volumes: [...volumes, ...addedVolumes] };
      try {
        await write(await composeUp(original, service), "/before");
        await write(await composeUp(imageName, edited), "/before/after");
        await expectZnode(await composeUp(original, service), "/before/after");
      } finally {
        await runCompose("down", "--volumes");
      }
    });

  const confluentVariant = await buildVariant("confluent");
  const wurstmeisterVariant = await buildVariant("wurstmeister");
  for (const [title, original, variant, environment, volumes] of [
    ["Confluent without volumes", confluentImage, confluentVariant, confluent, []],
    [
      "Confluent with a data volume",
      confluentImage,
      confluentVariant,
      confluent,
      [`named:${confluentDirs[0]}`],
    ],
    [
      "Confluent with a parent volume",
      confluentImage,
      confluentVariant,
      confluent,
      ["named:/var/lib/zookeeper"],
    ],
    ["wurstmeister without volumes", wurstmeisterImage, wurstmeisterVariant, {}, []],
    ["wurstmeister with an unused volume", wurstmeisterImage, wurstmeisterVariant, {}, ["named:/data"]],
    [
      "wurstmeister 3.4.6",
      await buildOriginal("wurstmeister-old", ["/opt/zookeeper-3.4.6/data"]),
      await buildVariant("wurstmeister-3.4.6"),
      {},
      [],
    ],
  ] as const)
    await checkSwap(`${title}: a swap of only the image to its variant keeps the data`, async () => {
      const service = { environment, volumes };
      try {
        await write(await composeUp(original, service), "/before");
        await write(await composeUp(variant, service), "/before/after");
        await expectZnode(await composeUp(original, service), "/before/after");
      } finally {
        await runCompose("down", "--volumes");
      }
    });

  for (const [title, original, variant, environment] of [
    ["Confluent", confluentImage, confluentVariant, confluent],
    ["wurstmeister", wurstmeisterImage, wurstmeisterVariant, {}],
  ] as const)
    await checkSwap(`${title}: a rollback finds the data of the variant's first start`, async () => {
      try {
        await write(await composeUp(variant, { environment }), "/first");
        await expectZnode(await composeUp(original, { environment }), "/first");
      } finally {
        await runCompose("down", "--volumes");
      }
    });

  await checkSwap(
    "Confluent: the manual's recovery serves the volumes that a swap has detached",
    async () => {
      try {
        await write(await composeUp(confluentImage, { environment: confluent }), "/before");
        const format = "{{range .Mounts}}{{.Name}}:{{.Destination}} {{end}}";
        const volumes = (await podman("inspect", `--format=${format}`, "zoo1"))
          .split(" ")
          .filter((volume) => volume.includes(":/var/lib/zookeeper/"));
        await write(await composeUp(imageName, { environment: confluent }), "/between");
        await expectZnode(
          await composeUp(imageName, { environment: confluent, volumes }, "--renew-anon-volumes"),
          "/before",
        );
      } finally {
        await runCompose("down", "--volumes");
      }
    },
  );

  await checkSwap(
    "Confluent with the listed volumes: a rollback finds the data of a first start",
    async () => {
      const service = { environment: confluent, volumes: confluentDirs };
      await write(await composeUp(imageName, service), "/first");
      await expectZnode(await composeUp(confluentImage, service), "/first");
    },
  );
}

if (existsSync(composeMarker)) await checkComposeSwaps();
podmanService.kill();

await checkSwap("official: serves existing data below a volume at /var/lib/zookeeper", async () => {
  const dir = join(tempDir, "parent");
  for (const name of ["data", "log"]) mkdirSync(join(dir, name), { recursive: true });
  await write(await up("zoo1", { volumes: [`${dir}/data:/data`, `${dir}/log:/datalog`] }), "/retained");
  const environment = { ZOO_DATA_DIR: "/var/lib/zookeeper/data", ZOO_DATA_LOG_DIR: "/var/lib/zookeeper/log" };
  await expectZnode(await up("zoo1", { environment, volumes: [`${dir}:/var/lib/zookeeper`] }), "/retained");
});

await checkSwap("Confluent: a first start without a volume warns once about anonymous volumes", async () => {
  await write(await up("zoo1", { environment: confluent }), "/written");
  const log = await run(["sh", "-c", "podman logs zoo1 2>&1"]);
  assert.equal(log.match(/anonymous volumes/g)?.length, 1, log);
});

await checkSwap("Confluent: members whose command computes the ID form one ensemble", async () => {
  const environment = {
    ZOOKEEPER_CLIENT_PORT: "22181",
    ZOOKEEPER_SERVERS: "zoo1:2888:3888;zoo2:2888:3888;zoo3:2888:3888",
  };
  const command = ["bash", "-c", "export ZOOKEEPER_SERVER_ID=${HOSTNAME#zoo} && /etc/confluent/docker/run"];
  await expectEnsemble(() => ({ environment, command }), 22181);
  await expectHealthy(
    "cub zk-ready localhost:22181 30",
    "if cub zk-ready localhost:2181 1; then exit 1; fi",
    "zookeeper-shell localhost:22181 ls / | grep shared",
    "echo ruok | nc -w 30 localhost 22181 | grep imok",
    "curl -fsS localhost:8080/commands/ruok",
    "cat </dev/null >/dev/tcp/127.0.0.1/22181",
  );
});

await checkSwap("Confluent: KAFKA_OPTS requires SASL", async () => {
  const jaas = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="secret"; };';
  writeFileSync(join(secretsDir, "jaas.conf"), jaas);
  const options = [
    "-Djava.security.auth.login.config=/secrets/jaas.conf",
    "-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "-Dzookeeper.sessionRequireClientSASLAuth=true",
  ];
  const host = await up("zoo1", {
    environment: { ...confluent, KAFKA_OPTS: options.join(" ") },
    volumes: [secretsVolume],
  });
  await write(host, "/private", { sasl });
  await expectRejected(host);
  await expectHealthy("cub zk-ready localhost:2181 30");
});

await checkSwap(
  "Confluent: a TLS port alone requires a certificate and opens no plaintext port",
  async () => {
    const environment = {
      ZOOKEEPER_SECURE_CLIENT_PORT: "2182",
      ZOOKEEPER_SERVER_CNXN_FACTORY: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      ZOOKEEPER_SSL_KEYSTORE_LOCATION: "/secrets/server.jks",
      ZOOKEEPER_SSL_KEYSTORE_PASSWORD: "changeit",
      ZOOKEEPER_SSL_TRUSTSTORE_LOCATION: "/secrets/trust.jks",
      ZOOKEEPER_SSL_TRUSTSTORE_PASSWORD: "changeit",
      ZOOKEEPER_SSL_HOSTNAME_VERIFICATION: "false",
    };
    const properties = [
      "zookeeper.ssl.client.enable=true",
      "zookeeper.ssl.keystore.location=/secrets/client.pem",
      "zookeeper.ssl.truststore.location=/secrets/ca.pem",
    ];
    writeFileSync(join(secretsDir, "client.properties"), properties.join("\n"));
    const host = await up("zoo1", { environment, volumes: [secretsVolume] });
    await write(`${host}:2182`, "/private", { tls });
    await Promise.all([
      expectRejected(`${host}:2182`, { tls: { ca, anyName: true } }),
      expectRejected(`${host}:2181`),
    ]);
    await expectHealthy(
      "zookeeper-shell localhost:2182 -zk-tls-config-file /secrets/client.properties ls /private",
    );
  },
);

await checkSwap("Confluent: zookeeper-server-start runs a file that the command writes", async () => {
  const script = `printf 'clientPort=2185\\ndataDir=/var/lib/zookeeper/data\\n' >zookeeper.properties
    zookeeper-server-start zookeeper.properties`;
  await write(`${await up("zoo1", { command: ["bash", "-c", script] })}:2185`, "/written");
});

await checkSwap("Bitnami: members with client and quorum authentication form one ensemble", async () => {
  const environment = {
    ZOO_SERVERS: "zoo1:2888:3888,zoo2:2888:3888,zoo3:2888:3888",
    ZOO_ENABLE_AUTH: "yes",
    ZOO_SERVER_USERS: "kafka",
    ZOO_SERVER_PASSWORDS: "secret",
    ZOO_CLIENT_USER: "kafka",
    ZOO_CLIENT_PASSWORD: "secret",
    ZOO_ENABLE_QUORUM_AUTH: "yes",
    ZOO_QUORUM_LEARNER_USER: "peer",
    ZOO_QUORUM_LEARNER_PASSWORD: "other",
    ZOO_QUORUM_SERVER_USERS: "peer",
    ZOO_QUORUM_SERVER_PASSWORDS: "other",
  };
  await expectEnsemble((id) => ({ environment: { ...environment, ZOO_SERVER_ID: String(id) } }), 2181, {
    sasl,
  });
  await expectHealthy(
    "/opt/bitnami/scripts/zookeeper/healthcheck.sh",
    "/opt/bitnami/zookeeper/bin/zkServer.sh status",
    "zkCli.sh ls /shared",
    "if zabra shell ls /shared; then exit 1; fi",
  );
});

await checkSwap("Bitnami: the TLS port requires a certificate", async () => {
  const environment = {
    ...bitnami,
    ZOO_TLS_CLIENT_ENABLE: "true",
    ZOO_TLS_CLIENT_KEYSTORE_FILE: "/secrets/server.p12",
    ZOO_TLS_CLIENT_KEYSTORE_PASSWORD_FILE: "/secrets/password.txt",
    ZOO_TLS_CLIENT_TRUSTSTORE_FILE: "/secrets/trust.p12",
    ZOO_TLS_CLIENT_TRUSTSTORE_PASSWORD: "changeit",
    ZOO_CFG_ssl_hostnameVerification: "false",
  };
  const host = await up("zoo1", { environment, volumes: [secretsVolume] });
  await write(`${host}:3181`, "/private", { tls });
  await expectRejected(`${host}:3181`, { tls: { ca, anyName: true } });
  await expectHealthy("/opt/bitnami/scripts/zookeeper/healthcheck.sh");
});

await checkSwap("official: members without a client port in ZOO_SERVERS serve port 2181", async () => {
  const servers = [1, 2, 3].map((id) => `server.${id}=zoo${id}:2888:3888`).join(" ");
  await expectEnsemble((id) => ({ environment: { ZOO_MY_ID: String(id), ZOO_SERVERS: servers } }), 2181);
});

const volumeCases: readonly (readonly [
  title: string,
  service: Service,
  owner: string,
  healthCheck: string,
])[] = [
  [
    "Confluent",
    { environment: confluent, volumes: ["c1:/var/lib/zookeeper/data", "c2:/var/lib/zookeeper/log"] },
    "1000",
    "nc -z localhost 2181",
  ],
  [
    "Confluent with one volume and no capabilities",
    { environment: confluent, volumes: ["c3:/var/lib/zookeeper/data"], capDrop: "ALL" },
    "0",
    "nc -z localhost 2181",
  ],
  [
    "Confluent with a parent volume",
    { environment: confluent, volumes: ["c4:/var/lib/zookeeper"] },
    "1000",
    "nc -z localhost 2181",
  ],
  ["Bitnami", { environment: bitnami, volumes: ["b1:/bitnami"] }, "1001", "zkServer.sh status"],
  [
    "Bitnami as user 1001",
    { environment: bitnami, volumes: ["b2:/bitnami/zookeeper"], user: "1001" },
    "1001",
    "zkCli.sh ls /",
  ],
  [
    "wurstmeister",
    { volumes: ["w1:/opt/zookeeper-3.4.13/data"], command: ["bash", "/usr/bin/start-zk.sh"] },
    "1000",
    "echo stat | nc -w 30 localhost 2181 | grep Mode; /opt/zookeeper-3.4.13/bin/zkServer.sh status",
  ],
];
for (const [title, service, owner, healthCheck] of volumeCases)
  await checkSwap(`${title}: a restarted and a new container serve the data in the volume`, async () => {
    await write(await up("zoo1", service), "/retained");
    await podman("restart", "zoo1");
    await eventually(() => expectHealthy("zkCli.sh -timeout 5000 ls /retained"));
    await expectZnode(await up("zoo1", service), "/retained");
    await expectHealthy(healthCheck, `[ "$(stat --format=%u /proc/1)" = ${owner} ]`);
  });

await checkSwap("Bitnami: a mounted zoo.cfg applies", async () => {
  const file = join(tempDir, "zoo.cfg");
  writeFileSync(file, "dataDir=/bitnami/zookeeper/data\nclientPort=2190\n");
  const volumes = [`${file}:/opt/bitnami/zookeeper/conf/zoo.cfg:ro`, "b1:/bitnami"];
  await expectZnode(`${await up("zoo1", { environment: bitnami, volumes })}:2190`, "/retained");
  await expectHealthy("zkServer.sh status");
});

await checkSwap(
  "data in /data takes precedence over an empty volume, and conflicts with a used one",
  async () => {
    const volumes = ["data:/data", "datalog:/datalog"];
    await write(await up("zoo1", { volumes }), "/earlier");
    await expectZnode(
      await up("zoo1", { environment: bitnami, volumes: [...volumes, "b3:/bitnami"] }),
      "/earlier",
    );
    const args = buildRunArgs("zoo2", { environment: bitnami, volumes: [...volumes, "b1:/bitnami"] });
    await assert.rejects(
      run(["podman", "run", "--timeout=60", ...args]),
      /exited with 2:\nfound ZooKeeper data in \/bitnami\/zookeeper\/data and in \/data/,
    );
  },
);

await checkSwap(
  "wurstmeister: standalone data joins an ensemble only after the documented steps, also after a rollback",
  async () => {
    const getDir = (id: number): string => join(tempDir, `member${id}`);
    const getVolumes = (id: number): string[] => [`${getDir(id)}:/opt/zookeeper-3.4.13/data`];
    const servers = [1, 2, 3].map((id) => `server.${id}=zoo${id}:2888:3888;2181`).join(" ");
    const getService = (id: number): Service => ({
      environment: { ZOO_MY_ID: String(id), ZOO_SERVERS: servers },
      volumes: getVolumes(id),
    });
    mkdirSync(getDir(1));
    await write(await up("zoo1", { volumes: getVolumes(1) }), "/retained");
    await podman("rm", "--force", "--volumes", "zoo1");
    rmSync(join(getDir(1), "myid"));
    await assert.rejects(
      run(["podman", "run", "--timeout=60", ...buildRunArgs("zoo1", getService(1))]),
      /contains the data of a standalone server/,
    );
    for (const id of [2, 3]) cpSync(getDir(1), getDir(id), { recursive: true });
    for (const id of [1, 2, 3]) {
      writeFileSync(join(getDir(id), "myid"), `${id}\n`);
      writeFileSync(join(getDir(id), "joinEnsemble"), "");
    }
    await up("zoo3", getService(3));
    await expectZnode(await up("zoo2", getService(2)), "/retained");
    await write(await up("zoo1", getService(1)), "/retained/member");
    await expectZnode(await up("zoo1", getService(1)), "/retained/member");
    // As after a rollback, a standalone server continues the member's data.
    await podman("rm", "--force", "--volumes", "zoo1");
    rmSync(join(getDir(1), "version-2/historyId"));
    await write(await up("zoo1", { volumes: getVolumes(1) }), "/separate");
    await podman("rm", "--all", "--force", "--volumes", "--time=0");
    await assert.rejects(
      run(["podman", "run", "--timeout=60", ...buildRunArgs("zoo1", getService(1))]),
      /this member did not write/,
    );
    for (const id of [2, 3]) {
      rmSync(join(getDir(id), "version-2"), { recursive: true });
      cpSync(join(getDir(1), "version-2"), join(getDir(id), "version-2"), { recursive: true });
    }
    for (const id of [1, 2, 3]) rmSync(join(getDir(id), "lastMemberLog"));
    await up("zoo3", getService(3));
    await expectZnode(await up("zoo2", getService(2)), "/separate");
    await expectZnode(await up("zoo1", getService(1)), "/separate");
  },
);

await checkSwap("wurstmeister: a read-only myid applies with and without a data volume", async () => {
  const file = join(tempDir, "myid");
  writeFileSync(file, "7\n");
  const myidVolume = `${file}:/opt/zookeeper-3.4.13/data/myid:ro`;
  await write(await up("zoo1", { volumes: [myidVolume, "w2:/opt/zookeeper-3.4.13/data"] }), "/written");
  await write(await up("zoo1", { volumes: [myidVolume] }), "/written");
  await expectHealthy("grep -x 7 /data/myid", "ls /datalog/version-2/log.*");
});

await checkSwap("Confluent: the variant runs health checks that use Bash syntax in /bin/sh", async () => {
  const variant = await buildVariant("confluent");
  await podman(
    "run",
    "--detach",
    "--name=zoo1",
    "--network=zoo",
    "--env=ZOOKEEPER_CLIENT_PORT=2181",
    variant,
  );
  const healthCheck = "echo >/dev/tcp/localhost/2181 && [[ $(echo ruok | nc -w 60 localhost 2181) == imok ]]";
  await eventually(() => podman("exec", "zoo1", "/bin/sh", "-c", healthCheck));
  await expectHealthy("cub zk-ready localhost:2181 60", "zkServer.sh status");
});

finishAndExit(tempDir);
