/**
 * Runs the shell examples in docs/backup.md exactly as written and verifies their effect, then does the same
 * for "Without Kubernetes" in docs/disaster-recovery.md: npx tsx compat/deployments/manual/backup.ts
 *
 * The examples use ports 2181 and 8080, so they run in a separate network namespace.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { enterNamespace } from "../../harness/networkNamespaces.ts";
import { zabraBin } from "../../harness/paths.ts";
import { ServerCommand } from "../../harness/serverCommand.ts";
import { readExamples, type Example } from "./commands.ts";
import { runScript, waitForAdminServer } from "./shell.ts";

/** The setup and the assertions for one example. */
interface Step {
  /** Text that the example must contain, which keeps the steps aligned with the page. */
  readonly marker: string;
  readonly prepare?: () => Promise<unknown>;
  /** Receives the example's standard output. */
  readonly verify: (output: string) => Promise<void> | void;
}

enterNamespace();
const dir = mkdtempSync(join(tmpdir(), "zabra-backup-guide-"));
mkdirSync(join(dir, "bin"));
symlinkSync(zabraBin, join(dir, "bin", "zabra"));
const context = { cwd: dir, env: { ...process.env, PATH: `${join(dir, "bin")}:${process.env["PATH"]}` } };
const superHash = createHash("sha1").update("super:secret").digest("base64");
writeFileSync(
  join(dir, "zoo.cfg"),
  `dataDir=${dir}/data\nclientPort=2181\nDigestAuthenticationProvider.superDigest=super:${superHash}\n`,
);
/** Carries the shell variables that the examples set from one example to the next. */
const variablesFile = join(dir, "variables.sh");
writeFileSync(variablesFile, "");

async function startServer(): Promise<ServerCommand> {
  const started = await ServerCommand.start(["zabra", "zoo.cfg"], context);
  await waitForAdminServer("localhost", context);
  return started;
}

let server = await startServer();

/** Asserts the data of each znode. Null means that the znode must not exist. */
async function assertZnodes(expected: Readonly<Record<string, string | null>>): Promise<void> {
  for (const [path, data] of Object.entries(expected))
    if (data === null) await assert.rejects(server.read(path), /NO_?NODE/i, `${path} exists`);
    else assert.equal(await server.read(path), data, path);
}

/** Returns the names of the backups, oldest first. */
function listBackups(): string[] {
  return readdirSync(join(dir, "backups")).toSorted();
}

/** Returns whether the backup whose path `zabra backup` printed contains transaction logs. */
function hasLogs(output: string): boolean {
  return readdirSync(join(dir, output.trim(), "version-2")).some((name) => name.startsWith("log."));
}

function assertMode(name: string, mode: number): void {
  assert.equal(statSync(join(dir, name)).mode & 0o777, mode, `mode of ${name}`);
}

