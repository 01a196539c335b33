// Tests the deployment files (deploy, src/bin) without a container engine:
//   npm run compat:deploy
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { poll } from "../../../test/harness/poll.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { repoRoot, zabraBin } from "../../harness/paths.ts";
import { ServerCommand } from "../../harness/serverCommand.ts";
import { buildContainerCommand, createImage, deployDir, ensureKubernetesTools } from "./image.ts";

const tempDir = mkdtempSync(join(tmpdir(), "zabra-deploy-"));

function run(program: string, args: readonly string[], env = process.env): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    env,
    encoding: "utf8",
    timeout: 60_000,
  });
  if (error !== undefined) throw error;
  if (status !== 0) throw new Error(`${program} exited with code ${status}:\n${stdout}${stderr}`);
  return stdout;
}

/**
 * Runs a check that depends on external programs. If a program is missing, skips the check and prints the
 * reason.
 */
async function checkWithTools(
  name: string,
  requiredTools: readonly string[],
  runCheck: () => void | Promise<void>,
): Promise<void> {
  const missingTools = requiredTools.filter((tool) => spawnSync("which", [tool]).status !== 0);
  if (missingTools.length > 0)
    process.stdout.write(`skipped ${name}: ${missingTools.join(", ")} not installed\n`);
  else
    await check(name, async () => {
      await runCheck();
    });
}

await checkWithTools("the shell scripts pass shellcheck", ["shellcheck"], () => {
  const scripts = [join(repoRoot, "src/bin"), deployDir].flatMap((path) =>
    readdirSync(path)
      .filter((name) => name.endsWith(".sh"))
      .map((name) => join(path, name)),
  );
  run("shellcheck", ["-x", "-P", repoRoot, ...scripts]);
});

await checkWithTools("the Compose file is valid", ["docker-compose"], () => {
  run("docker-compose", ["-f", join(deployDir, "compose.yaml"), "config", "--quiet"]);
});

await checkWithTools(
  "the systemd unit passes the verify and security checks of systemd-analyze",
  ["systemd-analyze"],
  () => {
    const unit = join(tempDir, "zookeeper.service");
    const program = zabraBin;
    const text = readFileSync(join(deployDir, "zookeeper.service"), "utf8");
    writeFileSync(unit, text.replace("ExecStart=/usr/bin/env zabra ", `ExecStart=${program} `));
    run("systemd-analyze", ["verify", "--man=no", unit]);
    // A threshold of 25 allows an exposure score of up to 2.5. A unit without any hardening scores 9.6.
    run("systemd-analyze", ["security", "--offline=yes", "--threshold=25", unit]);
  },
);

/**
 * Expands the entries of a SystemCallFilter= line, including sets such as @system-service, to system call
 * names.
 */
function expandSyscalls(
  names: readonly string[],
  syscallSets: ReadonlyMap<string, readonly string[]>,
): string[] {
  return names.flatMap((name) =>
    name.startsWith("@") ? expandSyscalls(syscallSets.get(name) ?? [], syscallSets) : [name],
  );
}

await checkWithTools(
  "the systemd unit allows every system call that the server makes",
  ["strace", "systemd-analyze"],
  async () => {
    const syscallSets = new Map(
      run("systemd-analyze", ["--no-pager", "syscall-filter"])
        .split(/\n(?=@)/)
        .map((text) => {
          const [name, ...syscalls] = text.split("\n").map((line) => line.trim());
          return [name, syscalls.filter((syscall) => /^@?\w/.test(syscall))] as const;
        }),
    );
    const unit = readFileSync(join(deployDir, "zookeeper.service"), "utf8");
    const filterLines = [...unit.matchAll(/^SystemCallFilter=(~?)(.*)$/gm)];
    const collectSyscalls = (prefix: string): Set<string> =>
      new Set(
        filterLines.flatMap(([, linePrefix, names]) =>
          linePrefix === prefix ? expandSyscalls(names.split(" "), syscallSets) : [],
        ),
      );
    const [allowedSyscalls, deniedSyscalls] = [collectSyscalls(""), collectSyscalls("~")];
    const summaryFile = join(tempDir, "calls");
    const program = [process.execPath, zabraBin, "--port", "0"];
    const server = await ServerCommand.start(["strace", "-D", "-f", "-c", "-o", summaryFile, ...program], {
      cwd: tempDir,
    });
    await server.write("/a", "data");
    await server.stop();
    // strace writes its summary table after the program exits.
    const readSummary = (): string => (existsSync(summaryFile) ? readFileSync(summaryFile, "utf8") : "");
    await poll(() => readSummary().includes("total"), { timeoutMs: Infinity, intervalMs: 20 });
    const usedSyscalls = [...readSummary().matchAll(/^ *[\d.]+ .* (\w+)$/gm)].map(([, syscall]) => syscall);
    const blockedSyscalls = usedSyscalls.filter(
      (syscall) => syscall !== "total" && (!allowedSyscalls.has(syscall) || deniedSyscalls.has(syscall)),
    );
    if (usedSyscalls.length < 20 || blockedSyscalls.length > 0)
      throw new Error(`${usedSyscalls.length} system calls used, blocked: ${blockedSyscalls.join(" ")}`);
  },
);

