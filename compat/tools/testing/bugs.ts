/**
 * Reproduces known bugs in client libraries, each with one test and one fault injected by `zabra dev`.
 *
 *   npx tsx compat/tools/testing/bugs.ts [filter…]
 *
 * The tests assert the correct behavior, so they must fail with `failurePattern` on an affected library
 * version and pass on a fixed version. Arguments select runs by title.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { printTotals, report } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";

interface TestRun {
  readonly title: string;
  /** The command to run, relative to compat/tools/testing. */
  readonly command: readonly string[];
  /** Expected failure output. If unset, the test is expected to pass. */
  readonly failurePattern?: RegExp;
}

const testRuns: readonly TestRun[] = [
  {
    title: "kazoo 2.6.1 reports a disconnected session as expired",
    command: ["python/run", "--kazoo", "2.6.1", "integrations/client-bugs/session_374.py"],
    failurePattern: /^E .*SessionExpiredError/m,
  },
  {
    title: "kazoo 2.11.0 waits for a disconnected session to reconnect",
    command: ["python/run", "integrations/client-bugs/session_374.py"],
  },
  {
    title: "kazoo 2.11.0 loses one-time watches on a disconnect",
    command: ["python/run", "integrations/client-bugs/watch_151.py"],
    failurePattern: /AssertionError: only the recipe hears of the change/,
  },
  {
    title: "go-zookeeper/zk 1.0.2 hangs in a pending call when the client is closed",
    command: ["go/run", "--zk", "v1.0.2", "-run", "TestClose"],
    failurePattern: /close_79_test.go:\d+: the call hangs although its client is closed/,
  },
  {
    title: "go-zookeeper/zk 1.0.4 returns from a pending call when the client is closed",
    command: ["go/run", "-run", "TestClose"],
  },
  {
    title: "go-zookeeper/zk 1.0.4 leaves an orphaned lock node",
    command: ["go/run", "-run", "TestALock"],
    failurePattern: /lock_229_test.go:\d+: nobody has the lock, and nobody can get it/,
  },
  {
    title: "Curator 1.1.9 leaves an orphaned lock node",
    command: ["java/run", "--curator", "com.netflix.curator:1.1.9", "FailedLockTest"],
    failurePattern: /AssertionFailedError: nobody has the lock, and nobody can get it/,
  },
  {
    title: "Curator 1.1.12 leaves no orphaned lock node",
    command: ["java/run", "--curator", "com.netflix.curator:1.1.12", "FailedLockTest"],
  },
  {
    title: "Curator 5.5.0 elects two leaders after a session expires",
    command: ["java/run", "--curator", "org.apache.curator:5.5.0", "LeaderTest"],
    failurePattern: /AssertionFailedError: two lead/,
  },
  {
    title: "Curator 5.9.0 elects only one leader after a session expires",
    command: ["java/run", "LeaderTest"],
  },
  {
    title: "node-zookeeper-client 1.1.3 does not detect an unresponsive server",
    command: ["node/run", "silence13.mjs"],
    failurePattern: /^ok 1 [^]*^not ok 2 [^]*its session has expired, and it believes that it is connected/m,
  },
];

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const filters = process.argv.slice(2);
for (const { title, command, failurePattern } of testRuns) {
  if (filters.length > 0 && !filters.some((filter) => title.includes(filter))) continue;
  const [program, ...args] = command;
  const { status, stdout, stderr } = spawnSync(join(repoRoot, "compat/tools/testing", program), args, {
    cwd: repoRoot,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
  });
  const output = `${stdout}${stderr}`;
  const skipMatch = /^skipped: (.*)$/m.exec(output);
  if (skipMatch !== null) {
    print(`skip ${title}: ${skipMatch[1]}`);
    continue;
  }
  const hasExpectedOutcome =
    failurePattern === undefined ? status === 0 : status !== 0 && failurePattern.test(output);
  report(hasExpectedOutcome, hasExpectedOutcome ? title : `${title}: exit code ${status}\n${output}`);
}
process.exitCode = printTotals();
