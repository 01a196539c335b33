import type { ExitCode } from "../node/exitCodes.ts";
import type { DevOptions } from "./dev.ts";
import type { PurgeOptions } from "./purgeData.ts";
import { toolCall, type ToolName } from "./toolNames.ts";

/** Unparsed server options. Each option is validated where it is used. */
export interface ServeOptions {
  readonly port?: string | undefined;
  readonly host?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly memory?: boolean | undefined;
  readonly logLevel?: string | undefined;
  readonly logFormat?: string | undefined;
  readonly checkConfig?: boolean | undefined;
  /** PID of the Apache ZooKeeper server to compare the configuration with. */
  readonly compare?: string | undefined;
  /** The charset of that server, for when it cannot be detected, or `ignore`. */
  readonly compareCharset?: string | undefined;
  readonly printConfig?: boolean | undefined;
}

/** Options for `zabra bench`. Numeric values are already validated. */
export interface BenchOptions {
  /** Connect string: a comma-separated list of host:port pairs, optionally followed by a parent path. */
  readonly server: string;
  readonly works: readonly string[];
  readonly connections: number;
  readonly outstanding: number;
  readonly seconds: number;
  /** Warm-up time for each workload, in seconds. */
  readonly warmUp: number;
  /** Size of each znode's data, in bytes. */
  readonly bytes: number;
  readonly json: boolean;
}

/** A parsed command line. For `exit`, all output has already been printed. */
export type Command =
  | {
      readonly kind: "serve";
      /** Empty, the path to zoo.cfg, or the port followed by dataDir and optional further arguments. */
      readonly positional: readonly string[];
      readonly options: ServeOptions;
      /** The -Dname=value options. */
      readonly defines: readonly string[];
    }
  | {
      readonly kind: "txnlog" | "snapshot";
      readonly files: readonly string[];
      readonly json: boolean;
    }
  | {
      readonly kind: "ensemble";
      readonly size: number;
      /** Client port of the first server. */
      readonly port: number;
      readonly folder: string;
      /** The -Dname=value options to pass to each server. */
      readonly defines: readonly string[];
    }
  | { readonly kind: "dev"; readonly options: DevOptions }
  | { readonly kind: "bench"; readonly options: BenchOptions }
  | {
      readonly kind: "healthcheck";
      /** Same as for `serve`. */
      readonly positional: readonly string[];
      readonly defines: readonly string[];
      /** AdminServer address, or null to use the configured address. */
      readonly host: string | null;
      readonly port: number | null;
      /** Whether to query /livez instead of /readyz. */
      readonly live: boolean;
    }
  | { readonly kind: "purge"; readonly options: PurgeOptions }
  | { readonly kind: "status"; readonly file: string; readonly defines: readonly string[] }
  /**
   * A client tool and the arguments that follow its name. Any -D options that preceded the name are listed
   * first.
   */
  | { readonly kind: "tool"; readonly name: ToolName; readonly words: readonly string[] }
  | { readonly kind: "observe" | "console"; readonly words: readonly string[] }
  | { readonly kind: "exit"; readonly exitCode: ExitCode };

const SUBCOMMANDS = [
  "dev",
  "ensemble",
  "bench",
  "healthcheck",
  "txnlog",
  "snapshot",
  "purge",
  "status",
  "version",
  "help",
];

/**
 * Parses the command-line arguments. `-Dname=value` is accepted anywhere before `--` because users often
 * append it. A plain `zabra zoo.cfg` bypasses the option parser, which would account for a tenth of the
 * startup time.
 */
export async function parseCommand(words: readonly string[]): Promise<Command> {
  const tool = toolCall(words);
  if (tool !== null) return { kind: "tool", ...tool };
  const end = words.indexOf("--");
  const isDefine = (word: string, index: number): boolean => /^-D./.test(word) && (end === -1 || index < end);
  const defines = words.filter(isDefine);
  const rest = words.filter((word, index) => !isDefine(word, index));
  if (rest[0] === "observe") return { kind: "observe", words: [...defines, ...rest.slice(1)] };
  // The position of a -D option determines which ensemble it applies to.
  if (rest[0] === "console") return { kind: "console", words: words.toSpliced(words.indexOf("console"), 1) };
  const plain = rest.every((word) => !word.startsWith("-")) && !SUBCOMMANDS.includes(rest.at(0) ?? "");
  if (plain) return { kind: "serve", positional: rest, options: {}, defines };
  const { parseWithOptions } = await import("./commanderOptions.ts");
  return parseWithOptions(rest, defines);
}
