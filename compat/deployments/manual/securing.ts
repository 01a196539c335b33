import { execFileSync } from "node:child_process";
import { appendFileSync, chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { check } from "../../../test/harness/results.ts";
import { HostsFile, ip, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { controlVersion, repoRoot } from "../../harness/paths.ts";
import { ServerCommand } from "../../harness/serverCommand.ts";
import { readExamples, type Example } from "./commands.ts";
import { runScript, waitForAdminServer } from "./shell.ts";

const guidePath = "docs/securing.md";
const serverIds = [1, 2, 3];
/**
 * The addresses to which the names in the clients' certificates resolve. Members verify a peer's host name,
 * which would otherwise hide whether they trust its CA.
 */
const clientAddresses = { app: "10.0.0.101", operator: "10.0.0.102" };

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
    for (const [name, address] of Object.entries(clientAddresses)) {
      ip("addr", "add", `${address}/24`, "dev", "switch");
      appendFileSync(join(dir, "hosts"), `${address} ${name}\n`);
    }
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
      execFileSync("bash", ["-c", 'cp *ca*.pem "$0.pem" "$0"', `zk${serverId}`], { cwd: this.#dir });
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
 * Python functions that try the ports with the certificate in `<name>.pem`. With TLS 1.3, a client completes
 * its handshake before the server verifies the certificate, so a rejection appears as a closed connection.
 */
const portProbes = `
import socket, ssl
from concurrent.futures import ThreadPoolExecutor

def send(name, host, port, request=b"", timeout=5):
    """Returns the response, b"" if the connection is rejected, or None if the server waits for more input."""
    connection = socket.socket()
    if name is not None:
        connection.bind((name, 0))
        context = ssl.create_default_context(cafile="ca.pem")
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        context.load_cert_chain(f"{name}.pem")
        connection = context.wrap_socket(connection, server_hostname=host)
    with connection:
        try:
            connection.connect((host, port))
            connection.settimeout(timeout)
            connection.sendall(request)
            return connection.makefile("rb").read()
        except socket.timeout:
            return None
        except ssl.SSLCertVerificationError:
            raise
        except (ConnectionError, ssl.SSLError):
            return b""

hosts = ["zk1", "zk2", "zk3"]

def list_admitting_hosts(name, port, timeout):
    with ThreadPoolExecutor() as pool:
        responses = pool.map(lambda host: send(name, host, port, timeout=timeout), hosts)
    return [host for host, response in zip(hosts, responses) if response != b""]
`;

/** What an application's certificate achieves on each port. The operator's certificate is the control. */
const portAssertions: Readonly<Record<string, string>> = {
  "the client ports reveal no sessions or paths to an application": `
for host in hosts:
    for name, port in (None, 2181), ("app", 2281):
        assert b"Mode: " in send(name, host, port, b"srvr")
        for command in b"cons", b"dump", b"mntr", b"stat", b"wchc", b"wchp":
            assert b"not in the whitelist" in send(name, host, port, command), (host, port, command)
`,
  "the AdminServer rejects an application's certificate": `
request = b"GET /commands/dump HTTP/1.0\\r\\n\\r\\n"
for host in hosts:
    assert send("app", host, 8080, request) == b"", f"{host} responds to the application"
    assert b"session_id_to_ephemeral_paths" in send("operator", host, 8080, request)
`,
  ...Object.fromEntries(
    [2888, 3888].map((port) => [
      `port ${port} rejects an application's certificate`,
      `
admitting_hosts = list_admitting_hosts("app", ${port}, 3)
assert admitting_hosts == [], f"{admitting_hosts} accept the application's certificate"
assert list_admitting_hosts("operator", ${port}, 1) != [], "the probe does not detect an accepted certificate"
`,
    ]),
  ),
};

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
  for (const [title, assertions] of Object.entries(portAssertions))
    await check(`${guidePath}: ${title}`, () => runPython(portProbes + assertions));
  await ensemble.stop();
}