await checkWithTools("the Kubernetes manifests are valid", ["python3"], () => {
  run(join(ensureKubernetesTools(), "kubernetes-validate"), ["--strict", join(deployDir, "kubernetes.yaml")]);
});

/** Runs a shell script in the image as root, in a separate network namespace. */
function runInImage(image: string, script: string, env: Record<string, string> = {}): string {
  const options = ["--unshare-net", "--cap-add", "ALL", "--bind", image, "/"];
  const [program, ...args] = buildContainerCommand(options, env, ["/bin/sh", "-c", script]);
  return run(program, args);
}

const smokeTestScript = `
  /docker-entrypoint.sh zkServer.sh start-foreground >/logs/out 2>&1 &
  until zabra status /conf/zoo.cfg 2>/dev/null; do kill -0 $! || { cat /logs/out; exit 1; }; done
  until zabra healthcheck /conf/zoo.cfg 2>/dev/null; do kill -0 $! || exit 1; done
  stat -c %U /proc/$! /data/version-2 /datalog/version-2
  grep -q ' 0*:1F90 0*:0000 0A' /proc/net/tcp /proc/net/tcp6 && echo open to others
  echo srvr | nc localhost 2181 | grep ^Mode
  wget -q -O - http://localhost:8080/livez
  pgrep -f QuorumPeerMain | grep -cx $!
  kill $!
  wait $!
  echo exit code $?`;

await checkWithTools(
  "the image runs the server as the zookeeper user until SIGTERM",
  ["bwrap", "nc", "wget"],
  () => {
    const image = createImage(tempDir);
    writeFileSync(join(image, "conf", "java.env"), "SERVER_JVMFLAGS=-Xmx300m\n");
    run("chown", ["1000:1000", join(image, "conf")]);
    const expectedLines = [
      "Mode: standalone",
      "ready",
      "zookeeper",
      "zookeeper",
      "zookeeper",
      "open to others",
      "Mode: standalone",
      "live",
      "1",
      "exit code 0",
    ];
    const outputLines = runInImage(image, smokeTestScript).trim().split("\n");
    if (outputLines.join() !== expectedLines.join())
      throw new Error(`${outputLines.join("\n")}\n${readFileSync(join(image, "logs", "out"), "utf8")}`);
    // Run again with the existing volumes, as a new container would.
    runInImage(image, smokeTestScript, { ZOO_TICK_TIME: "1000" });
    const log = readFileSync(join(image, "logs", "out"), "utf8");
    if (!log.includes('"level":"info"') || log.includes('"level":"error"')) throw new Error(log);
    // The data directory stores no membership, so ZOO_SERVERS must match the list that the server previously
    // ran with.
    const errorOutput = runInImage(
      image,
      "rm /conf/zoo.cfg; /docker-entrypoint.sh true 2>&1; echo exit code $?",
      {
        ZABRA_MEMBER_ADDRESS: "zoo{id}:2888:3888;2181",
        ZOO_SERVERS: "server.2=zoo2:2888:3888;2181",
      },
    );
    if (!/^ZOO_SERVERS lacks server\.1, .*\nexit code 2$/m.test(errorOutput)) throw new Error(errorOutput);
  },
);
finishAndExit(tempDir);
