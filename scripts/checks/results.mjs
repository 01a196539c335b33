// @ts-check
// Saves the result of each check with the commit that it belongs to, and reports the results of a commit.
// The results are in the user's cache directory, so all clones on a machine share them.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { listChecks } from "./table.mjs";

/**
 * @typedef {import("./table.mjs").Check} Check
 *
 * @typedef {object} Inputs The committed files that a check reads.
 * @property {string} commit
 * @property {string} hash Equal for two commits if the check reads the same files in both.
 *
 * @typedef {object} Outcome
 * @property {number} passed
 * @property {number} failed
 * @property {string[]} skippedParts
 * @property {number} seconds
 * @property {string} logFile Exists only after a failure.
 *
 * @typedef {Inputs & Outcome & { name: string, command: string, size: string }} Result `size` lists the
 *   variables that changed the command, such as "SHARE=10", and is empty for the full check.
 */

const resultsFile = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "zabra", "checks.jsonl");
const documentationPattern = /^(?:docs|spec)\/|\.md$/;

/** Variables that make checks test something other than what the table says. */
const overridingVariables = (
  "APACHE_PROPS APACHE_VERSION ENSEMBLE FIRST_SEED JAVA_CLIENT REWRITE SEED SEEDS SINGLE_FILE ZABRA " +
  "ZABRA_PROGRAM ZK_JAVA_PROPS ZK_LAUNCH ZK_PROPS"
).split(" ");

/**
 * Returns the inputs of the checks that do or do not read documentation, or the reason why their results
 * would belong to no commit.
 *
 * @param {string} root
 * @param {boolean} readsDocs
 * @returns {Inputs | string}
 */
export function readInputs(root, readsDocs) {
  const [head, tree, changes] = [
    ["rev-parse", "HEAD"],
    ["ls-tree", "-rz", "HEAD"],
    ["--no-optional-locks", "status", "-z", "--no-renames", "--untracked-files=all"],
  ].map((args) => {
    const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8", maxBuffer: 1 << 28 });
    return status === 0 ? stdout.split("\0").filter(Boolean) : undefined;
  });
  // Without .git, Git would describe an enclosing repository.
  if (!existsSync(join(root, ".git")) || !head || !tree || !changes) return "Git cannot read this directory";
  /** @type {(path: string) => boolean} */
  const isRead = (path) => readsDocs || !documentationPattern.test(path);
  // An untracked file at the top, such as the redirected output of a run, is no input.
  const changedPath = changes
    .filter((change) => !/^\?\? [^/]+$/.test(change))
    .map((change) => change.slice(3))
    .find(isRead);
  if (changedPath !== undefined) return `${changedPath} is not committed`;
  const variable = overridingVariables.find((name) => process.env[name]);
  if (variable !== undefined) return `the variable ${variable} is set`;
  const entries = tree.filter((entry) => isRead(entry.slice(entry.indexOf("\t") + 1)));
  return { commit: head[0].trim(), hash: createHash("sha256").update(entries.join("\0")).digest("hex") };
}

/**
 * @param {Check} check
 * @param {Inputs} inputs
 * @param {Outcome} outcome
 * @returns {void}
 */
export function saveResult({ name, command }, inputs, outcome) {
  const isFull = listChecks().some((check) => check.name === name && check.command === command);
  const variables = ["SHARE", "DIFF_MINUTES"].filter((variable) => process.env[variable]);
  const size = isFull ? "" : variables.map((variable) => `${variable}=${process.env[variable]}`).join(" ");
  mkdirSync(dirname(resultsFile), { recursive: true });
  // The leading line break ends a line that a crash has left incomplete.
  appendFileSync(resultsFile, `\n${JSON.stringify({ name, command, size, ...inputs, ...outcome })}`);
}

/** The saved results that apply to a checkout. */
export class SavedResults {
  /** @type {Result[]} */
  #results;
  #codeInputs;
  #allInputs;

