/* The environment variables of the image's entry point, run without a container engine. */
import { existsSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { assertMatches, check, requireValue, waitUntil } from "../support/checks.ts";
import { containerArguments } from "../support/containers.ts";
import { findFreePortLayout } from "../support/ports.ts";
import {
  checkoutDir,
  run,
  serve,
  workDir,
  writeFile,
  zabraPath,
  type CommandOptions,
} from "../support/processes.ts";
import { sendHttp } from "../support/servers.ts";

const ports = await findFreePortLayout();
type Image = CommandOptions & { env: Record<string, string> };
symlinkSync(zabraPath, `${workDir}/zabra`);

/** Returns the options that run the entry point with temporary directories instead of volumes. */
function prepareImage(name: string, variables: Record<string, string> = {}): Image {
  const directories = {
    ZOO_CONF_DIR: "conf",
    ZOO_DATA_DIR: "data",
    ZOO_DATA_LOG_DIR: "datalog",
    ZOO_LOG_DIR: "logs",
  };
  const env = Object.fromEntries(
    Object.entries(directories).map(([variable, directory]) => [variable, `${workDir}/${name}/${directory}`]),
  );
  mkdirSync(env.ZOO_CONF_DIR, { recursive: true });
  const PATH = `${process.env.PATH}:${join(checkoutDir, "dist/bin")}:${workDir}`;
  return {
    command: [join(checkoutDir, "deploy/docker-entrypoint.sh")],
    env: { ...env, ZOOCFGDIR: env.ZOO_CONF_DIR, PATH, ...variables },
  };
}

async function readGeneratedConfig(image: Image): Promise<Record<string, string>> {
  const { code, lines } = await run(["cat", `${image.env.ZOO_CONF_DIR}/zoo.cfg`], image);
  assertMatches(code, 0, "the exit code");
  return Object.fromEntries(lines.map((line) => requireValue(/^([^=]+)=(.*)$/.exec(line)).slice(1)));
}

await check("generates a default zoo.cfg", async () => {
  const image = prepareImage("plain");
  const defaults = {
    tickTime: "2000",
    initLimit: "5",
    syncLimit: "2",
    "autopurge.snapRetainCount": "3",
    "autopurge.purgeInterval": "0",
  };
  const otherDefaults = {
    maxClientCnxns: "60",
    standaloneEnabled: "true",
    "admin.enableServer": "true",
    "server.1": "localhost:2888:3888;2181",
  };
  assertMatches(await readGeneratedConfig(image), {
    dataDir: image.env.ZOO_DATA_DIR,
    dataLogDir: image.env.ZOO_DATA_LOG_DIR,
    ...defaults,
    ...otherDefaults,
  });
  assertMatches(readFileSync(`${image.env.ZOO_DATA_DIR}/myid`, "utf8"), "1\n");
});

const variables = {
  ZOO_TICK_TIME: "tickTime=1500",
  ZOO_INIT_LIMIT: "initLimit=11",
  ZOO_SYNC_LIMIT: "syncLimit=6",
  ZOO_AUTOPURGE_SNAPRETAINCOUNT: "autopurge.snapRetainCount=4",
  ZOO_AUTOPURGE_PURGEINTERVAL: "autopurge.purgeInterval=2",
  ZOO_MAX_CLIENT_CNXNS: "maxClientCnxns=70",
  ZOO_STANDALONE_ENABLED: "standaloneEnabled=false",
  ZOO_ADMINSERVER_ENABLED: "admin.enableServer=false",
  ZOO_4LW_COMMANDS_WHITELIST: "4lw.commands.whitelist=mntr,srvr",
  ZOO_SERVERS: "server.1=one:2888:3888;2181 server.2=two:2888:3888;2181",
  ZOO_CFG_EXTRA: "snapCount=1001 reconfigEnabled=true",
};

/** ZOO_SERVERS and ZOO_CFG_EXTRA contain whole settings. The other variables contain only the value. */
function toVariable([name, text]: [string, string]): string[] {
  return [name, /SERVERS|EXTRA/.test(name) ? text : text.split("=")[1]];
}

const config = await readGeneratedConfig(
  prepareImage("all", Object.fromEntries(Object.entries(variables).map(toVariable))),
);

for (const [name, text] of Object.entries(variables))
  await check(`applies ${name}`, () => {
    for (const line of text.split(" "))
      assertMatches(config[line.split("=")[0]], line.slice(line.indexOf("=") + 1), line);
  });

await check("applies ZOO_MY_ID and extends SERVER_JVMFLAGS", async () => {
  const image = prepareImage("five", { ZOO_MY_ID: "5", SERVER_JVMFLAGS: "-Xmx300m" });
  const { stdout } = await run(
    ["sh", "-c", 'echo "$SERVER_JVMFLAGS" && cat "$0"/myid', image.env.ZOO_DATA_DIR],
    image,
  );
  assertMatches(stdout, "-Dzookeeper.admin.serverAddress=0.0.0.0 -Xmx300m\n5\n");
});

await check("starts a server that passes the health check", async () => {
  const lines = {
    ZOO_SERVERS: `server.1=${ports.getMemberAddress(1)}`,
    ZOO_CFG_EXTRA: `admin.serverAddress=127.0.0.1 admin.serverPort=${ports.adminPort}`,
  };
  const image = prepareImage("serving", lines);
  const server = await serve(containerArguments, image);
  await waitUntil("the AdminServer", () => sendHttp(ports.adminPort, "/readyz"));
  assertMatches(
    (await run(["zabra", "healthcheck", `${image.env.ZOO_CONF_DIR}/zoo.cfg`], image)).stdout,
    "ready\n",
  );
  assertMatches([existsSync(`${image.env.ZOO_DATA_LOG_DIR}/version-2`), await server.stop()], [true, 0]);
});

await check("passes the superuser's digest to the server, but not the password", async () => {
  writeFile(`${workDir}/password`, "secret\n");
  for (const passwordEnv of [
    { ZOO_SUPER_PASSWORD: "secret" },
    { ZOO_SUPER_PASSWORD_FILE: `${workDir}/password` },
  ]) {
    const directories = Object.fromEntries(
      ["CONF_DIR", "DATA_DIR", "DATA_LOG_DIR", "LOG_DIR"].map((name) => [
        `ZOO_${name}`,
        `${workDir}/image/${name}`,
      ]),
    );
    writeFile(`${workDir}/image/CONF_DIR/java.env`, "");
    const { stdout } = await run(["env"], {
      env: { ...directories, ...passwordEnv },
      command: [join(checkoutDir, "deploy/docker-entrypoint.sh")],
    });
    const flag = "-Dzookeeper.DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
    assertMatches(
      [/^SERVER_JVMFLAGS=(.*)$/m.exec(stdout)?.[1].includes(flag), stdout.includes("ZOO_SUPER_PASSWORD")],
      [true, false],
      stdout,
    );
  }
});
