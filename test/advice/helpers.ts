import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "chai";
import { formatFindingForHost, type Diagnosis } from "../../src/cli/doctor/reportFormat.ts";
import { connect } from "../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../src/index.ts";
import { quoteShellArg } from "../../src/node/shellQuote.ts";
import { createLog } from "../../src/server/log/logger.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";
import { diagnoseDataDir } from "../cli/doctor/testHelpers.ts";

export type Settings = Readonly<Record<string, string | number | boolean>>;

export interface Dirs {
  readonly dataDir: string;
  readonly dataLogDir: string;
}

/** Returns the groups of `pattern` in a message. Fails if the message says something else. */
export function readAdvice(text: string, pattern: RegExp): string[] {
  return pattern.exec(text)?.slice(1) ?? expect.fail(`${pattern} does not match: ${text}`);
}

/** Returns the findings as the doctor prints them. */
export function formatFindings({ findings }: Pick<Diagnosis, "findings">): string {
  return findings
    .map(formatFindingForHost)
    .map(({ cause, next }) => `${cause}\n${next}\n`)
    .join("");
}

export async function runDoctor({ dataDir, dataLogDir }: Dirs): Promise<string> {
  return formatFindings(await diagnoseDataDir(dataDir, dataLogDir));
}

/** Runs a printed command in a shell. */
export async function runCommand(command: string, env = process.env): Promise<string> {
  const zabra = [process.execPath, ...zabraArgs].map(quoteShellArg).join(" ");
  return (await promisify(execFile)("sh", ["-c", `zabra() { ${zabra} "$@"; }; ${command}`], { env })).stdout;
}

export function moveFiles(from: string, to: string, prefix = ""): void {
  mkdirSync(to, { recursive: true });
  for (const name of readdirSync(from))
    if (name.startsWith(prefix)) renameSync(join(from, name), join(to, name));
}

export async function createZnodes(connectString: string, paths: readonly string[]): Promise<void> {
  const zk = await connect(connectString);
  for (const path of paths) await zk.create(path, path);
  await zk.close();
}

/** Checks that a server has exactly these top-level znodes, and accepts writes. */
export async function expectZnodes(connectString: string, paths: readonly string[]): Promise<void> {
  const zk = await connect(connectString);
  try {
    await zk.create("/probe", "");
    await zk.delete("/probe");
    const found = (await zk.children("/")).map((name) => `/${name}`);
    expect(found).to.have.members([...paths, "/zookeeper"]);
    for (const path of paths) expect(Buffer.from((await zk.get(path)).data ?? []).toString()).to.equal(path);
  } finally {
    await zk.close();
  }
}

/** Runs a standalone server while `use` runs. Returns what it logged, or why it did not start. */
export async function serve(
  { dataDir, dataLogDir }: Dirs,
  use: (server: StartedServer) => Promise<unknown>,
  settings: Settings = {},
): Promise<string> {
  const messages: string[] = [];
  const write = (line: string): void => void messages.push((JSON.parse(line) as { msg: string }).msg);
  const server = await startServer({
    config: { dataDir, dataLogDir, preAllocSize: 16, "admin.enableServer": false, ...settings },
    log: createLog({ level: "warn", terminal: false, destination: { write } }),
  });
  try {
    await use(server);
  } finally {
    await server.stop();
  }
  return messages.join("\n");
}

export function write(dirs: Dirs, paths: readonly string[], settings: Settings = {}): Promise<string> {
  return serve(dirs, ({ connectString }) => createZnodes(connectString, paths), settings);
}

/** Deletes the files that only Zabra writes, so that the data is what ZooKeeper would have left. */
export function forgetMarkerFiles(dirs: Dirs): void {
  for (const name of ["expectedDirectoryId", "newestLog"]) rmSync(join(dirs.dataDir, "version-2", name));
  rmSync(join(dirs.dataLogDir, "version-2", "directoryId"));
}

/** Returns the error with which a standalone server does not start. */
export function getStartError(dirs: Dirs, settings: Settings = {}): Promise<string> {
  return write(dirs, [], settings).then(
    () => expect.fail("the server started"),
    (error: Error) => error.message,
  );
}

/** Starts a standalone server and restarts it twice. It must serve `paths`, and the doctor must agree. */
export async function expectRecovered(dirs: Dirs, paths: readonly string[]): Promise<void> {
  for (let start = 0; start < 3; start++)
    await serve(dirs, ({ connectString }) => expectZnodes(connectString, paths));
  const { findings } = await diagnoseDataDir(dirs.dataDir, dirs.dataLogDir);
  expect(findings.filter(({ weight }) => weight !== "note")).to.deep.equal([]);
}
