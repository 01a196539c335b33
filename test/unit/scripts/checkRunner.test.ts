import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { skipUnless } from "../../harness/platform.ts";
import { waitFor } from "../../harness/poll.ts";

const pass = "echo 2 passed, 0 failed";

/** Runs the real scripts in a repository that has its own table. */
describe(".ci/run and npm run nightly", () => {
  let dir: string;
  let root: string;
  let env: NodeJS.ProcessEnv;

  function commit(files: Record<string, string>): void {
    for (const [path, text] of Object.entries(files)) writeFileSync(join(root, path), text);
    const git = "git -c user.name=a -c user.email=a@example.com";
    execFileSync("sh", ["-c", `git add . && ${git} commit -qm change`], { cwd: root, env });
  }

  /** `$SHARE` in a row is replaced like a scaled size. */
  function setTable(...rows: string[]): void {
    commit({
      "scripts/checks/table.mjs": `import { parseRows } from "./realTable.mjs";
        export const listChecks = (env = {}) =>
          parseRows(${JSON.stringify(rows.join("\n"))}.replaceAll("$SHARE", env.SHARE ?? "100"));`,
    });
  }

  function run(commandLine: string, variables = {}): { status: number | null; output: string } {
    const script = `nightly() { node scripts/checks/main.mjs nightly "$@"; }; ${commandLine} 2>&1`;
    const options = { cwd: root, env: { ...env, ...variables }, encoding: "utf8" } as const;
    const { status, stdout } = spawnSync("bash", ["-c", script], options);
    return { status, output: stdout };
  }

  /** A command that passes, and records that it ran. */
  const trace = (name: string): string => `echo ${name} >>../trace; ${pass}`;

  function takeTrace(): string {
    const text = readFileSync(join(dir, "trace"), "utf8");
    writeFileSync(join(dir, "trace"), "");
    return text.trim().replaceAll("\n", " ");
  }

  before(function () {
    skipUnless(this, "signals");
    if (spawnSync("git", ["--version"]).status === 0) return;
    process.stdout.write("skipped: git is not installed\n");
    this.skip();
  });

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-checks-"));
    root = join(dir, "checkout");
    env = { PATH: process.env["PATH"], HOME: dir, TMPDIR: dir, GIT_CONFIG_NOSYSTEM: "1" };
    for (const path of [".ci", "scripts/checks", "scripts/commands.mjs"])
      cpSync(path, join(root, path), { recursive: true });
    renameSync(join(root, "scripts/checks/table.mjs"), join(root, "scripts/checks/realTable.mjs"));
    mkdirSync(join(root, "src"));
    writeFileSync(join(dir, "trace"), "");
    execFileSync("git", ["init", "-q"], { cwd: root, env });
    commit({
      "package.json": '{ "scripts": { "moved": "tsx compat/moved.ts" } }',
      "scripts/bundle.mjs": "",
      "scripts/buildIfNeeded.mjs": "",
    });
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  it("selects by tier, group, name and pattern, and runs the phases in order", () => {
    setTable(
      `4/kill | 1 | code | | ${trace("kill")}`,
      `1/test | 1 | code | | ${trace("test")}`,
      `heavy/soak | 1 | code | | ${trace("soak")}`,
      `kill/loop | 1 | code | | ${trace("loop")}`,
    );
    expect(run(".ci/run").output).to.match(/\n4 passed, 0 failed, 0 skipped\n$/);
    expect(takeTrace()).to.equal("test kill");
    for (const [commandLine, expectedTrace] of [
      ["nightly", "loop"],
      ["nightly kill", "loop"],
      [".ci/run kill", "kill"],
      [".ci/run heavy", "soak"],
      [".ci/run 'k*' 1", "test kill"],
      [".ci/run heavy/soak", "soak"],
      [".ci/run --all", "test kill loop soak"],
    ])
      expect([run(commandLine).status, takeTrace()], commandLine).to.deep.equal([0, expectedTrace]);
  });

  it("runs the release groups beside the others, except for a check that rebuilds dist", () => {
    // Each end of the pipe waits for the other.
    execFileSync("mkfifo", [join(dir, "pipe")]);
    setTable(
      `packages/managers | 1 | code | | ${trace("managers")}`,
      `kill/loop | 0.1 | code | | cat ../pipe && ${trace("both")}`,
      `systems/kafka | 0.1 | code | | echo >../pipe && ${trace("both")}`,
    );
    expect([run(".ci/run --all").status, takeTrace()]).to.deep.equal([0, "both both managers"]);
  });

  it("runs nothing if a name or an option is unknown", () => {
    setTable(`kill/loop | 1 | code | | ${trace("loop")}`);
    for (const commandLine of ["nightly kill ensembel", "nightly ''", ".ci/run loop", "nightly --resum"])
      expect([run(commandLine).status, takeTrace()], commandLine).to.deep.equal([2, ""]);
  });

  it("passes a check only if it exits with 0 in time, and counts passes and no failure", () => {
    const cases = {
      plain: [pass, "2 passed, 0 failed"],
      mocha: ["printf '1 passed, 7 failed\\n  3 passing (1 s)\\n  1 pending\\n'", "3 passed, 0 failed"],
      "mocha-failing": ["printf '  3 passing (1 s)\\n  1 pending\\n  2 failing\\n'", "3 passed, 2 failed"],
      pytest: ["echo 16 passed in 10.73s", "16 passed, 0 failed"],
      silent: ["true", "0 passed, 1 failed"],
      empty: ["echo 0 passed, 0 failed", "0 passed, 1 failed"],
      "skips-itself": ["echo skipped: a download failed; echo 0 passed, 0 failed", "0 passed, 1 failed"],
      "exit-code": [`${pass}; exit 3`, "2 passed, 1 failed"],
      "exit-code-0": ["echo 2 passed, 4 failed", "2 passed, 4 failed"],
      killed: [`${pass}; kill -KILL $$`, "2 passed, 1 failed"],
    };
    setTable(
      ...Object.entries(cases).map(([name, [command]]) => `2/${name} | 1 | code | | ${command}`),
      `2/hangs | 0.001 | code | | trap 'exit 0' TERM; sleep 600 & wait`,
    );
    const { status, output } = run(".ci/run");
    for (const [name, [, totals]] of Object.entries(cases))
      expect(output).to.include(`-- ${name}: ${totals}`);
    expect(output).to.include("stopped at its limit of 0.001 minutes\n-- hangs: 0 passed, 1 failed");
    expect(output).to.match(/\n30 passed, 12 failed, 0 skipped\n$/);
    expect(status).to.equal(1);
  });

  it("skips a check for a missing outside tool, but fails it for a missing file", () => {
    setTable(
      `2/tool | 1 | code | git-history | ${trace("tool")}`,
      `2/optional | 1 | code | git-history? | echo skipped: one part; ${trace("optional")}`,
      "3/file | 1 | code | git-history | node compat/gone.mjs",
      "3/script | 1 | code | git-history | npm run moved",
      "3/no-script | 1 | code | git-history | npm run gone",
    );
    rmSync(join(root, ".git"), { recursive: true });
    const skipped = run(".ci/run 2");
    expect(skipped.output).to.include(
      "== skipped\ntool: needs a clone with the full Git history\noptional: one part\n",
    );
    expect(skipped.output).to.match(/\n2 passed, 0 failed, 2 skipped\n$/);
    expect([skipped.status, takeTrace()]).to.deep.equal([0, "optional"]);
    const failed = run(".ci/run 3");
    for (const name of ["compat/gone.mjs", "compat/moved.ts", "the npm script gone"])
      expect(failed.output).to.include(`${name} does not exist`);
    expect(failed.output).to.match(/\n0 passed, 3 failed, 0 skipped\n$/);
  });

  it("stops its checks when it is interrupted, and resumes with those that have not passed", async () => {
    setTable(
      `a/passes | 1 | code | | ${trace("passes")}`,
      `a/fails | 1 | code | | ${trace("fails")}; test -e ../pid`,
      `a/long | 1 | code | | ${trace("long")}; test -e ../pid || { sleep 600 & echo $! >../new; mv ../new ../pid; wait; }`,
      `a/later | 1 | code | | ${trace("later")}`,
    );
    const args = ["scripts/checks/main.mjs", "nightly"];
    const runner = spawn(process.execPath, args, { cwd: root, env, stdio: "ignore" });
    await waitFor("the long check", () => existsSync(join(dir, "pid")), {
      timeoutMs: 15_000,
      intervalMs: 20,
    });
    runner.kill("SIGINT");
    expect(await once(runner, "exit")).to.deep.equal([130, null]);
    const pid = readFileSync(join(dir, "pid"), "utf8").trim();
    expect(run(`ps -o stat= -p ${pid}`).output).to.match(/^\s*(?:Z|$)/);
    expect(takeTrace()).to.equal("passes fails long");
    const { status, output } = run(".ci/run --status");
    expect(output).to.match(
      /passed\n {2}a\/passes\n== failed\n {2}a\/fails .*\n== not run\n {2}a\/long {2}a\/later\n/,
    );
    expect(status).to.equal(1);

    expect(run("nightly --resume").output).to.match(/\n8 passed, 0 failed, 0 skipped\n$/);
    expect(takeTrace()).to.equal("fails long later");
    expect(run(".ci/run --status")).to.deep.include({ status: 0 });
    expect(run(".ci/run --status").output).to.include("a/fails (earlier failures: 1)");
    run("nightly");
    expect(takeTrace()).to.equal("passes fails long later");
  });

  it("keeps the results of checks that read no documentation when only documentation changes", () => {
    setTable(`2/code | 1 | code | | ${trace("code")}`, `2/docs | 1 | docs | | ${trace("docs")}`);
    const resume = () => (run(".ci/run --resume"), takeTrace());
    expect([resume(), resume()]).to.deep.equal(["code docs", ""]);
    writeFileSync(join(root, "src/README.md"), "new");
    expect([resume(), resume()]).to.deep.equal(["docs", "docs"]);
    commit({});
    expect([resume(), resume()]).to.deep.equal(["docs", ""]);
    commit({ "src/main.ts": "new" });
    expect(resume()).to.equal("code docs");
  });

  it("saves no result that does not describe a commit", () => {
    setTable(
      `2/plain | 1 | code | | ${pass}`,
      `2/edits | 1 | code | | echo >>package.json; git checkout -q package.json; ${pass}`,
    );
    writeFileSync(join(root, "src/new.ts"), "");
    expect(run(".ci/run plain").output).to.include("because src/new.ts is not committed");
    renameSync(join(root, "src/new.ts"), join(root, ".mocharc.cjs"));
    expect(run(".ci/run plain").output).to.include("because .mocharc.cjs is not committed");
    rmSync(join(root, ".mocharc.cjs"));
    expect(run(".ci/run plain", { ZABRA_PROGRAM: "other" }).output).to.include("ZABRA_PROGRAM is set");
    expect(run(".ci/run edits").output).to.include("edits is not saved");
    expect(run(".ci/run --status").output).to.include(
      "checks: 0 passed, 0 passed in part, 0 failed, 2 not run",
    );
  });

  it("takes over a pass only for a run of the same size or a shorter one", () => {
    setTable(`a/loop | 1 | code | | ${trace("$SHARE")}`);
    const resume = (variables = {}) => (run("nightly --resume", variables), takeTrace());
    expect([resume({ SHARE: "10" }), resume({ SHARE: "10" })]).to.deep.equal(["10", ""]);
    const { status, output } = run("nightly --status");
    expect(output).to.include("== passed in part\n  a/loop (SHARE=10)");
    expect(status).to.equal(1);
    appendFileSync(join(dir, ".cache/zabra/checks.jsonl"), '\n{"name":"an incomplete li');
    expect([resume(), resume({ SHARE: "20" })]).to.deep.equal(["100", ""]);
    expect([resume({ SHARE: "500" }), resume({ SHARE: "200" })]).to.deep.equal(["500", ""]);
  });

  it("keeps a failure until a run of the same size passes", () => {
    setTable(`a/loop | 1 | code | | ${pass}; test $SHARE = 1`);
    expect(run("nightly; SHARE=1 nightly; nightly --status").output).to.match(/== failed\n {2}a\/loop /);
  });

  it("saves the results after a check has left a new file", () => {
    setTable("a/fails | 1 | code | | touch src/case.json", `a/later | 1 | code | | ${pass}`);
    const { output } = run("nightly; rm src/case.json; nightly --status");
    expect(output).to.include("checks: 1 passed, 0 passed in part, 1 failed, 0 not run");
  });

  it("repeats a check that has skipped a part", () => {
    setTable(`a/parts | 1 | code | | test -e ../tool || echo skipped: no tool; ${trace("parts")}`);
    expect(run("nightly; nightly --status").output).to.include("in part\n  a/parts (skipped no tool)");
    expect(run("touch ../tool; nightly --resume; nightly --resume; nightly --status").status).to.equal(0);
    expect(takeTrace()).to.equal("parts parts");
  });

  it("leaves no check running if the runner is killed", async () => {
    setTable("a/long | 1 | code | | echo $$ >../new; mv ../new ../pid; sleep 600");
    const runner = spawn(process.execPath, ["scripts/checks/main.mjs", "nightly"], {
      cwd: root,
      env,
      stdio: "ignore",
    });
    await waitFor("the check", () => existsSync(join(dir, "pid")), { timeoutMs: 15_000, intervalMs: 20 });
    runner.kill("SIGKILL");
    const isGone = () => /^\s*(?:Z|$)/.test(run("ps -o stat= -p $(cat ../pid)").output);
    await waitFor("the check to end", isGone, { timeoutMs: 15_000, intervalMs: 20 });
  });

  it("runs no check on the build of another commit, even after the install check", () => {
    setTable(`1/install | 1 | code | | ${trace("install")}`, `2/later | 1 | code | | ${trace("later")}`);
    // Only a full build notices that this commit does not build.
    commit({ "scripts/bundle.mjs": "process.exit(1);" });
    const { status, output } = run(".ci/run");
    expect(output).to.match(/the build failed[^]*\n2 passed, 1 failed, 0 skipped\n$/);
    expect([status, takeTrace()]).to.deep.equal([1, "install"]);
  });

  it("keeps the failure of a longer run after the default size has passed", () => {
    setTable(`a/loop | 1 | code | | ${pass}; test $SHARE = 100`);
    const { status, output } = run("SHARE=700 nightly; nightly; nightly --status");
    expect(output).to.include("to repeat it: SHARE=700 .ci/run a/loop");
    expect(output).to.match(/== failed\n {2}a\/loop /);
    expect(status).to.equal(1);
  });
});
