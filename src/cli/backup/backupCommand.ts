import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { charsetHint } from "../../core/jvm/strings.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { formatMegabytes } from "../../util/byteSizes.ts";
import { parseDurationMs } from "../../util/durations.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { toConnectionArgs } from "../connection/options.ts";
import { isAdminUrl } from "../storedData/downloadSnapshot.ts";
import {
  findObserverDirectory,
  findStaleReason,
  observerStateFileName,
} from "../storedData/observerStaleness.ts";
import { formatCount, printMessage, withProgress } from "../terminal/progress.ts";
import { awaitWithGracePeriod, createStopSignal } from "../transfer/interruption.ts";
import { printBackups, type BackupResult } from "./catalog/listBackups.ts";
import { applyRetention, deleteBackup, deleteHistory, type RetentionPolicy } from "./retentionAndDeletion.ts";
import { takeBackup, type BackupOptions } from "./takeBackup.ts";

/** Implements `zabra backup`. Resolves with the exit code. */
export async function runBackup({ values, positionals, tokens }: ArgumentsOf<"backup">): Promise<ExitCode> {
  const connectionArgs = toConnectionArgs(tokens);
  const [backupsDir] = positionals;
  const {
    from: source,
    logs,
    gzip,
    every,
    list,
    force,
    deleteHistory: historyToDelete,
    deleteBackup: backupToDelete,
  } = values;
  if (list || historyToDelete !== undefined || backupToDelete !== undefined) {
    if (backupToDelete !== undefined) await deleteBackup(backupsDir, backupToDelete, force);
    if (historyToDelete !== undefined) await deleteHistory(backupsDir, historyToDelete, force);
    if (list) await printBackups(backupsDir);
    return ExitCode.EXECUTION_FINISHED;
  }
  const retention = { count: values.keep, days: values.keepDays };
  const hasRetention = retention.count !== undefined || retention.days !== undefined;
  const task = {
    options: { backupsDir, source, logs, gzip, connectionArgs, hasRetention },
    retention,
    isQuiet: values.quiet,
  };
  const signal = createStopSignal();
  const intervalMs = every === undefined ? null : parseInterval(every);
  if (intervalMs === null) {
    await runBackupTask(task, signal);
    return ExitCode.EXECUTION_FINISHED;
  }
  for (let nextRunMs = monotonicMs(); !signal.aborted;) {
    await runBackupTask(task, signal).catch((error: unknown) => {
      if (!signal.aborted)
        printMessage(`zabra backup: ${getErrorMessage(error)}; will retry at the next interval`);
    });
    while (nextRunMs <= monotonicMs()) nextRunMs += intervalMs;
    await delay(nextRunMs - monotonicMs(), undefined, { signal }).catch(() => undefined);
  }
  return ExitCode.EXECUTION_FINISHED;
}

interface BackupTask {
  readonly options: BackupOptions;
  readonly retention: RetentionPolicy;
  /** Whether to print only warnings and errors. */
  readonly isQuiet: boolean;
}

async function runBackupTask(
  { options, retention, isQuiet }: BackupTask,
  signal: AbortSignal,
): Promise<void> {
  const printInfo = isQuiet ? (): void => undefined : printMessage;
  const createBackup = async (): Promise<BackupResult> => {
    await checkObserverFreshness(options.source, retention, signal);
    return takeBackup(options, signal, printMessage);
  };
  const newBackup = await withProgress("taking a backup", createBackup, isQuiet).catch((error: unknown) => {
    if (!signal.aborted) throw error;
    throw new ZabraError("backup interrupted; its partial files were removed", "", { code: "FAILED" });
  });
  const { dir, zxid } = newBackup;
  const { bytes, nodeCount, isExact } = newBackup.record;
  if (!isQuiet) process.stdout.write(`${dir}\n`);
  printInfo(`verified ${formatCount(nodeCount)} znodes up to ${formatHex(zxid)}, ${formatMegabytes(bytes)}`);
  const { source } = options;
  if (!isExact && !isAdminUrl(source))
    return printMessage(
      "digest mismatch: the backup could not be verified, so older backups are retained; " +
        `a data file may have been modified or belong to another server; ${charsetHint}. Run zabra ` +
        `doctor ${quoteShellArg(source)}, and back up another member`,
    );
  if (!isExact)
    printMessage(
      "clients were writing during the snapshot, so the backup contains only some of their latest " +
        "changes; to include all of them, pass the server's dataDir to --from. If no clients were " +
        `writing, note that ${charsetHint}`,
    );
  const pruning = applyRetention(newBackup, {
    backupsDir: options.backupsDir,
    retention,
    isQuiet,
    printMessage,
  });
  if (!(await awaitWithGracePeriod(pruning, signal)))
    printMessage("interrupted; the backup is complete, and the next run will remove the old backups");
}

/**
 * Warns if the source is the data directory of a stale observer. With --keep or --keep-days, rejects instead,
 * so that backups of stale data cannot displace up-to-date backups.
 */
async function checkObserverFreshness(
  source: string,
  { count, days }: RetentionPolicy,
  signal: AbortSignal,
): Promise<void> {
  const directory = isAdminUrl(source) ? null : findObserverDirectory(source);
  const staleReason = directory === null ? null : await findStaleReason(directory, signal);
  if (staleReason === null) return;
  const problem = `the observer that owns ${source} ${staleReason}, so its data may be stale`;
  if (count === undefined && days === undefined)
    return printMessage(`zabra backup: ${problem}; check the status of zabra observe`);
  throw new ZabraError(
    `${problem}; no backup was taken or deleted`,
    "start zabra observe, or omit --keep and --keep-days to back up the data anyway. If an ensemble " +
      `member now uses the directory, delete ${observerStateFileName} from it`,
    { code: "FAILED" },
  );
}

/** Maximum value of --every, because Node timers overflow after about 24.8 days. */
const maxIntervalMs = 24 * 86_400_000;

function parseInterval(text: string): number {
  const intervalMs = parseDurationMs(text);
  if (intervalMs >= 1000 && intervalMs <= maxIntervalMs) return intervalMs;
  throw new ZabraError(
    `--every ${JSON.stringify(text)} is not a duration between 1s and 24d`,
    "use a value such as 30m, 1h or 1d",
  );
}
