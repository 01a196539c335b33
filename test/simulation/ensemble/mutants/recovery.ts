import type { Mutant, Mutants } from "./mutant.ts";

function patch(file: string, before: string, after: string): Mutant {
  return { patches: [{ file, before, after }] };
}

/** One-line bugs that matter only after corruption, a disk error, or a crash at one particular step. */
export const recoveryMutants: Mutants = {
  "general: a log record's checksum is not verified": patch(
    "storage/logFormat.ts",
    "!matchesChecksum(bytes, offset, adler32(bytes, start, bodyEnd))",
    "false",
  ),
  "general: a bit flip at the end of a log counts as a torn write": patch(
    "storage/logReader.ts",
    'if (tail.hasBitFlip) return "damaged";',
    "",
  ),
  "general: corruption without a lost sector counts as a torn write": patch(
    "storage/logReader.ts",
    "tail.isSectorMissing && ",
    "",
  ),
  "general: a snapshot's checksum is not verified": patch(
    "storage/snapshotReader.ts",
    "actualChecksum !== expected",
    "false",
  ),
  "general: recovery accepts a gap at the start of an epoch": patch(
    "storage/logGapsAndDuplicates.ts",
    " && getCounter(zxid) <= 1;",
    ";",
  ),
  "general: a fallback may end before the corrupt snapshot": patch(
    "storage/startupRecovery.ts",
    "for (const { name, zxid } of this.#failedSnapshots) {",
    "for (const { name, zxid } of []) {",
  ),
  "general: recovery does not sync the snapshot directory": patch(
    "storage/startupRecovery.ts",
    "  await fileSystem.syncDirectory(dirs.snapshots);\n",
    "",
  ),
  "general: recovery ignores a failed sync of the snapshot": patch(
    "storage/startupRecovery.ts",
    "await syncPromise;\n      sink.finishSnapshot",
    "sink.finishSnapshot",
  ),
  "general: a corrupt snapshot counts toward the retained snapshots": patch(
    "storage/diskStorage.ts",
    "(loadedZxid === null || zxid <= loadedZxid) && ",
    "",
  ),
  "general: a purge ignores a learner that reads the logs": patch(
    "storage/diskStorage.ts",
    " && readers.every(({ neededZxid }) => zxid <= neededZxid)",
    "",
  ),
  "general: a write is acknowledged after the log has failed": patch(
    "storage/logWriter.ts",
    "!this.#hasFailed && this.#inFlightSlots.length > 0 &&",
    "this.#inFlightSlots.length > 0 &&",
  ),
  "general: any log identifies a directory without an ID": patch(
    "storage/logTrust.ts",
    "if (newestLog === recordedLog) return",
    "if (recordedLog !== null) return",
  ),
  "general: a snapshot from the leader leaves later transactions": patch(
    "zab/peer/peerDisk.ts",
    "committed.\n      await this.#storage.truncateAfter(zxid);",
    "committed.",
  ),
  "general: a proposed configuration is not stored": patch(
    "zab/peer/configStore.ts",
    "this.#files.saveProposed(config);",
    "",
  ),
};
