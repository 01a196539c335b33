import type { ExitCode } from "../util/exitCodes.ts";
import type { ArgumentsOf, serverCommand } from "./arguments/commandTable.ts";
import type { OptionToken, ParsedArguments } from "./arguments/parser.ts";
import type { DevOptions } from "./devCommand.ts";
import type { PurgeOptions } from "./purgeCommand.ts";
import type { ToolName } from "./toolNames.ts";

/** Unparsed server options. Each option is validated where it is used. */
type ServeOptions = ParsedArguments<typeof serverCommand.options>["explicitValues"];

/** Options for `zabra bench`. Numeric values are already validated. */
export type BenchOptions = Omit<ArgumentsOf<"bench">["values"], "help"> & {
  readonly workloads: readonly string[];
};

/** A parsed command line. For `exit`, all output has already been printed. */
export type Command =
  | {
      readonly kind: "serve";
      /** Empty, a path to zoo.cfg, or `<port> <dataDir> [tickTime] [maxClientCnxns]`. */
      readonly positional: readonly string[];
      readonly options: ServeOptions;
      /** The -Dname=value options. */
      readonly defines: readonly string[];
    }
  | {
      readonly kind: "txnlog" | "snapshot";
      readonly files: readonly string[];
      readonly json: boolean;
      /** Set for `zabra snapshot --du`. */
      readonly du?: {
        readonly root: string | undefined;
        readonly depth: number | undefined;
        readonly count: number | undefined;
      };
    }
  | {
      readonly kind: "ensemble";
      readonly size: number;
      /** Client port of the first server. */
      readonly port: number;
      /** Console port of the first server. */
      readonly consolePort?: number;
      readonly dataDir: string;
      /** The -Dname=value options to pass to each server. */
      readonly defines: readonly string[];
    }
  | { readonly kind: "dev"; readonly options: DevOptions }
  | { readonly kind: "bench"; readonly options: BenchOptions }
  | {
      readonly kind: "healthcheck";
      /** The server's configuration arguments, in the same format as for `serve`. */
      readonly positional: readonly string[];
      readonly defines: readonly string[];
      /** AdminServer address, or null to use the configured address. */
      readonly host: string | null;
      readonly port: number | null;
      /** Whether to query /livez instead of /readyz. */
      readonly live: boolean;
    }
  | { readonly kind: "purge"; readonly options: PurgeOptions }
  | {
      readonly kind: "status";
      readonly positional: readonly string[];
      readonly defines: readonly string[];
      /** The connection options, which apply if there is no zoo.cfg. */
      readonly tokens: readonly OptionToken[];
      /** Set to report on every member of the ensemble. */
      readonly format?: "table" | "json";
    }
  /**
   * A client tool and the arguments that follow its name. Any -D options that preceded the name are listed
   * first.
   */
  | { readonly kind: "tool"; readonly name: ToolName; readonly args: readonly string[] }
  | { readonly kind: "observe"; readonly args: ArgumentsOf<"observe"> }
  | { readonly kind: "console"; readonly args: ArgumentsOf<"console"> }
  | { readonly kind: "exit"; readonly exitCode: ExitCode };
