import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join, resolve } from "node:path";
import { EnsembleStage } from "../server/faults/ensembleStage.ts";
import type { MemberPlan } from "../server/faults/memberProcess.ts";
import { openStagePort } from "../server/faults/stagePort.ts";
import { escapedPath } from "../server/config/correctedPath.ts";
import { ExitCode } from "../node/exitCodes.ts";
import { checkPortOverlap } from "../server/net/portGuard.ts";
import { handleHangup, stopSignals } from "./signals.ts";
import { clearTimeout, delay, setTimeout } from "../node/realTime.ts";

export interface EnsembleOptions {
  readonly size: number;
  /**
   * Client port of the first server; the remaining servers use consecutive ports. The quorum and election
   * ports are 707 and 1707 higher, respectively.
   */
  readonly port: number;
  readonly folder: string;
  /** The -Dname=value options to pass to each server. */
  readonly defines: readonly string[];
}

/** These offsets map 2181 to 2888 and 3888, the ports used in ZooKeeper's examples. */
const quorumPortsAbove = 707;
const electionPortsAbove = 1707;
/** First port to try for the consoles. This is also the AdminServer's default port. */
const firstConsolePort = 8080;
const lookMs = 250;
const patienceMs = 10_000;

/**
 * Implements `zabra ensemble`: runs several local servers, each with its own process and directory, and
 * displays their state in a table. A killed server is listed as `gone`. The console buttons inject real
 * faults into the servers. All servers exit with this process. Resolves with the exit code.
 */
export async function runEnsemble(options: EnsembleOptions, out: NodeJS.WriteStream): Promise<ExitCode> {
  const wrong = await findBadPort(options);
  if (wrong !== null) {
    process.stderr.write(`zabra: ${wrong}, or choose other ports with --port\n`);
    return ExitCode.UNEXPECTED_ERROR;
  }
  const places = { clientHost: await clientHostOf(options), consolePorts: await consolePortsOf(options) };
  const plans = await Promise.all(
    Array.from({ length: options.size }, (_, i) => prepareMember(i + 1, options, places)),
  );
  const stage = new EnsembleStage(plans, places.consolePorts.map(urlOfConsole));
  const stagePort = await openStagePort(stage);
  stage.begin(stagePort.url);
  const members = stage.processes;
  const servers = plans.map(({ port }) => `127.0.0.1:${port}`).join(",");
  const consoles = stage.consoles().join(" ");
  out.write(
    `connect string: ${servers}\nconsole: ${consoles}\nfolders and logs: ${resolve(options.folder)}\n`,
  );
  const stopping = new AbortController();
  let isStopped = false;
  const stop = (): void => {
    stagePort.close();
    // A second signal kills the servers immediately.
    for (const member of members) member.end(isStopped ? "SIGKILL" : "SIGTERM");
    isStopped = true;
    stopping.abort();
  };
  for (const signal of stopSignals) process.on(signal, stop);
  const forgetHangup = handleHangup({
    stop: () => {
      if (!isStopped) stop();
    },
    goOn: (message) => void process.stderr.write(`zabra: ${message}\n`),
  });
  // The output pipe was closed, for example by `| head`.
  out.on("error", () => {
    if (!isStopped) stop();
  });
  const table = new Table(out);
  while (!isStopped && members.some(({ isRunning, mayReturn }) => isRunning || mayReturn)) {
    table.show(await Promise.all(members.map((member) => member.row())));
    await delay(lookMs, null, { signal: stopping.signal }).catch(() => undefined);
  }
  stagePort.close();
  const late = setTimeout(() => members.forEach((member) => member.end("SIGKILL")), patienceMs);
  await Promise.all(members.map((member) => member.gone));
  clearTimeout(late);
  for (const signal of stopSignals) process.off(signal, stop);
  forgetHangup();
  if (isStopped) return ExitCode.EXECUTION_FINISHED;
  process.stderr.write(`zabra: every server has ended; their logs are in ${options.folder}\n`);
  return ExitCode.UNEXPECTED_ERROR;
}

/**
 * Returns an error message with a suggested fix for the first port that cannot be bound. Without this check,
 * the table would show the status of whichever other process is listening on that port.
 */
async function findBadPort({ size, port }: EnsembleOptions): Promise<string | null> {
  for (const above of [0, quorumPortsAbove, electionPortsAbove]) {
    for (let i = 0; i < size; i++) {
      const at = port + above + i;
      const code = await refusalOf(at, "127.0.0.1");
      if (code === "EADDRINUSE") return `port ${at} is taken by another program: stop it`;
      if (code !== null) return `this user may not listen on port ${at} (${code}): allow it`;
    }
  }
  return null;
}

