import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join, resolve } from "node:path";
import { dataDirMode, dataFileMode } from "../node/fileAccess.ts";
import { clearTimeout, delay, setTimeout } from "../node/realTime.ts";
import { escapePath } from "../server/config/zooCfgParser.ts";
import { checkPortOverlap } from "../server/net/portListener.ts";
import { openFaultControllerPort } from "../testing/consoleFaults/controllerPort.ts";
import { EnsembleFaultController, type MemberSpec } from "../testing/consoleFaults/ensembleController.ts";
import { ExitCode } from "../util/exitCodes.ts";
import { handleHangup, stopSignals } from "./signals.ts";

export interface EnsembleOptions {
  readonly size: number;
  /**
   * Client port of the first server; the other servers use consecutive ports. Each server's quorum port is
   * its client port + 707, and its election port is its client port + 1707.
   */
  readonly port: number;
  /** Console port of the first server; the others use consecutive ports. By default, any free ports. */
  readonly consolePort?: number;
  readonly dataDir: string;
  /** The -Dname=value options to pass to each server. */
  readonly defines: readonly string[];
}

/** The quorum and election port offsets map client port 2181 to 2888 and 3888, as in ZooKeeper's examples. */
const quorumPortOffset = 707;
const electionPortOffset = 1707;
/** First port to try for the consoles. This is also the AdminServer's default port. */
const firstConsolePort = 8080;
const pollIntervalMs = 250;
const shutdownTimeoutMs = 10_000;

/**
 * Implements `zabra ensemble`: runs several local servers, each with its own process and directory, and
 * displays their state in a table. A killed server is listed as `gone`. The console buttons inject real
 * faults into the servers. All servers exit with this process. Resolves with the exit code.
 */
export async function runEnsemble(options: EnsembleOptions, stdout: NodeJS.WriteStream): Promise<ExitCode> {
  const portError = await findPortError(options);
  if (portError !== null) {
    process.stderr.write(`zabra: ${portError}\n`);
    return ExitCode.UNEXPECTED_ERROR;
  }
  const addresses = {
    clientHost: await chooseClientHost(options),
    consolePorts: await findConsolePorts(options),
  };
  const memberSpecs = await Promise.all(
    Array.from({ length: options.size }, (_, i) => prepareMember(i + 1, options, addresses)),
  );
  const faultController = new EnsembleFaultController(
    memberSpecs,
    addresses.consolePorts.map(formatConsoleUrl),
  );
  const faultServer = await openFaultControllerPort(faultController);
  faultController.start(faultServer.url);
  const members = faultController.processes;
  const connectString = memberSpecs.map(({ port }) => `127.0.0.1:${port}`).join(",");
  const consoleUrls = faultController.getConsoleUrls().join(" ");
  stdout.write(
    `connect string: ${connectString}\nconsole: ${consoleUrls}\ndata and logs: ${resolve(options.dataDir)}\n`,
  );
  const stopController = new AbortController();
  let isStopped = false;
  const stop = (): void => {
    faultServer.close();
    // A second signal kills the servers immediately.
    for (const member of members) member.terminate(isStopped ? "SIGKILL" : "SIGTERM");
    isStopped = true;
    stopController.abort();
  };
  for (const signal of stopSignals) process.on(signal, stop);
  const removeHangupHandler = handleHangup({
    onTerminalClosed: () => {
      if (!isStopped) stop();
    },
    onIgnored: (message) => void process.stderr.write(`zabra: ${message}\n`),
  });
  // Stop when the output pipe is closed, for example by `| head`.
  stdout.on("error", () => {
    if (!isStopped) stop();
  });
  const table = new StatusTable(stdout);
  while (!isStopped && members.some(({ isRunning, canRestart }) => isRunning || canRestart)) {
    table.render(await Promise.all(members.map((member) => member.getStatusRow())));
    await delay(pollIntervalMs, null, { signal: stopController.signal }).catch(() => undefined);
  }
  faultServer.close();
  const killTimer = setTimeout(
    () => members.forEach((member) => member.terminate("SIGKILL")),
    shutdownTimeoutMs,
  );
  await Promise.all(members.map((member) => member.exited));
  clearTimeout(killTimer);
  for (const signal of stopSignals) process.off(signal, stop);
  removeHangupHandler();
  if (isStopped) return ExitCode.EXECUTION_FINISHED;
  process.stderr.write(`zabra: all servers have exited; see their logs in ${options.dataDir}\n`);
  return ExitCode.UNEXPECTED_ERROR;
}

/**
 * Returns an error message with a suggested fix for the first port that cannot be bound, or null if all ports
 * are free. Without this check, the status table would show another process that is listening on that port.
 */
async function findPortError({ size, port, consolePort }: EnsembleOptions): Promise<string | null> {
  const serverPorts = listServerPorts(size, port);
  const consolePorts = consolePort === undefined ? [] : listPorts(consolePort, size);
  const sharedPort = consolePorts.find((candidatePort) => serverPorts.includes(candidatePort));
  if (sharedPort !== undefined)
    return `port ${sharedPort} is a client, quorum or election port; choose other ports with --console-port`;
  for (const candidatePort of [...serverPorts, ...consolePorts]) {
    const errorCode = await tryListen(candidatePort, "127.0.0.1");
    const hint = `or choose other ports with ${consolePorts.includes(candidatePort) ? "--console-port" : "--port"}`;
    if (errorCode === "EADDRINUSE")
      return `port ${candidatePort} is in use by another process; stop that process, ${hint}`;
    if (errorCode !== null)
      return `cannot listen on port ${candidatePort} (${errorCode}); check the current user's permissions, ${hint}`;
  }
  return null;
}

