import { OpCode } from "../../../protocol/opcodes.ts";
import { FULL_VERSION } from "../../core/stats/apacheVersion.ts";
import { usageError, type CliCommand } from "./cliCommand.ts";
import { CliError, keeperText, UncaughtError } from "./cliError.ts";
import type { WatchKind } from "./cliWatches.ts";
import { pathProblem } from "./wireClient.ts";
import { NoWatcherError, ZooKeeperError } from "../../client/zooKeeperErrors.ts";

const version: CliCommand = {
  usage: "",
  argsMax: 0,
  run: ({ output }) => output.show(FULL_VERSION, () => `ZooKeeper CLI version: ${FULL_VERSION}`),
};

const whoami: CliCommand = {
  usage: "",
  hasNoOptions: true,
  argsUsed: 0,
  async run({ session, output }) {
    const client = await session.client();
    const { clientInfo } = await client.ask(OpCode.whoAmI, "", {});
    const users = (clientInfo ?? []).map(({ authScheme, user }) => ({ scheme: authScheme, user }));
    output.show(users, () =>
      ["Auth scheme: User", ...users.map(({ scheme, user }) => `${scheme}: ${user}`)].join("\n"),
    );
  },
};

const addauth: CliCommand = {
  usage: "scheme auth",
  argsMin: 1,
  argsUsed: 2,
  async run({ session, output }, { args: [scheme, text] }) {
    const client = await session.client();
    try {
      await client.zk.addAuth(scheme, text ?? "");
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error;
      // zkCli reports this failure only as an event, and continues without a session.
      if (output.isPerson) throw new CliError(`the servers refuse the login by the scheme ${scheme}`);
      session.watches.printJava("AuthFailed");
    }
  },
};

const close: CliCommand = {
  usage: "",
  hasNoOptions: true,
  argsUsed: 0,
  run: ({ session }) => session.close(),
};

const addWatch: CliCommand = {
  usage:
    "[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE",
  form: { values: ["m"] },
  argsMin: 1,
  argsMax: 1,
  async run({ session }, { args: [path], options }) {
    const mode = (options.get("m") ?? "PERSISTENT_RECURSIVE").toUpperCase();
    if (mode !== "PERSISTENT" && mode !== "PERSISTENT_RECURSIVE") throw usageError("addWatch", addWatch);
    const problem = pathProblem(path);
    if (problem !== null) throw new UncaughtError("IllegalArgumentException", problem, problem);
    await session.watches.add(path, mode === "PERSISTENT" ? "persistent" : "recursive");
  },
};

/** The kinds of watches that each option removes. */
const kindsByOption: Readonly<Record<string, readonly WatchKind[]>> = {
  c: ["children"],
  d: ["data", "exists"],
  p: ["persistent"],
  r: ["recursive"],
};

const removewatches: CliCommand = {
  usage: "path [-c|-d|-a] [-l]",
  form: { flags: ["c", "d", "p", "r", "a", "l"] },
  argsMin: 1,
  argsUsed: 1,
  run({ session, output }, { args: [path], options }) {
    const problem = pathProblem(path);
    if (problem !== null) throw new CliError(problem);
    const option = Object.keys(kindsByOption).find((name) => options.has(name));
    const kinds = option === undefined ? Object.values(kindsByOption).flat() : kindsByOption[option];
    const removed = session.watches.remove(path, kinds);
    if (removed.length === 0) {
      const error = new NoWatcherError(path);
      throw new CliError(keeperText(error), { sentence: error.message });
    }
    if (!output.isPerson) for (const type of removed) session.watches.printJava("SyncConnected", type, path);
  },
};

export const sessionCommands: Readonly<Record<string, CliCommand>> = {
  version,
  whoami,
  addauth,
  close,
  addWatch,
  removewatches,
};