  /** @param {string} root */
  constructor(root) {
    const lines = existsSync(resultsFile) ? readFileSync(resultsFile, "utf8").split("\n") : [];
    this.#results = lines.flatMap((line) => {
      try {
        return JSON.parse(line) ?? [];
      } catch {
        return [];
      }
    });
    this.#codeInputs = readInputs(root, false);
    this.#allInputs = readInputs(root, true);
  }

  /**
   * Returns the inputs at the time when this object was created.
   *
   * @param {Pick<Check, "readsDocs">} check
   * @returns {Inputs | string}
   */
  getInputs({ readsDocs }) {
    return readsDocs ? this.#allInputs : this.#codeInputs;
  }

  /**
   * Returns the check's failures, and the passes since its last failure, oldest first.
   *
   * @param {Check} check
   * @returns {{ failures: Result[], passes: Result[] }}
   */
  #find(check) {
    const inputs = this.getInputs(check);
    const results = this.#results.filter(
      ({ name, hash }) => name === check.name && typeof inputs !== "string" && hash === inputs.hash,
    );
    const lastFailureIndex = results.findLastIndex(({ failed }) => failed > 0);
    return {
      failures: results.filter(({ failed }) => failed > 0),
      passes: results.slice(lastFailureIndex + 1),
    };
  }

  /**
   * Returns a pass of the full check, or of the same command.
   *
   * @param {Check} check
   * @returns {Result | undefined}
   */
  findPass(check) {
    return this.#find(check).passes.findLast(({ size, command }) => size === "" || command === check.command);
  }

  /**
   * Lists the checks that have passed, failed and not run.
   *
   * @param {readonly Check[]} checks
   * @returns {{ text: string, hasAllPassed: boolean }}
   */
  formatStatus(checks) {
    /** @type {Record<"passed" | "failed" | "not run", string[]>} */
    const entries = { passed: [], failed: [], "not run": [] };
    for (const check of checks) {
      const { failures, passes } = this.#find(check);
      const pass = this.findPass(check) ?? passes.at(-1);
      if (pass !== undefined) {
        const notes = [
          pass.size === "" ? [] : `with ${pass.size}`,
          pass.skippedParts.length === 0 ? [] : `skipped parts: ${pass.skippedParts.length}`,
          failures.length === 0 ? [] : `earlier failures: ${failures.length}`,
        ].flat();
        entries.passed.push(notes.length === 0 ? check.name : `${check.name} (${notes.join(", ")})`);
      } else if (failures.length > 0) entries.failed.push(`${check.name} (${failures.at(-1)?.logFile})`);
      else entries["not run"].push(check.name);
    }
    const lines = [
      this.#formatHeading(),
      ...Object.entries(entries).flatMap(([state, names]) => (names.length === 0 ? [] : wrap(state, names))),
      `checks: ${Object.entries(entries)
        .map(([state, names]) => `${names.length} ${state}`)
        .join(", ")}`,
    ];
    return { text: `${lines.join("\n")}\n`, hasAllPassed: entries.passed.length === checks.length };
  }

  #formatHeading() {
    if (typeof this.#codeInputs === "string") return `No saved result applies, because ${this.#codeInputs}.`;
    const heading = `Results for commit ${this.#codeInputs.commit.slice(0, 8)}`;
    return typeof this.#allInputs === "string"
      ? `${heading}. None applies to the checks that read documentation, because ${this.#allInputs}.`
      : `${heading}:`;
  }
}

/**
 * @param {string} heading
 * @param {readonly string[]} entries
 * @returns {string[]}
 */
function wrap(heading, entries) {
  const lines = [`== ${heading}`];
  for (const entry of entries)
    if (lines.length > 1 && `${lines.at(-1)}  ${entry}`.length <= 110)
      lines[lines.length - 1] += `  ${entry}`;
    else lines.push(`  ${entry}`);
  return lines;
}
