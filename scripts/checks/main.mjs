// @ts-check
// The command line of `.ci/run` (first argument "ci") and `npm run nightly` (first argument "nightly").
// These scripts use no dependency, because they also run before `npm ci`.
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { runMain, UserError } from "../commands.mjs";
import { SavedResults } from "./results.mjs";
import { Runner } from "./runner.mjs";
import { listChecks } from "./table.mjs";

/** @typedef {import("./table.mjs").Check} Check */

const usage = `Usage: .ci/run [OPTION]... [TIER | NAME | PATTERN]...
       npm run nightly -- [OPTION]... [GROUP | NAME | PATTERN]...

Runs the selected checks, or all of the command's checks. Each result is saved with its commit.

  --resume  do not repeat the checks that have passed on this commit
  --status  show which checks have passed, failed and not run on this commit, and exit with 1 unless all passed
  --list    list the checks with their groups, time limits and commands
  --all     select from the whole table, including the groups that run only for a release
  --jobs    print the checks as a JSON list of jobs for GitHub Actions

  .ci/run 1 2                            run tiers 1 and 2
  .ci/run golden-wire 'suite-*'          run one check, and the checks whose names match
  SHARE=500 npm run nightly -- ensemble  run one group, with loops that are five times as long
  .ci/run --all --resume                 run everything that has not passed on this commit

SHARE scales the durations and seed counts of the loops outside the tiers, in percent (default: 100).
`;

/** GitHub stops a job after 360 minutes. The rest is for installing tools and uploading logs. */
const maxJobMinutes = 330;

/**
 * @param {readonly Check[]} table
 * @param {readonly Check[]} ownChecks The checks that groups and patterns select from.
 * @param {readonly string[]} selectors
 * @returns {Check[]}
 */
function selectChecks(table, ownChecks, selectors) {
  const selected = selectors.flatMap((selector) => {
    const escaped = selector.replace(/[.+^${}()|[\]\\]/g, "\\$&");
    const pattern = new RegExp(`^${escaped.replaceAll("*", ".*").replaceAll("?", ".")}$`);
    const matches = ownChecks.filter(({ group, name }) => group === selector || pattern.test(name));
    if (matches.length === 0)
      matches.push(...table.filter(({ group, name }) => name === selector || group === selector));
    if (matches.length === 0) throw new UserError(`no check or group is named '${selector}'; see --list`);
    return matches;
  });
  return table.filter((check) => (selectors.length === 0 ? ownChecks : selected).includes(check));
}

/**
 * Splits the checks into jobs that end in time even if every check reaches its limit.
 *
 * @param {readonly Check[]} checks
 * @returns {{ name: string, checks: string }[]}
 */
function planJobs(checks) {
  /** @type {Check[][]} */
  const jobs = [];
  let minutes = Infinity;
  for (const check of checks) {
    if (check.limitMinutes > maxJobMinutes)
      throw new UserError(`the limit of ${check.name} exceeds ${maxJobMinutes} minutes; split the check`);
    minutes += check.limitMinutes;
    if (minutes > maxJobMinutes) {
      jobs.push([]);
      minutes = check.limitMinutes;
    }
    jobs[jobs.length - 1].push(check);
  }
  return jobs.map((job) => ({
    name: job.length === 1 ? job[0].name : `${job[0].name} to ${job[job.length - 1].name}`,
    checks: job.map(({ name }) => name).join(" "),
  }));
}

/**
 * @param {readonly Check[]} checks
 * @returns {string}
 */
function formatList(checks) {
  const rows = checks.map(({ group, name, limitMinutes, command }) => [
    group,
    name,
    `${limitMinutes}`,
    command,
  ]);
  return [["group", "name", "minutes", "command"], ...rows]
    .map(
      ([group, name, minutes, command]) =>
        `${group.padEnd(13)} ${name.padEnd(29)} ${minutes.padStart(7)}  ${command}\n`,
    )
    .join("");
}

async function main() {
  const flag = /** @type {const} */ ({ type: "boolean", default: false });
  const { values, positionals } = parseArgs({
    options: { resume: flag, status: flag, list: flag, all: flag, jobs: flag, help: { ...flag, short: "h" } },
    allowPositionals: true,
  });
  if (values.help) return void process.stdout.write(usage);
  const root = fileURLToPath(new URL("../..", import.meta.url));
  process.chdir(root);
  const [command, ...selectors] = positionals;
  // The status describes the default sizes, and covers the whole table unless checks are selected.
  const table = listChecks(values.status ? {} : process.env);
  const isAll = values.all || (values.status && selectors.length === 0);
  const ownChecks = table.filter(({ schedule }) => isAll || schedule === command);
  const checks = selectChecks(table, ownChecks, selectors);
  if (values.list) process.stdout.write(formatList(checks));
  else if (values.jobs) process.stdout.write(`${JSON.stringify(planJobs(checks))}\n`);
  else if (values.status) {
    const { text, hasAllPassed } = new SavedResults(root).formatStatus(checks);
    process.stdout.write(text);
    process.exitCode = hasAllPassed ? 0 : 1;
  } else process.exitCode = await new Runner(root).run(checks, values.resume);
}

// Exit code 1 means that a check or the build failed, and 2 that the command or the table is invalid.
await runMain(main, 2);
