import type { ChildProcess } from "node:child_process";
import { constants, hostname } from "node:os";
import { onAbort, withAbort } from "../../client/abort.ts";
import { ZooKeeperError } from "../../client/errors.ts";
import type { AclSpec } from "../../client/operationCodec.ts";
import { holdClaim, SequentialNode, type HeldLock } from "../../client/recipes/locks.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { redactArgument } from "../arguments/redactArgument.ts";
import { openConnection } from "../connection/openConnection.ts";
import { toConnectionArgs } from "../connection/options.ts";
import { CliError } from "../shell/errors.ts";
import { flushOutput, handleHangup, shutdownFlushTimeoutMs } from "../signals.ts";
import { printMessage, withProgress } from "../terminal/progress.ts";
import { closeConnection } from "../transfer/interruption.ts";
import { toCommandError } from "../znodes/errors.ts";
import { checkPath } from "../znodes/runZnodeCommand.ts";
import { chooseLockAcl } from "./lockAcl.ts";
import { ProcessGroup, startWatchdog } from "./processGroup.ts";
import { SessionMonitor } from "./sessionMonitor.ts";

/** No other zabra command exits with these codes. The last three are those of `timeout` and `docker run`. */
const LockExitCode = { LOST: 37, NOT_ACQUIRED: 125, CANNOT_EXECUTE: 126, NOT_FOUND: 127 } as const;

/** Implements `zabra lock`, and resolves with the exit code. */
export async function runLock(args: ArgumentsOf<"lock">): Promise<number> {
  const { path, command } = checkArguments(args);
  const controller = new AbortController();
  const { signal } = controller;
  let group: ProcessGroup | undefined;
  const receivedSignals = new Set<NodeJS.Signals>();
  let fatalSignal: NodeJS.Signals | undefined;
  handleSignals((name) => {
    receivedSignals.add(name);
    if (group !== undefined) group.kill(name);
    else controller.abort(new CliError("interrupted", { exitCode: 128 + constants.signals[name] }));
  });
  let zk: ZooKeeper | undefined;
  try {
    const watchdog = await startWatchdog();
    const connectionArgs = toConnectionArgs(args.tokens, args.values.timeout);
    zk = await withAbort(openConnection(connectionArgs), signal);
    const acl = await withAbort(chooseLockAcl(zk, path, connectionArgs), signal);
    const monitor = new SessionMonitor(zk);
    const held = await acquire(zk, path, acl, monitor, signal);
    signal.throwIfAborted();
    held.lost.throwIfAborted();
    // A write to standard error can block, which would keep the timers from stopping the command.
    getSession(zk).onRetry = () => {};
    group = startCommand(command, held, watchdog);
    const exitCode = await supervise(group, command[0], held, monitor);
    if (group.signalCode !== null && receivedSignals.has(group.signalCode)) fatalSignal = group.signalCode;
    return exitCode;
  } catch (error) {
    if (group === undefined) [fatalSignal] = receivedSignals;
    if (error instanceof ZabraError && !(error.cause instanceof ZooKeeperError)) throw error;
    const message = getErrorMessage(toCommandError(error));
    const suffix = group === undefined ? ". The command was not started" : "";
    printMessage(`zabra lock: ${escapeInvisible(message)}${suffix}`);
    return error instanceof CliError ? error.exitCode : LockExitCode.NOT_ACQUIRED;
  } finally {
    // Closing the session deletes the lock node.
    if (zk !== undefined) await closeConnection(zk);
    if (fatalSignal !== undefined) await raiseSignal(fatalSignal);
  }
}

/** Ends this process with a signal. After Ctrl-C, Bash continues a script if its child merely exits. */
async function raiseSignal(name: NodeJS.Signals): Promise<void> {
  // SIGQUIT would write the credentials to a core dump.
  if (name === "SIGQUIT") return;
  await flushOutput(shutdownFlushTimeoutMs);
  process.removeAllListeners(name);
  process.kill(process.pid, name);
}