const backupSteps: readonly Step[] = [
  {
    marker: "--from data",
    prepare: () => server.write("/saved", "one"),
    verify: (output) => {
      assert.equal(hasLogs(output), true);
      assertMode("backups", 0o700);
    },
  },
  { marker: "--quiet", verify: (output) => assert.deepEqual([output, listBackups().length], ["", 2]) },
  { marker: "--list", verify: (output) => assert.match(output, /^History 1 of 1.*\n( {2}backups.*\n){2}$/) },
  { marker: "> credentials", verify: () => assertMode("credentials", 0o600) },
  { marker: "zabra backup backups --auth-file", verify: (output) => assert.equal(hasLogs(output), false) },
  {
    marker: "zabra restore backups",
    prepare: async () => {
      await runScript("zabra shell set /saved two", context);
      await server.write("/unsaved", "one");
    },
    verify: () => assertZnodes({ "/saved": "one", "/unsaved": null }),
  },
  { marker: "deleteall /demo", verify: () => assertZnodes({ "/demo": null }) },
  { marker: "backup=$(", verify: () => assert.equal(listBackups().length, 4) },
  { marker: "zabra txnlog", verify: (output) => assert.match(output, /Z .* zxid 0x\w+ .*delete \/demo/) },
  {
    marker: "--time",
    prepare: () => server.write("/outside", "one"),
    verify: () => assertZnodes({ "/demo/config": "good", "/outside": "one" }),
  },
  { marker: "get /demo/config", verify: (output) => assert.match(output, /^good$/m) },
  { marker: "/commands/snapshot", verify: () => assert.ok(statSync(join(dir, "backup")).size > 0) },
  {
    marker: "/commands/restore",
    prepare: () => server.write("/after-snapshot", "one"),
    verify: () => assertZnodes({ "/demo/config": "good", "/after-snapshot": null }),
  },
  {
    marker: "cp -R",
    prepare: async () => {
      await runScript(`echo "backup=$(zabra backup backups --from data)" >> variables.sh`, context);
      await server.write("/after-backup", "one");
      await server.stop();
    },
    verify: async () => {
      server = await startServer();
      await assertZnodes({ "/demo/config": "good", "/after-backup": null });
    },
  },
  {
    marker: "zabra export",
    verify: () => {
      assert.match(readFileSync(join(dir, "demo.jsonl"), "utf8"), /"path":"\/demo\/config","data":"good"/);
      assertMode("demo.jsonl", 0o600);
    },
  },
  { marker: "zabra import", verify: () => assertZnodes({ "/demo/config": "better", "/saved": "one" }) },
  {
    marker: "--stable",
    prepare: () =>
      runScript(
        "zabra create -p /staging/url new; zabra create -p /prod/url old; zabra create /prod/obsolete x",
        context,
      ),
    verify: () => assert.match(readFileSync(join(dir, "config.json"), "utf8"), /"path":"\/url","data":"new"/),
  },
  {
    marker: "--dry-run",
    verify: async (output) => {
      assert.match(output, /^--- \/prod\/obsolete\n[^]*\n-old\n\+new\nexit code 22\n$/);
      await assertZnodes({ "/prod/url": "old", "/prod/obsolete": "x" });
    },
  },
  {
    marker: "--prune --yes",
    verify: () => assertZnodes({ "/prod/url": "new", "/prod/obsolete": null, "/staging/url": "new" }),
  },
];

const recoverySteps: readonly Step[] = [
  {
    marker: "--list",
    // Take a good backup, lose all data, and let the schedule back up the empty server.
    prepare: async () => {
      rmSync(join(dir, "backups"), { recursive: true });
      await runScript(`echo "backup=$(zabra backup backups --from data)" >> variables.sh`, context);
      await server.stop();
      rmSync(join(dir, "data"), { recursive: true });
      server = await startServer();
      await runScript("zabra backup backups --auth-file credentials --keep 1", context);
    },
    verify: (output) => assert.match(output, /^History 1 of 2.*\n.*EMPTY\nHistory 2 of 2.*\n.* znodes\n$/),
  },
  { marker: "zabra restore", verify: () => assertZnodes({ "/demo/config": "better", "/saved": "one" }) },
  {
    marker: "--delete-history",
    verify: async () =>
      assert.match(await runScript("zabra backup backups --list", context), /^History 1 of 1/),
  },
];

/** Runs a page's shell examples in order, each with its step. Examples that need Kubernetes are skipped. */
async function checkPage(page: string, steps: readonly Step[]): Promise<void> {
  const examples: readonly Example[] = readExamples(page).filter(
    ({ language, text }) => language === "sh" && !text.includes("kubectl "),
  );
  for (const [index, { line, text }] of examples.entries())
    await check(`${page}:${line} ${text.split("\n")[0]}`, async () => {
      const step = steps.at(index);
      assert.ok(step !== undefined && text.includes(step.marker), "the example has no matching step");
      await step.prepare?.();
      const saveVariables = "declare -p before backup login > variables.sh 2> /dev/null || true";
      await step.verify(await runScript(`. ./variables.sh\n${text}${saveVariables}`, context));
    });
  await check(`${page} has an example for every step`, () =>
    Promise.resolve(assert.equal(examples.length, steps.length)),
  );
}

await checkPage("docs/backup.md", backupSteps);
await checkPage("docs/disaster-recovery.md", recoverySteps);
await server.stop();
finishAndExit(dir);
