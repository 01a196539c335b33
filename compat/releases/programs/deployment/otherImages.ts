/* The variables and commands with which the image replaces the official, Confluent and Bitnami images. */
import { chmodSync, copyFileSync } from "node:fs";
import { readBaseline, type Reference } from "../support/baseline.ts";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import {
  canIsolateImagePaths,
  containerArguments,
  prepareConfluentContainer,
  prepareContainer,
  readGeneratedConfig,
} from "../support/containers.ts";
import { findFreePortLayout } from "../support/ports.ts";
import {
  checkoutDir,
  run,
  serve,
  workDir,
  writeFile,
  zabraPath,
  type Arguments,
  type CommandOptions,
  type CommandResult,
  type Environment,
} from "../support/processes.ts";
import { getEffectiveConfig, getMode, sendFourLetter } from "../support/servers.ts";
import { getErrorCode, WireClient } from "../support/wireClient.ts";

const ports = await findFreePortLayout();
const { imageVariables }: Reference = readBaseline("reference");
let containerCount = 0;

/** Removes the official image's variables that would override those under test. */
const noOverrides = {
  ZOO_MY_ID: undefined,
  ZOO_INIT_LIMIT: undefined,
  ZOO_SYNC_LIMIT: undefined,
  ZOO_ADMINSERVER_ENABLED: undefined,
  ZOO_CFG_EXTRA: undefined,
};

function prepare(variables: Environment): CommandOptions {
  return prepareContainer(`${workDir}/${++containerCount}`, 1, { ...noOverrides, ...variables });
}

function prepareConfluent(variables: Environment): CommandOptions {
  return prepareConfluentContainer(`${workDir}/${++containerCount}`, 1, { ...noOverrides, ...variables }, [
    "data",
    "log",
  ]);
}

async function readMyid(container: CommandOptions, dataDir = container.env?.ZOO_DATA_DIR): Promise<string> {
  return (await run(["cat", `${dataDir}/myid`], container)).stdout.trim();
}

/** Gives each variable a distinct value, and asserts that the value reaches the variable's setting. */
async function assertTranslated(
  settingByVariable: Record<string, string>,
  prepareImage: (variables: Environment) => CommandOptions,
): Promise<void> {
  const entries = Object.entries(settingByVariable).map(([variable, setting], index) => ({
    variable,
    setting,
    value: /^ZOO_.*(ENABLE|FIPS)/.test(variable) ? "true" : String(3000 + index),
  }));
  // Variables that share a setting need separate containers.
  const isFirst = (entry: (typeof entries)[number]): boolean =>
    entries.find(({ setting }) => setting === entry.setting) === entry;
  for (const group of [entries.filter(isFirst), entries.filter((entry) => !isFirst(entry))]) {
    if (group.length === 0) continue;
    const config = await readGeneratedConfig(
      prepareImage(Object.fromEntries(group.map(({ variable, value }) => [variable, value]))),
    );
    assertMatches(
      group.filter(({ setting, value }) => config[setting] !== value),
      [],
      "ignored variables",
    );
  }
}

/** Runs one of the scripts that the Dockerfile installs as copies of image-commands.sh. */
function runImageCommand(
  name: string,
  args: Arguments,
  { env = {} }: CommandOptions,
): Promise<CommandResult> {
  copyFileSync(`${checkoutDir}/deploy/image-commands.sh`, `${workDir}/bin/${name}`);
  chmodSync(`${workDir}/bin/${name}`, 0o755);
  return run(args, {
    command: [`${workDir}/bin/${name}`],
    env: { ...env, PATH: `${workDir}/bin:${env.PATH}` },
  });
}

writeFile(`${workDir}/bin/zabra`, `#!/bin/sh\nexec "${process.execPath}" "${zabraPath}" "$@"\n`);
chmodSync(`${workDir}/bin/zabra`, 0o755);

await check("serves port 2181 or ZOO_PORT if ZOO_SERVERS has no client port", async () => {
  const ZOO_SERVERS = "server.1=one:2888:3888 server.2=two:2888:3888";
  assertMatches(await readGeneratedConfig(prepare({ ZOO_SERVERS })), { clientPort: "2181" });
  assertMatches(await readGeneratedConfig(prepare({ ZOO_SERVERS, ZOO_PORT: "2182" })), {
    clientPort: "2182",
  });
});

await check("enables the four-letter commands of health checks by default", async () => {
  const { command = [], env = {} } = prepare({});
  const config = await getEffectiveConfig([`${env.ZOO_CONF_DIR}/zoo.cfg`], {
    command: [...command, process.execPath, zabraPath],
    env,
  });
  const enabled = config["4lw.commands.whitelist"].split(",");
  assertMatches(
    ["srvr", "ruok", "stat", "mntr", "conf", "isro"].filter((name) => !enabled.includes(name)),
    [],
  );
});

const official = prepare({
  ZOO_SERVERS: `server.1=${ports.getMemberAddress(1)}`,
  ZOO_ADMINSERVER_ENABLED: "false",
  ZOO_CFG_EXTRA: "preAllocSize=16",
});
const { clientPort } = ports.getMember(1);
const server = await serve(containerArguments, official);

await check("enables only srvr and ruok if the AdminServer is disabled", async () => {
  assertMatches(await sendFourLetter(clientPort, "ruok"), "imok");
  assertMatches((await sendFourLetter(clientPort, "stat")).includes("not in the whitelist"), true);
});

