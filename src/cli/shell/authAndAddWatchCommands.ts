import { OpCode } from "../../../protocol/opcodes.ts";
import { NoWatcherError, ZooKeeperError } from "../../client/errors.ts";
import { FULL_VERSION } from "../../core/metrics/apacheVersion.ts";
import { createUsageError, type ShellCommand } from "./commandParser.ts";
import { CliError, formatKeeperException, UncaughtError } from "./errors.ts";
import { getPathError } from "./rawClient.ts";
import type { WatchKind } from "./session.ts";

const versionCommand: ShellCommand = {
  usage: "",
  maxArgs: 0,
  run: ({ output }) => output.printResult(FULL_VERSION, () => `ZooKeeper CLI version: ${FULL_VERSION}`),
};

const whoAmICommand: ShellCommand = {
  usage: "",
  hasNoOptions: true,
  argsUsed: 0,
  async run({ session, output }) {
    const client = await session.getClient();
    const { clientInfo } = await client.request(OpCode.whoAmI, "", {});
    const users = (clientInfo ?? []).map(({ authScheme, user }) => ({ scheme: authScheme, user }));
    output.printResult(users, () =>
      ["Auth scheme: User", ...users.map(({ scheme, user }) => `${scheme}: ${user}`)].join("\n"),
    );
  },
};

const addAuthCommand: ShellCommand = {
  usage: "scheme auth",
  minArgs: 1,
  argsUsed: 2,
  async run({ session, output }, { args: [scheme, credentials] }) {
    const client = await session.getClient();
    try {
      await client.zk.addAuth(scheme, credentials ?? "");
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error;
      // zkCli reports this failure only as an event, and continues without a session.
      if (output.isInteractive) throw new CliError(`authentication failed for scheme ${scheme}`);
      session.watches.printJavaEvent("AuthFailed");
    }
  },
};

const closeCommand: ShellCommand = {
  usage: "",
  hasNoOptions: true,
  argsUsed: 0,
  run: ({ session }) => session.close(),
};

const addWatch: ShellCommand = {
  usage:
    "[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE",
  optionSpec: { values: ["m"] },
  minArgs: 1,
  maxArgs: 1,
  async run({ session }, { args: [path], options }) {
    const mode = (options.get("m") ?? "PERSISTENT_RECURSIVE").toUpperCase();
    if (mode !== "PERSISTENT" && mode !== "PERSISTENT_RECURSIVE")
      throw createUsageError("addWatch", addWatch);
    const pathError = getPathError(path);
    if (pathError !== null) throw new UncaughtError("IllegalArgumentException", pathError, pathError);
    await session.watches.add(path, mode === "PERSISTENT" ? "persistent" : "recursive");
  },
};

/** The kinds of watches that each option removes. */
const watchKindsByOption: Readonly<Record<string, readonly WatchKind[]>> = {
  c: ["children"],
  d: ["data", "exists"],
  p: ["persistent"],
  r: ["recursive"],
};

const removeWatchesCommand: ShellCommand = {
  usage: "path [-c|-d|-a] [-l]",
  optionSpec: { flags: ["c", "d", "p", "r", "a", "l"] },
  minArgs: 1,
  argsUsed: 1,
  run({ session, output }, { args: [path], options }) {
    const pathError = getPathError(path);
    if (pathError !== null) throw new CliError(pathError);
    const option = Object.keys(watchKindsByOption).find((name) => options.has(name));
    const kinds =
      option === undefined ? Object.values(watchKindsByOption).flat() : watchKindsByOption[option];
    const removalEvents = session.watches.remove(path, kinds);
    if (removalEvents.length === 0) {
      const error = new NoWatcherError(path);
      throw new CliError(formatKeeperException(error), { interactiveMessage: error.message });
    }
    if (!output.isInteractive)
      for (const type of removalEvents) session.watches.printJavaEvent("SyncConnected", type, path);
  },
};

export const sessionCommands: Readonly<Record<string, ShellCommand>> = {
  version: versionCommand,
  whoami: whoAmICommand,
  addauth: addAuthCommand,
  close: closeCommand,
  addWatch,
  removewatches: removeWatchesCommand,
};