/** Returns the client host: localhost, or 127.0.0.1 if another process is using one of the ports on ::1. */
async function clientHostOf({ size, port }: EnsembleOptions): Promise<string> {
  for (let i = 0; i < size; i++) if ((await refusalOf(port + i, "::1")) === "EADDRINUSE") return "127.0.0.1";
  return "localhost";
}

/** The members' client host and console ports. */
interface Places {
  readonly clientHost: string;
  /** Ordered by server ID. */
  readonly consolePorts: readonly number[];
}

/** Returns a free console port for each server. */
async function consolePortsOf({ size, port }: EnsembleOptions): Promise<number[]> {
  const own = [0, quorumPortsAbove, electionPortsAbove].map((above) => port + above);
  const found: number[] = [];
  for (let next = firstConsolePort; found.length < size && next < firstConsolePort + 1000; next++)
    if (
      !own.some((first) => next >= first && next < first + size) &&
      (await refusalOf(next, "127.0.0.1")) === null
    )
      found.push(next);
  return found;
}

function urlOfConsole(port: number): string {
  return `http://127.0.0.1:${port}/`;
}

/** Tries to listen on a port. Returns the system error code, or null on success. */
export async function refusalOf(port: number, host: string): Promise<string | null> {
  const server = createServer();
  try {
    await checkPortOverlap(host, port);
    await once(server.listen(port, host), "listening");
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? "";
  }
  server.close();
  await once(server, "close");
  return null;
}

/**
 * Returns the arguments that the executable needs to run this program. Empty if the program is built into the
 * executable.
 */
export function programWords(): string[] {
  const script = process.argv[1];
  return script === process.execPath ? [] : [script];
}

/** Creates a server's directory and configuration, and returns its launch parameters. */
async function prepareMember(
  sid: number,
  { size, port, folder, defines }: EnsembleOptions,
  { clientHost, consolePorts }: Places,
): Promise<MemberPlan> {
  const own = join(resolve(folder), String(sid));
  await mkdir(own, { recursive: true });
  const lines = [
    `dataDir=${escapedPath(own)}`,
    `clientPort=${port + sid - 1}`,
    `clientPortAddress=${clientHost}`,
    "tickTime=2000",
    "initLimit=10",
    "syncLimit=5",
    "maxClientCnxns=0",
    "4lw.commands.whitelist=*",
    "zabra.console=true",
    `zabra.consoles=${consolePorts.map(urlOfConsole).join()}`,
    `admin.serverPort=${consolePorts[sid - 1] ?? 0}`,
  ];
  for (let i = 0; i < size; i++)
    lines.push(`server.${i + 1}=127.0.0.1:${port + quorumPortsAbove + i}:${port + electionPortsAbove + i}`);
  await writeFile(join(own, "myid"), `${sid}\n`);
  await writeFile(join(own, "zoo.cfg"), `${lines.join("\n")}\n`);
  return {
    sid,
    port: port + sid - 1,
    peerPorts: [quorumPortsAbove, electionPortsAbove].map((above) => port + above + sid - 1),
    words: [...programWords(), join(own, "zoo.cfg"), ...defines],
    logFile: join(own, "log"),
  };
}

const heads = ["server", "port", "role", "epoch", "zxid", "process"];

/**
 * A status table that is redrawn in place on a terminal. On other outputs, it is reprinted whenever a role
 * changes.
 */
class Table {
  readonly #out: NodeJS.WriteStream;
  #shown = "";
  #roles = "";
  #lines = 0;

  constructor(out: NodeJS.WriteStream) {
    this.#out = out;
  }

  show(rows: readonly (readonly string[])[]): void {
    const all = [heads, ...rows];
    const widths = heads.map((_, column) => Math.max(...all.map((row) => row[column].length)));
    const text = all
      .map((row) =>
        row
          .map((cell, column) => cell.padEnd(widths[column]))
          .join("  ")
          .trimEnd(),
      )
      .join("\n");
    const roles = rows.map((row) => row[2]).join();
    const isNews = this.#out.isTTY ? text !== this.#shown : roles !== this.#roles;
    if (!isNews) return;
    if (this.#out.isTTY && this.#lines > 0) this.#out.write(`\u001b[${this.#lines}A\u001b[J`);
    this.#out.write(`${text}\n`);
    this.#shown = text;
    this.#roles = roles;
    this.#lines = all.length;
  }
}
