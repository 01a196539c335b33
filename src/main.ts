import "./cli/launch/ignoreDebugSignal.ts";
import { parseCommand } from "./cli/parseCommand.ts";
import type { Command } from "./cli/parsedCommand.ts";
import { setServerProcessTitle } from "./cli/serve/processTitle.ts";
import { handleStatusSignal, runAndExit, shutdownFlushTimeoutMs, stopSignals } from "./cli/signals.ts";

/**
 * Entry point of the `zabra` command. Each subcommand imports its modules lazily, which speeds up startup
 * when running from source. The build merges all modules into one file (scripts/bundleModules.mjs).
 */
async function main(args: readonly string[]): Promise<number> {
  const command = await parseCommand(args);
  if (["serve", "ensemble", "dev", "observe", "console"].includes(command.kind))
    handleStatusSignal((status) => process.stderr.write(`zabra: SIGQUIT: ${status}\n`));
  switch (command.kind) {
    case "exit":
      return command.exitCode;
    case "serve":
      return runServe(command);
    case "ensemble": {
      const { runEnsemble } = await import("./cli/ensembleCommand.ts");
      return runEnsemble(command, process.stdout);
    }
    case "dev": {
      if (command.options.managed === true)
        return (await import("./testing/managedServers.ts")).runManagedServers();
      const { runDev } = await import("./cli/devCommand.ts");
      return runDev(command.options, async (options) => {
        const { startTestServer } = await import("./testing/startTestServer.ts");
        return startTestServer(options);
      });
    }
    case "bench": {
      const { runBench } = await import("./cli/bench/command.ts");
      return runBench(command.options, process.stdout, process.stderr, createBenchAbortSignal());
    }
    case "healthcheck": {
      const { runHealthcheck } = await import("./cli/health/healthcheckCommand.ts");
      return runHealthcheck(command, process.stdout, process.stderr);
    }
    case "txnlog": {
      const { runTxnlog } = await import("./cli/inspect/txnlogCommand.ts");
      return runTxnlog(command.files, { json: command.json }, process.stdout);
    }
    case "snapshot": {
      const { runSnapshot } = await import("./cli/inspect/snapshotCommand.ts");
      return runSnapshot(command.files, command, process.stdout);
    }
    case "purge": {
      const { runPurge } = await import("./cli/purgeCommand.ts");
      return runPurge(command.options, process.stdout, process.stderr);
    }
    case "tool": {
      const { runTool } = await import("./cli/runTool.ts");
      return runTool(command.name, command.args);
    }
    case "observe": {
      const { runObserve } = await import("./cli/observe/command.ts");
      return runObserve(command.args);
    }
    case "console": {
      const { runConsole } = await import("./cli/console/command.ts");
      return runConsole(command.args);
    }
    case "status": {
      if (command.format !== undefined)
        return (await import("./cli/members/memberStatusCommand.ts")).runMemberStatus(command);
      const { runStatus } = await import("./cli/health/statusCommand.ts");
      return runStatus(command, process.stdout, process.stderr);
    }
  }
}

async function runServe(command: Extract<Command, { kind: "serve" }>): Promise<number> {
  const { checkConfig, printConfig } = command.options;
  if (checkConfig !== true && printConfig !== true) setServerProcessTitle();
  const { serve } = await import("./cli/serve/command.ts");
  if (process.env["ZABRA_MEMBER_ADDRESS"]) return serve(command, () => import("./cli/scaling/startup.ts"));
  // Only a process forked by `zabra ensemble` has both this variable and an IPC channel.
  if (process.env["ZABRA_STAGE"] && process.send !== undefined)
    return serve(command, () => import("./testing/consoleFaults/ensembleMemberFaults.ts"));
  return serve(command, () => import("./server/server.ts"));
}

/** Returns an AbortSignal that stops a benchmark gracefully. */
function createBenchAbortSignal(): AbortSignal {
  const controller = new AbortController();
  // A second signal terminates the process immediately.
  for (const signal of stopSignals) process.once(signal, () => controller.abort());
  // If the output pipe is closed, for example by `| head`, stop the benchmark but still delete its znodes.
  process.stdout.on("error", () => controller.abort());
  return controller.signal;
}

/** Commands that run until stopped. They must be able to exit even if nothing is reading their output. */
const longRunningCommands = new Set(["dev", "ensemble", "console"]);
const args = process.argv.slice(2);
const isLongRunning = longRunningCommands.has(args.find((arg) => !arg.startsWith("-")) ?? "");

// The build wraps this module in a function that is not async (scripts/bundle.mjs), so `await` is not allowed
// here.
void runAndExit(() => main(args), isLongRunning ? shutdownFlushTimeoutMs : Infinity);
