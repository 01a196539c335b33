import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { JuteReader } from "../../protocol/jute/reader.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { readLog } from "../../src/core/storage/logReader.ts";
import { readTxn } from "../../src/core/writes/txnOp.ts";
import { nodeFileSystem } from "../../src/server/disk/nodeFileSystem.ts";
import { requireNoMismatch } from "../folders/digestCheck.ts";
import { dumpTree, type ZnodeDump } from "../folders/dumpTree.ts";
import { Launched } from "../folders/launched.ts";
import { dumpSessions, sessionDifferences, type SessionDump } from "../folders/sessionDump.ts";
import { compareNodes, oneHistory } from "./endState.ts";
import { excusedComplaint, type ExclusionName } from "./exclusions.ts";

/** A server started through `compat/launch`, and the location of its files. */
export interface ServerWithFolder {
  /** Name of the launcher script. */
  readonly name: "apache" | "zabra";
  readonly dataDir: string;
  /** Same as `dataDir` unless the transaction logs have a separate directory. */
  readonly dataLogDir: string;
  /** Stops the server by any means. Resolves when the process has exited. */
  stop(): Promise<unknown>;
}

interface Opened {
  readonly nodes: ReadonlyMap<string, ZnodeDump>;
  readonly sessions: SessionDump;
  /** The server's digest mismatch report, if any. */
  readonly complaint: string | null;
}

/** The result of opening data directories with both implementations. */
export interface CrossOpened {
  readonly differences: readonly string[];
  readonly excused: readonly ExclusionName[];
}

/**
 * Settings that suppress background changes: sessions, containers and TTL nodes are checked only every ten
 * minutes, so everything on disk is still there to be compared.
 */
const calm = {
  tickTime: "600000",
  maxSessionTimeout: "36000000",
  "znode.container.checkIntervalMs": "600000",
  snapCount: "100000",
};

/**
 * Stops the servers and opens a copy of each data directory with both implementations. Returns one line for
 * each difference in trees, sessions and ephemeral nodes, plus any digest mismatches that either
 * implementation reports. The result is empty if everything matches. The original directories are not
 * modified. `keys` are zoo.cfg settings that the history depends on, such as `digest.enabled` and
 * emulate353TTLNodes (extendedTypesEnabled is already on).
 */
export async function crossOpen(
  servers: readonly ServerWithFolder[],
  keys: Readonly<Record<string, string>> = {},
): Promise<CrossOpened> {
  for (const server of servers) await server.stop();
  const differences: string[] = [];
  const excused: ExclusionName[] = [];
  for (const server of servers) {
    const found = await openByBoth(server, { ...calm, ...keys });
    differences.push(...found.differences.map((line) => `folder of ${server.name}: ${line}`));
    excused.push(...found.excused);
  }
  return { differences, excused };
}

async function openByBoth(
  { name: owner, dataDir, dataLogDir }: ServerWithFolder,
  keys: Readonly<Record<string, string>>,
): Promise<CrossOpened> {
  const names = ["apache", "zabra"] as const;
  const results: (Opened | string)[] = [];
  for (const name of names) {
    const folder = mkdtempSync(join(tmpdir(), "zabra-cross-"));
    try {
      mkdirSync(join(folder, "data"));
      cpSync(dataDir, join(folder, "data"), { recursive: true });
      if (dataLogDir !== dataDir) cpSync(dataLogDir, join(folder, "log"), { recursive: true });
      const split = dataLogDir === dataDir ? {} : { dataLogDir: join(folder, "log") };
      results.push(await open(name, folder, { ...keys, ...split }));
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  const [one, other] = results;
  if (typeof one === "string" || typeof other === "string")
    return { differences: results.filter((result) => typeof result === "string"), excused: [] };
  const complaints = [one.complaint, other.complaint];
  const hasComplaint = complaints.some((line) => line !== null);
  const errors = hasComplaint ? await errorZxids(join(dataLogDir, "version-2")) : new Set<bigint>();
  const excused = excusedComplaint(owner, complaints, readdirSync(join(dataDir, "version-2")), errors);
  return {
    differences: [
      ...(excused === null ? complaints.filter((line) => line !== null) : []),
      ...compareNodes([one.nodes, other.nodes], { ...oneHistory, names }),
      ...sessionDifferences([one.sessions, other.sessions], names),
    ],
    excused: excused === null ? [] : [excused],
  };
}

/** Returns the zxids of the error transactions (rejected requests) in a directory's logs. */
async function errorZxids(folder: string): Promise<Set<bigint>> {
  const zxids = new Set<bigint>();
  for (const name of readdirSync(folder).filter((each) => each.startsWith("log."))) {
    const file = await nodeFileSystem.open(join(folder, name), "r");
    await readLog(file, 1 << 30, (bytes, start, end) => {
      const { header, op } = readTxn(new JuteReader(bytes, start, end, 1 << 30));
      if (op.type === OpCode.error) zxids.add(header.zxid);
    });
    await file.close();
  }
  return zxids;
}

/**
 * Starts a server on a copy and returns its tree and sessions, or an error message if the copy cannot be
 * opened.
 */
async function open(
  name: string,
  folder: string,
  keys: Readonly<Record<string, string>>,
): Promise<Opened | string> {
  let server: Launched | null = null;
  try {
    server = await Launched.start(name, folder, { keys });
    // Dump the sessions first, because dumping the tree opens another session.
    const sessions = await dumpSessions(server.port);
    const { nodes } = await dumpTree(server.port);
    const complaint = await requireNoMismatch(server).then(
      () => null,
      (error: unknown) => (error instanceof Error ? error.message : String(error)),
    );
    return { nodes, sessions, complaint };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  } finally {
    await server?.kill();
  }
}
