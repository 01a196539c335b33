import { Command, InvalidArgumentError } from "commander";

export interface Options {
  readonly seed: number;
  readonly minutes: number;
  readonly sequences: number;
  /** Command line of the server under test, or null for Zabra. */
  readonly against: readonly string[] | null;
  readonly casesOnly: boolean;
  /** Whether to replay the saved cases first. */
  readonly replayCases: boolean;
  /** Whether to save new cases to the cases directory. */
  readonly save: boolean;
  readonly stopAtFirst: boolean;
  /** Whether to minimize a failing sequence before reporting it. */
  readonly shrink: boolean;
}

/** Parses the command line. Exits the process after printing help or a usage error. */
export function parseOptions(argv: readonly string[]): Options {
  const command = new Command("compat:diff")
    .description(
      "send the same random request sequences to Apache ZooKeeper and Zabra and compare the responses",
    )
    .option("--seed <n>", "random seed (default: derived from the current time)", parseNumber)
    .option("--minutes <m>", "maximum run time in minutes", parseNumber, 1)
    .option("--sequences <k>", "maximum number of sequences", parseNumber, Infinity)
    .option("--against <command>", "command that launches the server to compare with ZooKeeper")
    .option("--cases-only", "replay only the saved cases", false)
    .option("--no-cases", "do not replay the saved cases")
    .option("--no-save", "do not save new cases")
    .option("--no-shrink", "report a difference without shrinking the sequence")
    .option("--first", "stop at the first difference", false);
  command.parse([...argv]);
  const flags: {
    seed?: number;
    minutes: number;
    sequences: number;
    against?: string;
    casesOnly: boolean;
    cases: boolean;
    save: boolean;
    first: boolean;
    shrink: boolean;
  } = command.opts();
  return {
    seed: flags.seed ?? Date.now() % 1_000_000,
    minutes: flags.minutes,
    sequences: flags.sequences,
    against: flags.against?.split(" ").filter((arg) => arg !== "") ?? null,
    casesOnly: flags.casesOnly,
    replayCases: flags.cases,
    // Do not save differences found with --against, because that server may be deliberately faulty.
    save: flags.save && flags.against === undefined,
    stopAtFirst: flags.first,
    shrink: flags.shrink,
  };
}

function parseNumber(text: string): number {
  const value = Number(text);
  if (text === "" || Number.isNaN(value)) throw new InvalidArgumentError("not a number");
  return value;
}
