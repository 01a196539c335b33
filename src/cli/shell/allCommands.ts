import { aclCommands } from "./aclCommands.ts";
import type { CliCommand } from "./cliCommand.ts";
import { configCommands } from "./configCommands.ts";
import { copyMoveCommands } from "./copyMoveCommands.ts";
import { liveCommands } from "./liveCommands.ts";
import { quotaCommands } from "./quotaCommands.ts";
import { searchCommands } from "./searchCommands.ts";
import { sessionCommands } from "./sessionCommands.ts";
import { znodeCommands } from "./znodeCommands.ts";

/** The zkCli 3.9 commands that need a session, keyed by name. */
export const zkCliCommands: ReadonlyMap<string, CliCommand> = new Map(
  Object.entries({
    ...znodeCommands,
    ...aclCommands,
    ...quotaCommands,
    ...sessionCommands,
    ...configCommands,
  }),
);

/** The commands that control the shell itself, with their usage strings. */
export const loopUsages: Readonly<Record<string, string>> = {
  connect: "host:port",
  history: "",
  redo: "cmdno",
  printwatches: "on|off",
  quit: "",
};

/** Returns zkCli's help text verbatim. It is printed to stderr. */
export function zkCliHelp(): string {
  const usages = [...zkCliCommands].map(([name, { usage }]) => [name, usage]);
  const lines = [...usages, ...Object.entries(loopUsages)].map(([name, usage]) => `\t${name} ${usage}`);
  return ["ZooKeeper -server host:port -client-configuration properties-file cmd args", ...lines.sort()].join(
    "\n",
  );
}

/** The commands that zkCli does not have, keyed by name. */
export const ownCommands: ReadonlyMap<string, CliCommand> = new Map(
  Object.entries({ ...searchCommands, ...copyMoveCommands, ...liveCommands }),
);

/** Returns the names of all commands, for interactive use. */
export function commandNames(): string[] {
  return [...zkCliCommands.keys(), ...Object.keys(loopUsages), ...ownCommands.keys(), "exit", "help"].sort();
}

/** Returns the interactive help, which lists the zkCli commands first and then the additional ones. */
export function shellHelp(): string {
  const linesOf = (commands: Iterable<readonly [string, string]>): string =>
    [...commands]
      .map(([name, usage]) => `  ${name} ${usage}`.trimEnd())
      .sort()
      .join("\n");
  const usagesOf = (commands: ReadonlyMap<string, CliCommand>): [string, string][] =>
    [...commands].map(([name, { usage }]) => [name, usage]);
  return [
    "Commands of zkCli:",
    linesOf([...usagesOf(zkCliCommands), ...Object.entries(loopUsages)]),
    "",
    "Others:",
    linesOf([...usagesOf(ownCommands), ["exit", ""], ["help", ""]]),
    "",
    "Tab completes commands, options and paths. Ctrl-R searches earlier lines. Ctrl-C stops a command, Ctrl-D ends the shell.",
  ].join("\n");
}
