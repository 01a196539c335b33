/* The commands and options that `--help` lists. */
import { listRetainedNames, readBaseline, splitNames, type Reference } from "../support/baseline.ts";
import { assertMatches, check } from "../support/checks.ts";
import { run } from "../support/processes.ts";

const { options }: Reference = readBaseline("reference");

for (const [command, flags] of Object.entries(options))
  await check(`${command} --help lists every documented option`, async () => {
    const { code, stdout } = await run([...splitNames(command).slice(1), "--help"]);
    const words = stdout.split(/[^\w-]+/);
    assertMatches([code, listRetainedNames(command, flags).filter((flag) => !words.includes(flag))], [0, []]);
  });
