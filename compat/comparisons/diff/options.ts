import { parseArgs } from "node:util";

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

const usage = `Sends the same random request sequences to Apache ZooKeeper and Zabra, and compares the responses.

  --seed <n>           random seed (default: derived from the current time)
  --minutes <m>        maximum run time in minutes (default: 1)
  --sequences <k>      maximum number of sequences
  --against <command>  command that launches the server to compare with ZooKeeper
  --cases-only         replay only the saved cases
  --no-cases           do not replay the saved cases
  --no-save            do not save new cases
  --no-shrink          report a difference without shrinking the sequence
  --first              stop at the first difference`;

/** Parses `process.argv`. Throws on a usage error, and exits the process after printing the help. */
export function parseOptions(argv: readonly string[]): Options {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const { values } = parseArgs({
    args: argv.slice(2),
    options: {
      seed: text,
      minutes: text,
      sequences: text,
      against: text,
      "cases-only": flag,
      "no-cases": flag,
      "no-save": flag,
      "no-shrink": flag,
      first: flag,
      help: { ...flag, short: "h" },
    },
  });
  if (values.help === true) {
    process.stdout.write(`${usage}\n`);
    process.exit(0);
  }
  return {
    seed: parseNumber("--seed", values.seed, Date.now() % 1_000_000),
    minutes: parseNumber("--minutes", values.minutes, 1),
    sequences: parseNumber("--sequences", values.sequences, Infinity),
    against: values.against?.split(" ").filter((arg) => arg !== "") ?? null,
    casesOnly: values["cases-only"] === true,
    replayCases: values["no-cases"] !== true,
    // Do not save differences found with --against, because that server may be deliberately faulty.
    save: values["no-save"] !== true && values.against === undefined,
    stopAtFirst: values.first === true,
    shrink: values["no-shrink"] !== true,
  };
}

function parseNumber(option: string, text: string | undefined, fallback: number): number {
  const value = Number(text ?? fallback);
  if (text === "" || Number.isNaN(value)) throw new Error(`${option} is not a number`);
  return value;
}
