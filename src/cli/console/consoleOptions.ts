import { ZabraError } from "../../core/zabraError.ts";
import { connectionHelp, emptyForm, takeOption, type ConnectionForm } from "../connection/connectionForm.ts";
import { serverDefault } from "../connection/openConnection.ts";

/** Default session timeout. A page fails over to another server after two thirds of this time. */
const timeoutMsDefault = 10_000;

export const consoleHelp = `Usage: zabra console [<ensemble>...] [options]

Serves a web console for Zabra or Apache ZooKeeper ensembles. The servers need no changes.
An ensemble is host:port[,host:port...][/path]. Separate ensembles with spaces.

  zabra console zk1:2181,zk2:2181
  zabra console a1:2181,a2:2181 b1:2281/app --for b1:2281/app --tls --auth-file logins

The console listens on 127.0.0.1 and prints its URL. Anyone with that URL can use your credentials.

Options:
  --port <number>         port to listen on; a free port by default
  --read                  reject all writes; --read-only also implies this
  --for <ensemble>        apply the following options to this ensemble only
${connectionHelp.replace(String(emptyForm().timeoutMs), String(timeoutMsDefault))}
`;

export interface ConsoleOptions {
  /** Port to listen on, or 0 for any free port. */
  readonly port: number;
  readonly onlyReads: boolean;
  readonly ensembles: readonly (ConnectionForm & { readonly server: string })[];
}

/** A connection option and its position on the command line. */
interface Given {
  readonly words: readonly string[];
  /** The ensemble named by the most recent `--for`, or null if there was none. */
  readonly owner: string | null;
  /** Number of ensembles that precede the option. */
  readonly after: number;
}

/**
 * Parses the arguments after `zabra console`. Throws a `ZabraError` with a usage hint if they are invalid.
 */
export function readConsoleOptions(words: readonly string[]): ConsoleOptions {
  const names: string[] = [];
  const given: Given[] = [];
  let port = 0;
  let onlyReads = false;
  let owner: string | null = null;
  for (let index = 0; index < words.length; index++) {
    const word = words[index];
    const [, name, joined] = /^--(port|for)(?:=(.*))?$/s.exec(word) ?? [];
    if (name !== undefined) {
      const value = joined ?? words.at(++index);
      if (value === undefined) throw new ZabraError(`${word} needs a value after it`);
      if (name === "port") port = portOf(value);
      else given.push({ words: [], owner: (owner = value), after: names.length });
    } else if (word === "--read") onlyReads = true;
    else if (!word.startsWith("-")) names.push(word);
    else {
      const form = emptyForm();
      const taken = takeOption(form, words.slice(index));
      // Omit the text after an equals sign from the error, because it may be a password.
      if (taken === 0)
        throw new ZabraError(`there is no option ${word.split("=")[0]}`, "see zabra console --help");
      if (form.server !== undefined) names.push(form.server);
      else given.push({ words: words.slice(index, index + taken), owner, after: names.length });
      onlyReads ||= form.readOnly;
      index += taken - 1;
    }
  }
  if (names.length === 0) names.push(serverDefault);
  checkOwners(names, given);
  return { port, onlyReads, ensembles: names.map((name) => formOf(name, given)) };
}

function portOf(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new ZabraError(`--port is ${JSON.stringify(text)}`, "write a number from 0 to 65535");
}

/** Rejects a command line on which it is ambiguous which ensemble receives which credentials. */
function checkOwners(names: readonly string[], given: readonly Given[]): void {
  for (const { words, owner, after } of given) {
    if (owner !== null && !names.includes(owner))
      throw new ZabraError(
        `--for ${owner} names no ensemble of this line`,
        `write one of ${names.join(" ")}`,
      );
    if (words.length > 0 && after > 0 && after < names.length && owner === null)
      throw new ZabraError(
        `${words[0].split("=")[0]} stands between two ensembles`,
        "write it at the end: there it holds for all, and after --for <ensemble> for one",
      );
  }
}

function formOf(server: string, given: readonly Given[]): ConsoleOptions["ensembles"][number] {
  const form = { ...emptyForm(), timeoutMs: timeoutMsDefault };
  for (const { words, owner } of given)
    if (words.length > 0 && (owner === null || owner === server)) takeOption(form, words);
  return { ...form, server };
}
