// @ts-check
// Runs a selection of checks phase by phase, saves each result, and prints the totals.
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getShare, SavedResults } from "./results.mjs";
import { findMissingFile, runCheck } from "./runCheck.mjs";
import { findMissingTool, formatInstallCommand, listMissingPackages } from "./tools.mjs";

/**
 * @typedef {import("./table.mjs").Check} Check
 * @typedef {import("./results.mjs").Outcome} Outcome
 */

const setupLimitMinutes = 30;

/** @type {(text: string) => void} */
const print = (text) => void process.stdout.write(`${text}\n`);

/** @type {(file: string, lineCount: number) => string} */
const readTail = (file, lineCount) =>
  existsSync(file) ? readFileSync(file, "utf8").trimEnd().split("\n").slice(-lineCount).join("\n") : "";

/** @param {string} file */
const readJson = (file) => (existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : undefined);

/** Returns whether node_modules has the locked version of each dependency. */
function areDependenciesInstalled() {
  /** @type {[string, { version?: string, optional?: boolean }][]} */
  const lockedPackages = Object.entries(readJson("package-lock.json")?.packages ?? {});
  const installedPackages = readJson("node_modules/.package-lock.json")?.packages ?? {};
  return lockedPackages.every(
    ([path, { version, optional }]) =>
      path === "" || optional || installedPackages[path]?.version === version,
  );
}

export class Runner {
  #savedResults;
  #interruption = new AbortController();
  #scratchDir = "";
  /** @type {Map<Check, Outcome>} */
  #outcomes = new Map();
  /** @type {string[]} */
  #skips = [];
  #startedCount = 0;
  #pendingCount = 0;
  #installation = Promise.resolve();

  /** @param {string} root */
  constructor(root) {
    this.#savedResults = new SavedResults(root);
  }

