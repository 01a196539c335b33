// @ts-check
// Saves the result of each check with the commit that it belongs to, and reports the results of a commit.
// The results are in the user's cache directory, so all clones on a machine share them.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, lstatSync, mkdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { listChecks } from "./table.mjs";

/**
 * @typedef {import("./table.mjs").Check} Check
 *
 * @typedef {object} Inputs The committed files that a check reads.
 * @property {string} commit
 * @property {string} hash Equal for two commits if the check reads the same files in both.
 * @property {string[]} paths
 *
 * @typedef {object} Outcome
 * @property {number} passed
 * @property {number} failed
 * @property {string[]} skippedParts
 * @property {number} seconds
 * @property {string} logFile Exists only after a failure.
 *
 * @typedef {Omit<Inputs, "paths"> & Outcome & { name: string, share: number }} Result
 */

const resultsFile = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "zabra", "checks.jsonl");
const states = /** @type {const} */ (["passed", "passed in part", "failed", "not run"]);
const documentationPattern = /^(?:docs|spec)\/|\.md$/;

/** Variables that make checks test something other than what the table says. */
const overridingVariables = (
  "APACHE_JVM APACHE_PROPS APACHE_VERSION ENSEMBLE FIRST_SEED JAVA_CLIENT MOCHA_OPTIONS REWRITE SEED SEEDS " +
  "SINGLE_FILE ZABRA ZABRA_PROGRAM ZK_JAVA_PROPS ZK_LAUNCH ZK_PROPS"
).split(" ");

/**
 * Returns the inputs of the checks that do or do not read documentation, or the reason why their results
 * would belong to no commit.
 *
 * @param {string} root
 * @param {boolean} readsDocs
 * @returns {Inputs | string}
 */
function readInputs(root, readsDocs) {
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
  // The redirected output of a run is no input.
  const changedPath = changes
    .filter((change) => !/^\?\? [^/]+\.(?:out|txt)$/.test(change))
    .map((change) => change.slice(3))
    .find(isRead);
  if (changedPath !== undefined) return `${changedPath} is not committed`;
  const variable = overridingVariables.find((name) => process.env[name]);
  if (variable !== undefined) return `the variable ${variable} is set`;
  /** @type {(entry: string) => string} */
  const getPath = (entry) => entry.slice(entry.indexOf("\t") + 1);
  const entries = tree.filter((entry) => isRead(getPath(entry)));
  const hash = createHash("sha256").update(entries.join("\0")).digest("hex");
  return { commit: head[0].trim(), hash, paths: entries.map(getPath) };
}

/**
 * Returns the size of a check's loop in percent, which is 100 unless SHARE has changed its command.
 *
 * @param {Pick<Check, "name" | "command">} check
 * @returns {number}
 */
export function getShare({ name, command }) {
  const isDefault = listChecks().some((check) => check.name === name && check.command === command);
  return isDefault ? 100 : Number(process.env["SHARE"]);
}

/** The saved results that apply to a checkout. */
export class SavedResults {
  /** @type {Result[]} */
  #results;
  #codeInputs;
  #allInputs;
  #root;
  /** The modification time of each input when this object was created. */
  #mtimeByPath;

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
    this.#root = root;
    const paths = [this.#codeInputs, this.#allInputs].flatMap((inputs) =>
      typeof inputs === "string" ? [] : inputs.paths,
    );
    this.#mtimeByPath = new Map(paths.map((path) => [path, this.#readMtime(path)]));
  }

  /** @param {string} path */
  #readMtime(path) {
    return lstatSync(join(this.#root, path), { throwIfNoEntry: false })?.mtimeMs;
  }

  /**
   * Saves a result if the check's inputs were committed. Throws if one of them has been written since this
   * object was created. Even if that change was reverted, the program may have been built from it.
   *
   * @param {Check} check
   * @param {Outcome} outcome
   * @returns {void}
   */
  save(check, outcome) {
    const inputs = this.getInputs(check);
    if (typeof inputs === "string") return;
    const { paths, commit, hash } = inputs;
    const changedPath = paths.find((path) => this.#readMtime(path) !== this.#mtimeByPath.get(path));
    if (changedPath !== undefined) throw new Error(`${changedPath} has been changed during the run`);
    const result = { name: check.name, share: getShare(check), commit, hash, ...outcome };
    mkdirSync(dirname(resultsFile), { recursive: true });
    // The leading line break ends a line that a crash has left incomplete.
    appendFileSync(resultsFile, `\n${JSON.stringify(result)}`);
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
   * Returns the check's failures, the last failure that no run of at least that size has passed since, and the passes
   * since the last failure, oldest first.
   *
   * @param {Check} check
   * @returns {{ failures: Result[], openFailure: Result | undefined, passes: Result[] }}
   */
  #find(check) {
    const inputs = this.getInputs(check);
    const results = this.#results.filter(
      ({ name, hash }) => name === check.name && typeof inputs !== "string" && hash === inputs.hash,
    );
    const failures = results.filter(({ failed }) => failed > 0);
    const openFailure = failures.findLast((failure) =>
      results
        .slice(results.indexOf(failure))
        .every((result) => result.failed > 0 || result.share < failure.share),
    );
    return {
      failures,
      openFailure,
      passes: results.slice(results.findLastIndex(({ failed }) => failed > 0) + 1),
    };
  }

  /**
   * Returns a pass of at least the check's size, in which no part was skipped.
   *
   * @param {Check} check
   * @returns {Result | undefined}
   */
  findPass(check) {
    return this.#find(check).passes.findLast(
      (pass) => pass.share >= getShare(check) && pass.skippedParts.length === 0,
    );
  }

  /**
   * @param {Check} check
   * @returns {{ state: (typeof states)[number], notes: string[] }}
   */
  #getStatus(check) {
    const { failures, openFailure, passes } = this.#find(check);
    if (openFailure !== undefined) return { state: "failed", notes: [openFailure.logFile] };
    const notes = failures.length === 0 ? [] : [`earlier failures: ${failures.length}`];
    if (this.findPass(check) !== undefined) return { state: "passed", notes };
    const pass = passes.at(-1);
    if (pass === undefined) return { state: "not run", notes };
    const skips = pass.skippedParts.map((part) => `skipped ${part}`);
    return {
      state: "passed in part",
      notes: [pass.share < 100 ? `SHARE=${pass.share}` : "", ...skips, ...notes].filter(Boolean),
    };
  }

  /**
   * Lists the checks that have passed, passed in part, failed and not run.
   *
   * @param {readonly Check[]} checks
   * @returns {{ text: string, hasAllPassed: boolean }}
   */
  formatStatus(checks) {
    const statuses = checks.map((check) => ({
      name: check.name,
      ...this.#getStatus(check),
    }));
    const lines = [this.#formatHeading()];
    const counts = [];
    for (const state of states) {
      const entries = statuses
        .filter((status) => status.state === state)
        .map(({ name, notes }) => (notes.length === 0 ? name : `${name} (${notes.join("; ")})`));
      if (entries.length > 0) lines.push(...wrap(state, entries));
      counts.push(`${entries.length} ${state}`);
    }
    lines.push(`checks: ${counts.join(", ")}`);
    return { text: `${lines.join("\n")}\n`, hasAllPassed: statuses.every(({ state }) => state === "passed") };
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
