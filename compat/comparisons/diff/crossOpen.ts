import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { readTxn } from "../../../src/core/requests/writes/txnOp.ts";
import { readLog } from "../../../src/core/storage/logReader.ts";
import { nodeFileSystem } from "../../../src/server/disk/nodeFileSystem.ts";
import { diffSessions, dumpSessions, type SessionDump } from "../../faults/data-directories/sessionDump.ts";
import { compareNodes, sharedHistoryOptions } from "../../harness/compareTrees.ts";
import { assertNoDigestMismatch } from "../../harness/digests.ts";
import { dumpTree, type ZnodeDump } from "../../harness/dumpTree.ts";
import { startStandalone, type Server } from "../../harness/server.ts";
import { findDigestExclusion, type ExclusionName } from "./exclusions.ts";

/** A server started through `compat/launch`, and the location of its files. */
export interface ServerWithDataDir {
  /** Name of the launcher script. */
  readonly name: "apache" | "zabra";
  readonly dataDir: string;
  /** Same as `dataDir` unless the transaction logs have a separate directory. */
  readonly dataLogDir: string;
  /** Stops or kills the server. Resolves when the process has exited. */
  stop(): Promise<unknown>;
}

interface LoadedState {
  readonly nodes: ReadonlyMap<string, ZnodeDump>;
  readonly sessions: SessionDump;
  /** The server's digest mismatch report, if any. */
  readonly digestMismatch: string | null;
}

/** The result of opening data directories with both implementations. */
export interface CrossOpenResult {
  readonly differences: readonly string[];
  readonly excused: readonly ExclusionName[];
}

/**
 * Settings that suppress background deletions, so that the loaded state is unchanged when it is compared.
 * Sessions, containers and TTL nodes are checked for expiry only every ten minutes.
 */
const quiescentSettings = {
  tickTime: "600000",
  maxSessionTimeout: "36000000",
  "znode.container.checkIntervalMs": "600000",
  snapCount: "100000",
};

/**
 * Stops the servers and opens a copy of each data directory with both implementations, leaving the originals
 * unmodified. Returns one line for each digest mismatch and each difference in trees, sessions or ephemeral
 * nodes. `settings` are the zoo.cfg settings needed to load the data, such as `digest.enabled` and
 * `emulate353TTLNodes`. `extendedTypesEnabled` is on by default.
 */
export async function crossOpen(
  servers: readonly ServerWithDataDir[],
  settings: Readonly<Record<string, string>> = {},
): Promise<CrossOpenResult> {
  for (const server of servers) await server.stop();
  const differences: string[] = [];
  const appliedExclusions: ExclusionName[] = [];
  for (const server of servers) {
    const result = await openWithBothServers(server, { ...quiescentSettings, ...settings });
    differences.push(...result.differences.map((line) => `data directory of ${server.name}: ${line}`));
    appliedExclusions.push(...result.excused);
  }
  return { differences, excused: appliedExclusions };
}

async function openWithBothServers(
  { name: sourceServer, dataDir, dataLogDir }: ServerWithDataDir,
  settings: Readonly<Record<string, string>>,
): Promise<CrossOpenResult> {
  const names = ["apache", "zabra"] as const;
  const results: (LoadedState | string)[] = [];
  for (const name of names) {
    const dir = mkdtempSync(join(tmpdir(), "zabra-cross-"));
    try {
      mkdirSync(join(dir, "data"));
      cpSync(dataDir, join(dir, "data"), { recursive: true });
      if (dataLogDir !== dataDir) cpSync(dataLogDir, join(dir, "log"), { recursive: true });
      const logDirSetting = dataLogDir === dataDir ? {} : { dataLogDir: join(dir, "log") };
      results.push(await loadState(name, dir, { ...settings, ...logDirSetting }));
    } finally {
      rmSync(dir, { recursive: true, force: true });
    }
  }
  const [apacheState, zabraState] = results;
  if (typeof apacheState === "string" || typeof zabraState === "string")
    return { differences: results.filter((result) => typeof result === "string"), excused: [] };
  const digestMismatches = [apacheState.digestMismatch, zabraState.digestMismatch];
  const hasDigestMismatch = digestMismatches.some((line) => line !== null);
  const errorZxids = hasDigestMismatch
    ? await readErrorZxids(join(dataLogDir, "version-2"))
    : new Set<bigint>();
  const exclusion = findDigestExclusion(
    sourceServer,
    digestMismatches,
    readdirSync(join(dataDir, "version-2")),
    errorZxids,
  );
  return {
    differences: [
      ...(exclusion === null ? digestMismatches.filter((line) => line !== null) : []),
      ...compareNodes([apacheState.nodes, zabraState.nodes], { ...sharedHistoryOptions, names }),
      ...diffSessions([apacheState.sessions, zabraState.sessions], names),
    ],
    excused: exclusion === null ? [] : [exclusion],
  };
}

/** Returns the zxids of the error transactions (rejected requests) in a directory's logs. */
async function readErrorZxids(dir: string): Promise<Set<bigint>> {
  const zxids = new Set<bigint>();
  for (const name of readdirSync(dir).filter((fileName) => fileName.startsWith("log."))) {
    const file = await nodeFileSystem.open(join(dir, name), "r");
    await readLog(file, 1 << 30, (bytes, start, end) => {
      const { header, op } = readTxn(new JuteReader(bytes, start, end, 1 << 30));
      if (op.type === OpCode.error) zxids.add(header.zxid);
    });
    await file.close();
  }
  return zxids;
}

/**
 * Starts a server on the copied data directory in `dir`. Returns its tree and sessions, or an error message
 * if the directory cannot be opened.
 */
async function loadState(
  name: string,
  dir: string,
  settings: Readonly<Record<string, string>>,
): Promise<LoadedState | string> {
  let server: Server | null = null;
  try {
    server = await startStandalone(name, { dir, settings });
    // Dump the sessions first, because dumping the tree opens another session.
    const sessions = await dumpSessions(server.port);
    const { nodes } = await dumpTree(server.port);
    const digestMismatch = await assertNoDigestMismatch(server).then(
      () => null,
      (error: unknown) => (error instanceof Error ? error.message : String(error)),
    );
    return { nodes, sessions, digestMismatch };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  } finally {
    await server?.kill();
  }
}
