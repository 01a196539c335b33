import type { ExitCode } from "../exitCodes.ts";
import type { DevOptions } from "./dev.ts";
import type { PurgeOptions } from "./purgeData.ts";
import { toolCall, type ToolName } from "./toolNames.ts";

/** Options for starting a server, as texts. They are checked where they are used. */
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
  /** That server's charset if it cannot be determined, or `ignore`. */
  readonly compareCharset?: string | undefined;
  readonly printConfig?: boolean | undefined;
}

/** Options of `zabra bench`. The numbers are already checked. */
export interface BenchOptions {
  /** Connect string: host:port, more servers after commas, and an optional path to work below. */
  readonly server: string;
  readonly works: readonly string[];
  readonly connections: number;
  readonly outstanding: number;
  readonly seconds: number;
  /** Seconds of each work before it is measured. */
  readonly warmUp: number;
  /** Length of each znode's data. */
  readonly bytes: number;
  readonly json: boolean;
}

/** The command that a command line requests. For `exit`, everything has already been printed. */
export type Command =
  | {
      readonly kind: "serve";
      /** Empty, or a zoo.cfg, or port, dataDir and so on. */
      readonly positional: readonly string[];
      readonly options: ServeOptions;
      /** Options -Dname=value. */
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
      /** Options -Dname=value for each server. */
      readonly defines: readonly string[];
    }
  | { readonly kind: "dev"; readonly options: DevOptions }
  | { readonly kind: "bench"; readonly options: BenchOptions }
  | {
      readonly kind: "healthcheck";
      /** As for `serve`. */
      readonly positional: readonly string[];
      readonly defines: readonly string[];
      /** Address of the AdminServer. Null: the configured one. */
      readonly host: string | null;
      readonly port: number | null;
      /** Whether to ask /livez instead of /readyz. */
      readonly live: boolean;
    }
  | { readonly kind: "purge"; readonly options: PurgeOptions }
  | { readonly kind: "status"; readonly file: string; readonly defines: readonly string[] }
  /** A client of a running server, with the words after its name. -D words before the name come first. */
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
 * Parses the arguments after the program's name. `-Dname=value` may occur anywhere before `--`, because
 * people append it. A plain `zabra zoo.cfg` skips the option parser, which would take a tenth of the start.
 */
export async function parseCommand(words: readonly string[]): Promise<Command> {
  const tool = toolCall(words);
  if (tool !== null) return { kind: "tool", ...tool };
  const end = words.indexOf("--");
  const isDefine = (word: string, index: number): boolean => /^-D./.test(word) && (end === -1 || index < end);
  const defines = words.filter(isDefine);
  const rest = words.filter((word, index) => !isDefine(word, index));
  if (rest[0] === "observe") return { kind: "observe", words: [...defines, ...rest.slice(1)] };
  // The place of a -D word says for which ensemble it holds.
  if (rest[0] === "console") return { kind: "console", words: words.toSpliced(words.indexOf("console"), 1) };
  const plain = rest.every((word) => !word.startsWith("-")) && !SUBCOMMANDS.includes(rest.at(0) ?? "");
  if (plain) return { kind: "serve", positional: rest, options: {}, defines };
  const { parseWithOptions } = await import("./commanderOptions.ts");
  return parseWithOptions(rest, defines);
}
