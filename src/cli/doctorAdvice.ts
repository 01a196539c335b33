import { shellWord } from "../node/shellWord.ts";
import type { Command } from "./commandLine.ts";

type ServeCommand = Extract<Command, { kind: "serve" }>;

/**
 * Returns the hint to append to a startup error: the `zabra doctor` command that diagnoses the same
 * configuration or data. Returns an empty string if the server has neither.
 *
 * @param dataDir The data directory from the configuration, if the configuration could be loaded.
 */
export function doctorAdvice({ positional, options }: ServeCommand, dataDir = ""): string {
  const [first, second] = positional;
  const place = positional.length === 1 ? first : (options.dataDir ?? second ?? dataDir);
  if (place === "" || options.memory === true) return "";
  return `; for more: zabra doctor ${shellWord(place)}`;
}