function checkArguments({ values, positionals, separatorPosition }: ArgumentsOf<"lock">): {
  path: string;
  command: string[];
} {
  const [path, ...command] = positionals;
  if (separatorPosition !== 1 || (command.at(0) ?? "") === "")
    throw new ZabraError("expected a path, -- and a command", "use zabra lock <path> -- <command>");
  if (checkPath(path) === "/")
    throw new ZabraError("a lock needs a znode of its own", "use a path such as /locks/nightly");
  if (command.some((arg) => arg.includes("\ufffd")))
    throw new ZabraError(
      "an argument of the command is not valid UTF-8 or contains U+FFFD, so it cannot be passed on unchanged",
      "put the command in a script, and run the script",
    );
  if (values.readOnly) throw new ZabraError("a read-only server cannot grant a lock", "remove --read-only");
  if (process.platform === "win32")
    throw new ZabraError("this command needs POSIX process groups", "on Windows, run it in WSL");
  return { path, command };
}

function handleSignals(onSignal: (name: NodeJS.Signals) => void): void {
  for (const name of ["SIGINT", "SIGTERM", "SIGQUIT"] as const) process.on(name, () => onSignal(name));
  handleHangup({ onTerminalClosed: () => onSignal("SIGHUP"), onIgnored: () => {} });
  // Ctrl-Z would suspend only this process, so the lock would expire while the command runs.
  process.on("SIGTSTP", () => {});
}

function acquire(
  zk: ZooKeeper,
  path: string,
  acl: AclSpec,
  monitor: SessionMonitor,
  signal: AbortSignal,
): Promise<HeldLock> {
  const message = `waiting for the lock ${escapeInvisible(path)}`;
  const wait = async (): Promise<HeldLock> => {
    // Unlike `lock`, this accepts an ACL without DELETE or WRITE, because closing the session frees the lock.
    const node = new SequentialNode(zk, path, { acl, data: `${hostname()}:${process.pid}` });
    const { predecessors } = await node.locate(signal);
    if (predecessors.length > 0 && !process.stderr.isTTY) printMessage(`zabra lock: ${message}`);
    const held = await holdClaim(zk, "lock", node, signal);
    await withAbort(monitor.confirm(), signal);
    return held;
  };
  return withProgress(message, wait, !process.stderr.isTTY);
}

function startCommand(command: readonly string[], { token }: HeldLock, watchdog: ChildProcess): ProcessGroup {
  return new ProcessGroup(command, { ...process.env, ZABRA_LOCK_TOKEN: String(token) }, watchdog);
}

/** Resolves with the command's exit code. Rejects with a `CliError` only after the whole group has exited. */
async function supervise(
  group: ProcessGroup,
  file: string,
  held: HeldLock,
  monitor: SessionMonitor,
): Promise<number> {
  let problem: string | undefined;
  monitor.start({
    onDoubt(silenceMs) {
      problem ??= `the lock is in doubt, because no quorum responded for ${(silenceMs / 1000).toFixed(1)} s`;
      group.kill("SIGTERM");
    },
    onDeadline: () => void group.kill("SIGKILL"),
  });
  // Another client may already hold the lock, so there is no time for SIGTERM.
  onAbort(held.lost, () => {
    problem ??= getErrorMessage(held.lost.reason);
    group.kill("SIGKILL");
  });
  const exitCode = await group.exited
    .catch((error: unknown) => Promise.reject(createStartError(file, error)))
    .finally(() => monitor.stop());
  if (monitor.isOverdue) problem ??= "the lock is in doubt, because this process was paused";
  if (problem === undefined) return exitCode;
  throw new CliError(`${problem}. The command has ended with code ${exitCode}, and may be incomplete`, {
    exitCode: LockExitCode.LOST,
  });
}

function createStartError(file: string, error: unknown): CliError {
  const code = getErrorCode(error);
  const [reason, exitCode] =
    code === "ENOENT"
      ? ["command not found; for a pipeline or several commands, use sh -c", LockExitCode.NOT_FOUND]
      : [`${code}; check that it is an executable file`, LockExitCode.CANNOT_EXECUTE];
  return new CliError(`cannot run ${redactArgument(file, 255) ?? file}: ${reason}`, { exitCode });
}
