import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { check } from "../../../test/harness/results.ts";
import { HostsFile, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { controlVersion, repoRoot } from "../../harness/paths.ts";
import { ServerCommand } from "../../harness/serverCommand.ts";
import { readExamples, type Example } from "./commands.ts";
import { runScript, waitForAdminServer } from "./shell.ts";

const guidePath = "docs/securing.md";
const serverIds = [1, 2, 3];

/**
 * Three servers with the hostnames used in docs/securing.md, each on its own simulated host and in its own
 * directory.
 */
class ExampleEnsemble {
  readonly #dir: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #hosts = new SimulatedHosts(serverIds);
  #processes: ServerCommand[] = [];
  #needsRestart = true;

  constructor(dir: string, env: NodeJS.ProcessEnv) {
    this.#dir = dir;
    this.#env = env;
    new HostsFile(this.#hosts, serverIds, dir, (serverId) => `zk${serverId}`);
    const serverLines = serverIds.map((serverId) => `server.${serverId}=zk${serverId}:2888:3888\n`).join("");
    for (const serverId of serverIds) {
      const dataDir = join(this.getServerDir(serverId), "data");
      mkdirSync(dataDir, { recursive: true });
      writeFileSync(join(dataDir, "myid"), String(serverId));
      const configText = `dataDir=${dataDir}\nclientPort=2181\ninitLimit=10\nsyncLimit=5\n${serverLines}`;
      writeFileSync(join(this.getServerDir(serverId), "zoo.cfg"), configText);
    }
  }

  getServerDir(serverId: number): string {
    return join(this.#dir, `zk${serverId}`);
  }

  /**
   * Runs `script` on each host, in the directory that contains the host's zoo.cfg. Replaces `name=zk1` with
   * the host's name.
   */
  async runOnEachHost(script: string): Promise<void> {
    this.#needsRestart = true;
    for (const serverId of serverIds) {
      const cwd = this.getServerDir(serverId);
      execFileSync("bash", ["-c", 'cp ca.pem "$0.pem" "$0"', `zk${serverId}`], { cwd: this.#dir });
      const context = { cwd, env: this.#env, prefix: this.#hosts.getCommandPrefix(serverId) };
      await runScript(script.replace("name=zk1", `name=zk${serverId}`), context);
    }
  }

  /** Starts the servers, or restarts them if their files may have changed. */
  async ensureRunning(): Promise<void> {
    if (!this.#needsRestart) return;
    await this.stop();
    this.#processes = await Promise.all(
      serverIds.map((serverId) =>
        ServerCommand.start([...this.#hosts.getCommandPrefix(serverId), "zabra", "zoo.cfg"], {
          cwd: this.getServerDir(serverId),
          env: this.#env,
        }),
      ),
    );
    for (const serverId of serverIds) await waitForAdminServer(`zk${serverId}`, { env: this.#env });
    this.#needsRestart = false;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((server) => server.stop()));
    this.#processes = [];
  }
}

/**
 * Installs the ZooKeeper CLI as `zkCli.sh`. Like the real script, it reads JVM options from the environment.
 */
function installZkCli(binDir: string): void {
  const jarsDir = execFileSync(join(repoRoot, "compat/clients/java/client-jars"), [controlVersion], {
    encoding: "utf8",
  }).trim();
  const javaCommand = "java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error";
  const script = `#!/bin/sh\nexec ${javaCommand} -cp '${jarsDir}/*' $CLIENT_JVMFLAGS org.apache.zookeeper.ZooKeeperMain "$@"\n`;
  writeFileSync(join(binDir, "zkCli.sh"), script);
  chmodSync(join(binDir, "zkCli.sh"), 0o755);
}

/**
 * Python script that verifies the setup from docs/securing.md: applications can use their znodes, and all
 * other clients are rejected.
 */
const verificationScript = `
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError

def use(path="/app", **options):
    client = KazooClient(timeout=4, connection_retry=dict(max_tries=1, delay=0.1), **options)
    client.start(timeout=8)
    try:
        client.create(f"{path}/mine", ephemeral=True)
        try:
            client.create("/other")
        except NoAuthError:
            return "closed"
        return "open"
    finally:
        client.stop()

login = dict(mechanism="DIGEST-MD5", username="app", password="app-secret")
tls = dict(hosts="zk1:2281", use_ssl=True, ca="ca.pem")
assert use(hosts="zk1:2181", sasl_options=login) == "closed"
assert use("/legacy", hosts="zk1:2181", sasl_options=login, auth_data=[("digest", "legacy:legacy-secret")]) == "closed"
assert use(certfile="app.crt", keyfile="app.key", **tls) == "closed"
for stranger in dict(hosts="zk1:2181"), tls, dict(hosts="zk1:2181", sasl_options=dict(login, password="guess")):
    try:
        use(**stranger)
    except Exception as error:
        assert not isinstance(error, NoAuthError), error
    else:
        raise AssertionError(f"{stranger} was not rejected")
`;

/**
 * Runs the examples in docs/securing.md in order. Server examples run on each server, and all other examples
 * run in a client directory.
 */
export async function checkSecurityGuide(dir: string, binDir: string, env: NodeJS.ProcessEnv): Promise<void> {
  installZkCli(binDir);
  const ensemble = new ExampleEnsemble(dir, env);
  const preamble: string[] = [];
  const runPython = async (program: string): Promise<void> => {
    await runScript(`python3 - <<'END_OF_PROGRAM'\n${program}END_OF_PROGRAM\n`, { cwd: dir, env });
  };
  const runExample = async ({ language, text, isForServers }: Example): Promise<void> => {
    if (isForServers) return ensemble.runOnEachHost(text);
    // Do not start the servers for the first example, because that example creates the servers' certificates.
    if (preamble.length > 0) await ensemble.ensureRunning();
    if (language === "python") return runPython(text);
    await runScript([...preamble, text].join("\n"), { cwd: dir, env });
    preamble.push(...(text.match(/^export .*$/gm) ?? []), "true");
  };
  // The remaining blocks are the Kerberos configuration files, which compat/deployments/kerberos/check.ts tests.
  const examples = readExamples(guidePath).filter(({ language }) => ["sh", "python"].includes(language));
  for (const example of examples)
    await check(`${guidePath}:${example.line} ${example.text.split("\n")[0]}`, () => runExample(example));
  await check(`${guidePath}: the resulting ensemble rejects unauthorized clients`, async () => {
    await runPython(verificationScript);
    await runScript("! curl -sf --cacert ca.pem https://zk1:8080/readyz", { cwd: dir, env });
  });
  await ensemble.stop();
}