await check("runs the health checks of Confluent's and Bitnami's images", async () => {
  const address = `127.0.0.1:${clientPort}`;
  assertMatches(await runImageCommand("cub", ["zk-ready", address, 30], official), { code: 0 });
  assertMatches(await runImageCommand("healthcheck.sh", [], official), { code: 0 });
  const { code, lines } = await runImageCommand("zookeeper-shell", [address, "ls", "/"], official);
  assertMatches([code, lines.includes("[zookeeper]")], [0, true], lines.join("\n"));
  await server.stop();
  assertMatches(await runImageCommand("healthcheck.sh", [], official), { code: 1 });
});

async function checkConfluentVariables(): Promise<void> {
  await check("applies every documented variable of Confluent's image", () =>
    assertTranslated(imageVariables.Confluent, (variables) =>
      prepareConfluent({ ZOOKEEPER_CLIENT_PORT: "2181", ...variables }),
    ),
  );

  await check("reads Confluent's server ID, member list, groups and weights", async () => {
    const container = prepareConfluent({
      ZOOKEEPER_CLIENT_PORT: "2181",
      ZOOKEEPER_SERVER_ID: "2",
      ZOOKEEPER_SERVERS: "one:2888:3888;two:2888:3888",
      ZOOKEEPER_GROUPS: "1:2",
      ZOOKEEPER_WEIGHTS: "3;4",
    });
    assertMatches(await readGeneratedConfig(container), {
      dataDir: "/var/lib/zookeeper/data",
      dataLogDir: "/var/lib/zookeeper/log",
      "server.1": "one:2888:3888",
      "server.2": "two:2888:3888",
      "group.1": "1:2",
      "weight.2": "4",
    });
    assertMatches(await readMyid(container, "/var/lib/zookeeper/data"), "2");
  });

  await check("applies KAFKA_OPTS and ZOOKEEPER_LOG4J_ROOT_LOGLEVEL", async () => {
    const container = prepareConfluent({
      ZOOKEEPER_CLIENT_PORT: String(ports.clientPort),
      ZOOKEEPER_ADMIN_ENABLE_SERVER: "false",
      ZOOKEEPER_LOG4J_ROOT_LOGLEVEL: "DEBUG",
      KAFKA_OPTS: "-Dzookeeper.4lw.commands.whitelist=wchs",
    });
    const confluent = await serve(containerArguments, container);
    const reply = await sendFourLetter(ports.clientPort, "wchs");
    await confluent.stop();
    assertMatches(reply.includes("Total watches"), true, reply);
    assertMatches(
      confluent.log.some(({ level }) => level === "debug"),
      true,
      "has debug lines",
    );
  });
}

async function checkBitnamiVariables(): Promise<void> {
  const features = {
    ZOO_ENABLE_PROMETHEUS_METRICS: "yes",
    ZOO_TLS_CLIENT_ENABLE: "yes",
    ZOO_TLS_QUORUM_ENABLE: "yes",
  };
  const { ZOO_PORT_NUMBER, ...otherVariables } = imageVariables.Bitnami;

  // The plaintext port is checked without TLS, so that a TLS-only server remains possible.
  await check("applies every documented variable of Bitnami's image", async () => {
    await assertTranslated({ ZOO_PORT_NUMBER }, prepare);
    await assertTranslated(otherVariables, (variables) => prepare({ ...features, ...variables }));
  });

  await check("reads Bitnami's server ID, member list, ZOO_CFG_* and *_FILE", async () => {
    writeFile(`${workDir}/snapCount`, "1234\n");
    const container = prepare({
      ZOO_SERVER_ID: "5",
      ZOO_SERVERS: "one:2888:3888::4,two:2888:3888::5",
      ZOO_CFG_admin_idleTimeout: "4000",
      ZOO_SNAPCOUNT_FILE: `${workDir}/snapCount`,
    });
    assertMatches(await readGeneratedConfig(container), {
      "server.4": "one:2888:3888;2181",
      "server.5": "two:2888:3888;2181",
      "admin.idleTimeout": "4000",
      snapCount: "1234",
    });
    assertMatches(await readMyid(container), "5");
  });

  await check("ZOO_ENABLE_AUTH admits ZOO_CLIENT_USER, and rejects anonymous clients", async () => {
    const container = prepare({
      ZOO_ENABLE_AUTH: "yes",
      ZOO_SERVER_USERS: "ann,bob",
      ZOO_SERVER_PASSWORDS: "one,two",
      ZOO_CLIENT_USER: "bob",
      ZOO_CLIENT_PASSWORD: "two",
      ZOO_ENABLE_ADMIN_SERVER: "no",
      ZOO_PORT_NUMBER: String(ports.clientPort),
      ZOO_CFG_EXTRA: "clientPortAddress=127.0.0.1 preAllocSize=16",
    });
    const bitnami = await serve(containerArguments, container);
    try {
      await waitUntil("the server", () => getMode(ports.clientPort));
      const anonymous = await WireClient.connect(ports.clientPort);
      assertMatches(await getErrorCode(anonymous.children("/")), -124);
      const { code, lines } = await run(
        ["zkCli.sh", "-server", `127.0.0.1:${ports.clientPort}`, "ls", "/"],
        container,
      );
      assertMatches([code, lines.includes("[zookeeper]")], [0, true], lines.join("\n"));
    } finally {
      await bitnami.stop();
    }
  });

  await check("exits if ALLOW_ANONYMOUS_LOGIN=no lacks authentication", async () =>
    assertMatches(await run(["true"], prepare({ ALLOW_ANONYMOUS_LOGIN: "no" })), { code: 2 }),
  );
}

if (canIsolateImagePaths()) {
  await checkConfluentVariables();
  await checkBitnamiVariables();
}