  /**
   * Returns the exit code.
   *
   * @param {readonly Check[]} checks
   * @param {boolean} isResumed Whether to take over the passes that are saved for this commit.
   * @returns {Promise<number>}
   */
  async run(checks, isResumed) {
    const pendingChecks = checks.filter((check) => !(isResumed && this.#takeSavedPass(check)));
    this.#pendingCount = pendingChecks.length;
    const unsavedReason = pendingChecks
      .map((check) => this.#savedResults.getInputs(check))
      .find((inputs) => typeof inputs === "string");
    if (unsavedReason !== undefined) print(`warning: results will not be saved, because ${unsavedReason}`);

    this.#scratchDir = mkdtempSync(join(tmpdir(), "zabra-"));
    // Some checks run commands as another user.
    mkdirSync(join(this.#scratchDir, "tmp"));
    chmodSync(this.#scratchDir, 0o755);
    chmodSync(join(this.#scratchDir, "tmp"), 0o1777);
    for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => this.#interruption.abort());
    process.stdout.on("error", () => this.#interruption.abort());

    const otherChecks = pendingChecks.filter(({ name }) => name !== "install");
    await this.#runInOrder(
      pendingChecks.filter((check) => !otherChecks.includes(check)),
      false,
    );
    const { signal } = this.#interruption;
    if (otherChecks.length > 0 && !signal.aborted && !(await this.#build()) && !signal.aborted) {
      print("== the build failed, so the remaining checks did not run");
      return this.#finish(1);
    }
    const phases = ["first", "foreground", "packaging", "background", "last"];
    const [first, foreground, packaging, background, last] = phases.map((phase) =>
      otherChecks.filter((check) => check.phase === phase),
    );
    await this.#runInOrder(first, false);
    await Promise.all([
      this.#runInOrder(foreground, false),
      this.#runInOrder(packaging, false),
      this.#runInOrder(background, foreground.length + packaging.length > 0),
    ]);
    await this.#runInOrder(last, false);
    return this.#finish(0);
  }

  /**
   * @param {string} logFile
   * @param {boolean} hasLowPriority
   */
  #getOptions(logFile, hasLowPriority) {
    const env = {
      ...process.env,
      TMPDIR: join(this.#scratchDir, "tmp"),
      CI: "true",
      NPM_CONFIG_UPDATE_NOTIFIER: "false",
      NPM_CONFIG_FUND: "false",
      NPM_CONFIG_AUDIT: "false",
    };
    return { logFile, env, hasLowPriority, signal: this.#interruption.signal };
  }

  /**
   * Runs a command that checks depend on, with the limit and the signal handling of a check.
   *
   * @param {string} command
   * @returns {Promise<boolean>} Whether it succeeded.
   */
  async #runSetup(command) {
    const logFile = join(mkdtempSync(join(this.#scratchDir, "setup-")), "output.log");
    const step = { command: `${command} && echo 1 passed, 0 failed`, limitMinutes: setupLimitMinutes };
    const { failed } = await runCheck(step, this.#getOptions(logFile, false));
    if (failed > 0) print(readTail(logFile, 50));
    return failed === 0;
  }

  /** Nothing shows reliably what an existing build was made from, so a Git checkout is always built again. */
  #build() {
    const script = existsSync(".git")
      ? "rm -f dist/*.tsbuildinfo && node scripts/bundle.mjs"
      : "node scripts/buildIfNeeded.mjs";
    const command = areDependenciesInstalled() ? script : `npm ci && ${script}`;
    print("== building");
    return this.#runSetup(command);
  }

  /**
   * Installs one check's tools at a time, because apt-get does not wait for another instance.
   *
   * @param {Check} check
   */
  #installTools({ needs }) {
    this.#installation = this.#installation.then(async () => {
      const packages = this.#interruption.signal.aborted ? [] : listMissingPackages(needs);
      if (packages.length === 0) return;
      print(`== installing ${packages.join(" ")}`);
      await this.#runSetup(formatInstallCommand(packages));
    });
    return this.#installation;
  }

  /**
   * @param {Check} check
   * @returns {boolean}
   */
  #takeSavedPass(check) {
    const pass = this.#savedResults.findPass(check);
    if (pass === undefined) return false;
    this.#record(check, pass, `saved result of ${pass.commit.slice(0, 8)}`);
    return true;
  }

  /**
   * @param {readonly Check[]} checks
   * @param {boolean} hasLowPriority
   * @returns {Promise<void>}
   */
  async #runInOrder(checks, hasLowPriority) {
    const { signal } = this.#interruption;
    for (const check of checks) {
      if (signal.aborted) return;
      await this.#installTools(check);
      if (signal.aborted) return;
      this.#startedCount++;
      // A missing file fails even on a machine that could not run the check.
      const missingTool =
        findMissingFile(check.command) === undefined ? findMissingTool(check.needs) : undefined;
      if (missingTool !== undefined) {
        print(`-- ${check.name}: skipped: needs ${missingTool}`);
        this.#skips.push(`${check.name}: needs ${missingTool}`);
        continue;
      }
      const logFile = join(this.#scratchDir, `${check.name.replace("/", "-")}.log`);
      print(`== ${check.name} (${this.#startedCount} of ${this.#pendingCount}) writes to ${logFile}`);
      const outcome = await runCheck(check, this.#getOptions(logFile, hasLowPriority));
      if (signal.aborted) return;
      if (outcome.failed > 0) print(readTail(logFile, 200));
      this.#save(check, outcome);
      this.#record(check, outcome, `${outcome.seconds} s`);
    }
  }

  /**
   * @param {Check} check
   * @param {Outcome} outcome
   * @returns {void}
   */
  #save(check, outcome) {
    try {
      this.#savedResults.save(check, outcome);
    } catch (error) {
      print(`warning: the result of ${check.name} is not saved: ${/** @type {Error} */ (error).message}`);
    }
  }

  /**
   * @param {Check} check
   * @param {Outcome} outcome
   * @param {string} note
   * @returns {void}
   */
  #record(check, outcome, note) {
    this.#outcomes.set(check, outcome);
    this.#skips.push(...outcome.skippedParts.map((part) => `${check.name}: ${part}`));
    print(`-- ${check.name}: ${outcome.passed} passed, ${outcome.failed} failed (${note})`);
  }

  /**
   * @param {number} failed The number of failures that belong to no check.
   * @returns {number}
   */
  #finish(failed) {
    let passed = 0;
    for (const [check, outcome] of this.#outcomes) {
      passed += outcome.passed;
      failed += outcome.failed;
      if (outcome.failed === 0) continue;
      const prefix = getShare(check) === 100 ? "" : `SHARE=${getShare(check)} `;
      print(`== ${check.name} failed; to repeat it: ${prefix}.ci/run ${check.name}`);
      print(readTail(outcome.logFile, 15));
    }
    if (failed > 0) print(`logs and scratch files are kept in ${this.#scratchDir}`);
    else spawnSync("rm", ["-rf", this.#scratchDir]);
    if (this.#interruption.signal.aborted) {
      print("== interrupted; to continue, repeat the command with --resume");
      return 130;
    }
    if (this.#skips.length > 0) print(["== skipped", ...this.#skips].join("\n"));
    print(`${passed} passed, ${failed} failed, ${this.#skips.length} skipped`);
    return failed === 0 ? 0 : 1;
  }
}
