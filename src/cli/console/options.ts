import { ZabraError } from "../../util/zabraError.ts";
import { commands, type ArgumentsOf } from "../arguments/commandTable.ts";
import type { OptionToken } from "../arguments/parser.ts";
import { defaultConnectString, toConnectionArgs, type ConnectionArgs } from "../connection/options.ts";

export interface ConsoleOptions {
  /** Port to listen on, or 0 for any free port. */
  readonly port: number;
  readonly isReadOnly: boolean;
  readonly ensembles: readonly (ConnectionArgs & { readonly server: string })[];
}

/** A connection option and the ensembles that it applies to. */
interface ScopedOption {
  readonly token: OptionToken;
  /** The ensemble named by the most recent `--for`, or null if there was none. */
  readonly ensemble: string | null;
  /** Number of ensembles that precede the option. */
  readonly ensemblesBefore: number;
}

/**
 * Parses the options of `zabra console` and assigns each connection option to its ensembles. Throws a
 * `ZabraError` if the assignment is ambiguous.
 */
export function parseConsoleOptions({ values, positionals, tokens }: ArgumentsOf<"console">): ConsoleOptions {
  const ensembleNames = [...positionals];
  const scopedOptions: ScopedOption[] = [];
  let ensemble: string | null = null;
  for (const token of tokens) {
    // `--server` names an ensemble, just as a positional argument does.
    const ensemblesBefore = token.position + ensembleNames.length - positionals.length;
    if (token.key === "for") ensemble = token.text;
    if (token.key === "server") ensembleNames.splice(ensemblesBefore, 0, token.text);
    else if (token.key !== "port" && token.key !== "read")
      scopedOptions.push({ token, ensemble, ensemblesBefore });
  }
  if (ensembleNames.length === 0) ensembleNames.push(defaultConnectString);
  checkOptionScopes(ensembleNames, scopedOptions);
  const ensembles = ensembleNames.map((server) => {
    const ensembleTokens = scopedOptions
      .filter((option) => (option.ensemble ?? server) === server)
      .map(({ token }) => token);
    return { ...toConnectionArgs(ensembleTokens, commands.console.options.timeout.default), server };
  });
  return { port: values.port ?? 0, isReadOnly: values.read || values.readOnly, ensembles };
}

/** Throws if `--for` names an unknown ensemble, or if it is ambiguous which ensemble an option applies to. */
function checkOptionScopes(ensembleNames: readonly string[], scopedOptions: readonly ScopedOption[]): void {
  for (const { token, ensemble, ensemblesBefore } of scopedOptions) {
    if (ensemble !== null && !ensembleNames.includes(ensemble))
      throw new ZabraError(
        `--for ${ensemble} does not match any ensemble on the command line`,
        `use one of: ${ensembleNames.join(" ")}`,
      );
    if (ensemblesBefore > 0 && ensemblesBefore < ensembleNames.length && ensemble === null)
      throw new ZabraError(
        `${token.name} is ambiguous because it appears between two ensembles`,
        "move the option to the end to apply it to all ensembles, or put it after --for <ensemble> to " +
          "apply it to one ensemble",
      );
  }
}