function listPorts(firstPort: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => firstPort + i);
}

/** Returns the client, quorum and election ports of all servers. */
function listServerPorts(size: number, port: number): number[] {
  return [0, quorumPortOffset, electionPortOffset].flatMap((offset) => listPorts(port + offset, size));
}

/** Returns the client host: localhost, or 127.0.0.1 if another process is using one of the ports on ::1. */
async function chooseClientHost({ size, port }: EnsembleOptions): Promise<string> {
  for (let i = 0; i < size; i++) if ((await tryListen(port + i, "::1")) === "EADDRINUSE") return "127.0.0.1";
  return "localhost";
}

/** The host that clients connect to, and the console port of each member. */
interface MemberAddresses {
  readonly clientHost: string;
  /** Ordered by server ID. */
  readonly consolePorts: readonly number[];
}

/** Returns a free console port for each server. */
async function findConsolePorts({ size, port, consolePort }: EnsembleOptions): Promise<number[]> {
  if (consolePort !== undefined) return listPorts(consolePort, size);
  const serverPorts = listServerPorts(size, port);
  const freePorts: number[] = [];
  for (
    let candidatePort = firstConsolePort;
    freePorts.length < size && candidatePort < firstConsolePort + 1000;
    candidatePort++
  )
    if (!serverPorts.includes(candidatePort) && (await tryListen(candidatePort, "127.0.0.1")) === null)
      freePorts.push(candidatePort);
  return freePorts;
}

function formatConsoleUrl(port: number): string {
  return `http://127.0.0.1:${port}/`;
}

/** Tries to listen on a port. Returns the system error code, or null on success. */
export async function tryListen(port: number, host: string): Promise<string | null> {
  const server = createServer();
  try {
    await checkPortOverlap(host, port);
    await once(server.listen({ port, host, exclusive: true }), "listening");
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? "";
  }
  server.close();
  await once(server, "close");
  return null;
}

/**
 * Returns the arguments to pass to `process.execPath` to start this program again: the script path, or none
 * for a single executable.
 */
export function getRelaunchArgs(): string[] {
  const scriptPath = process.argv[1];
  return scriptPath === process.execPath ? [] : [scriptPath];
}

/** Creates a server's directory and configuration, and returns its launch parameters. */
async function prepareMember(
  sid: number,
  { size, port, dataDir, defines }: EnsembleOptions,
  { clientHost, consolePorts }: MemberAddresses,
): Promise<MemberSpec> {
  const memberDir = join(resolve(dataDir), String(sid));
  await mkdir(memberDir, { recursive: true, mode: dataDirMode });
  const configLines = [
    `dataDir=${escapePath(memberDir)}`,
    `clientPort=${port + sid - 1}`,
    `clientPortAddress=${clientHost}`,
    "tickTime=2000",
    "initLimit=10",
    "syncLimit=5",
    "maxClientCnxns=0",
    "4lw.commands.whitelist=*",
    "zabra.console=true",
    `zabra.consoles=${consolePorts.map(formatConsoleUrl).join()}`,
    `admin.serverPort=${consolePorts[sid - 1] ?? 0}`,
  ];
  for (let i = 0; i < size; i++)
    configLines.push(
      `server.${i + 1}=127.0.0.1:${port + quorumPortOffset + i}:${port + electionPortOffset + i}`,
    );
  await writeFile(join(memberDir, "myid"), `${sid}\n`, { mode: dataFileMode });
  await writeFile(join(memberDir, "zoo.cfg"), `${configLines.join("\n")}\n`, { mode: dataFileMode });
  return {
    sid,
    port: port + sid - 1,
    peerPorts: [quorumPortOffset, electionPortOffset].map((offset) => port + offset + sid - 1),
    command: [...getRelaunchArgs(), join(memberDir, "zoo.cfg"), ...defines],
    logFile: join(memberDir, "log"),
  };
}

const columnHeaders = ["server", "port", "role", "epoch", "zxid", "process"];

/**
 * A status table. On a terminal it is redrawn in place; otherwise it is reprinted whenever a role changes.
 */
class StatusTable {
  readonly #stdout: NodeJS.WriteStream;
  #lastText = "";
  #lastRoles = "";
  #lineCount = 0;

  constructor(stdout: NodeJS.WriteStream) {
    this.#stdout = stdout;
  }

  render(rows: readonly (readonly string[])[]): void {
    const allRows = [columnHeaders, ...rows];
    const columnWidths = columnHeaders.map((_, columnIndex) =>
      Math.max(...allRows.map((row) => row[columnIndex].length)),
    );
    const text = allRows
      .map((row) =>
        row
          .map((value, columnIndex) => value.padEnd(columnWidths[columnIndex]))
          .join("  ")
          .trimEnd(),
      )
      .join("\n");
    const roles = rows.map((row) => row[2]).join();
    const hasChanged = this.#stdout.isTTY ? text !== this.#lastText : roles !== this.#lastRoles;
    if (!hasChanged) return;
    if (this.#stdout.isTTY && this.#lineCount > 0) this.#stdout.write(`\u001b[${this.#lineCount}A\u001b[J`);
    this.#stdout.write(`${text}\n`);
    this.#lastText = text;
    this.#lastRoles = roles;
    this.#lineCount = allRows.length;
  }
}
