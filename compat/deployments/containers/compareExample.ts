// Runs the manual's example that compares the settings of a ZooKeeper container with those of Zabra's image.
//
//   npx tsx compat/deployments/containers/compareExample.ts
import assert from "node:assert/strict";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { controlVersion, getLauncher } from "../../harness/paths.ts";
import { findShellExample } from "../manual/commands.ts";
import { imageName } from "./buildImage.ts";
import { eventually, getSkipReason, run, skipIfNeeded } from "./commands.ts";
import { enterPodmanNamespace, podman } from "./containerHelpers.ts";

skipIfNeeded(getSkipReason("jlink", "mvn"));
// Podman's namespace has no network, so the JARs must be in the cache by then.
await run([getLauncher("apache"), "--fetch"], { env: { ...process.env, APACHE_VERSION: controlVersion } });
const tempDir = await enterPodmanNamespace();

/** The file that the official image writes for a service without variables. */
const officialConfig = `dataDir=/data
dataLogDir=/datalog
tickTime=2000
initLimit=5
syncLimit=2
autopurge.snapRetainCount=3
autopurge.purgeInterval=0
maxClientCnxns=60
standaloneEnabled=true
admin.enableServer=true
server.1=localhost:2888:3888;2181
`;

/** Builds an image in which, as in the official image, user 1000 runs ZooKeeper as process 1. */
async function buildZooKeeperImage(): Promise<string> {
  const context = join(tempDir, "context");
  mkdirSync(context);
  const modules = "java.se,jdk.management,jdk.unsupported";
  await run(["jlink", `--add-modules=${modules}`, `--output=${join(context, "java")}`]);
  const cacheDir = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
  cpSync(join(cacheDir, "zabra", `apache-${controlVersion}`), join(context, "lib"), { recursive: true });
  writeFileSync(join(context, "zoo.cfg"), officialConfig);
  const command =
    "exec /opt/java/bin/java -cp '/opt/lib/*' -Xmx1000m $JVMFLAGS " +
    "org.apache.zookeeper.server.quorum.QuorumPeerMain /conf/zoo.cfg";
  const lines = [
    `FROM ${imageName}`,
    "COPY java /opt/java",
    "COPY lib /opt/lib",
    "COPY zoo.cfg /conf/",
    "ENV LANG=C.UTF-8",
    "USER 1000:1000",
    `ENTRYPOINT ${JSON.stringify(["sh", "-c", command])}`,
  ];
  writeFileSync(join(context, "Dockerfile"), lines.join("\n"));
  await podman("build", "--pull-never", "--tag=localhost/zookeeper", context);
  return "localhost/zookeeper";
}

/** Runs the example with the given lines in zoo1.env. Podman stands in for Docker and Compose. */
function compare(...variables: readonly string[]): Promise<string> {
  writeFileSync(join(tempDir, "zoo1.env"), `${variables.join("\n")}\n`);
  const script = `exec 2>&1
    docker() { if [ "$1" = compose ]; then podman ps -q --filter "name=$4"; else podman "$@"; fi; }
    ${findShellExample("docs/reference/migration.md", "docker run")}`;
  return run(["bash", "-ec", script], { cwd: tempDir });
}

const serviceVariable = "JVMFLAGS=-Djute.maxbuffer=4194304";
const remedyVariable = "SERVER_JVMFLAGS=-Dzookeeper.4lw.commands.whitelist=srvr";
await podman("run", "--detach", "--name=zoo1", `--env=${serviceVariable}`, await buildZooKeeperImage());
await eventually(() => podman("exec", "zoo1", "curl", "-fsS", "localhost:8080/commands/srvr"));

await check("reports the four-letter commands that only Zabra's image enables", () =>
  assert.rejects(compare(serviceVariable), /exited with 2:[^]*4lw\.commands\.whitelist differs/),
);

await check("reports a variable of the service that zoo1.env lacks", () =>
  assert.rejects(compare(remedyVariable), /exited with 2:[^]*jute\.maxbuffer differs/),
);

await check("finds no differences after the manual's remedy", async () => {
  const output = await compare(serviceVariable, remedyVariable);
  assert.match(output, /no differences in security settings or limits/);
});

finishAndExit(tempDir);
