import { once } from "node:events";
import { join } from "node:path";
import { formatHex, parseHex } from "../../../protocol/zxidAndHex.ts";
import { delay, monotonicMs, wallMs } from "../../node/realTime.ts";
import { windowRotationMs } from "../../server/admin/prometheus/exporter.ts";
import { isLoopback, isWildcardHost } from "../../server/config/hostNames.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { runServer, type Server } from "../../server/server.ts";
import { getErrorMessage, isError } from "../../util/errorInspection.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { buildConnectOptions } from "../connection/openConnection.ts";
import { handleHangup } from "../signals.ts";
import { heartbeatIntervalMs } from "../storedData/observerStaleness.ts";
import { withProgress } from "../terminal/progress.ts";
import { createStopSignal } from "../transfer/interruption.ts";
import { AccessPolicy } from "./accessControl.ts";
import { getDefaultAdminUrls } from "./compareVoters.ts";
import { ObserverDataDir } from "./dataDirectory.ts";
import { createFailure, discoverEnsemble, MemberList } from "./discoverEnsemble.ts";
import { runWatchdog, Watchdog } from "./hangWatchdog.ts";
import { waitForInitialSync } from "./joinDiagnostics.ts";
import { ObserverLog } from "./logFile.ts";
import { getElectionAddresses, Observer, type ObserverDeps, type StopReason } from "./observer.ts";
import {
  buildObserverConfig,
  parseObserveOptions,
  readConfigEntries,
  type ObserveOptions,
  type ObserverConfig,
} from "./options.ts";
import {
  disconnectedStatus,
  formatDifferenceDetails,
  formatReportLine,
  type ReportLine,
} from "./outputFormat.ts";
import { checkMemory } from "./snapshotLimitsAndSpooling.ts";

const tickIntervalMs = 100;
const reportIntervalMs = 5000;
/** Maximum time to wait for the first round of znode comparisons before printing the startup line. */
const firstRoundTimeoutMs = 3000;
/**
 * Interval for polling the voters' digests, and for refreshing the member list while the leader is unknown.
 */
const voterPollIntervalMs = 5000;

/** Runs `zabra observe`. Resolves with the exit code. */
export async function runObserve(args: ArgumentsOf<"observe">): Promise<number> {
  if (args.values.watchParent) return runWatchdog().then(() => ExitCode.EXECUTION_FINISHED);
  try {
    return await new ObserveCommand(parseObserveOptions(args)).run();
  } catch (error) {
    if (!(error instanceof ZabraError) && !(isError(error) && "syscall" in error)) throw error;
    printWarning(getErrorMessage(error));
    const isUsageError = error instanceof ZabraError && error.exitCode === ExitCode.INVALID_INVOCATION;
    return isUsageError ? ExitCode.INVALID_INVOCATION : ExitCode.UNEXPECTED_ERROR;
  }
}

function printWarning(text: string): void {
  process.stderr.write(`zabra observe: ${escapeInvisible(text)}\n`);
}

/** One run of `zabra observe`, from discovering the ensemble to printing the final status. */
class ObserveCommand {
  readonly #options: ObserveOptions;
  readonly #dataDir: ObserverDataDir;
  readonly #abortController = new AbortController();
  #stopReason: StopReason | null = null;
  /** Report lines that are held back until the startup line has been printed. Null after that. */
  #bufferedLines: (readonly [line: ReportLine, timeMs: number])[] | null = [];
  #watchdog: Watchdog | null = null;
  #log: ObserverLog | null = null;
  #runtime: { readonly server: Server; readonly observer: Observer } | null = null;

  constructor(options: ObserveOptions) {
    this.#options = options;
    this.#dataDir = new ObserverDataDir(options.dataDir);
  }

  async run(): Promise<number> {
    const stop = (): void => this.#stop({ kind: "stopped" });
    createStopSignal().addEventListener("abort", stop);
    handleHangup({ onTerminalClosed: stop, onIgnored: () => undefined });
    // Stop when the output pipe is closed, for example by `| head`.
    process.stdout.on("error", stop);
    const stopPromise = once(this.#abortController.signal, "abort");
    this.#observe().catch((error: unknown) => this.#stop({ kind: "failed", error }));
    await stopPromise;
    try {
      return await this.#finish(this.#stopReason ?? { kind: "stopped" });
    } finally {
      await this.#watchdog?.stop();
      // Flush stdout, because writes to pipes are asynchronous on some platforms.
      await new Promise((resolve) => process.stdout.write("", resolve));
    }
  }

  #stop(reason: StopReason): void {
    this.#stopReason ??= reason;
    this.#abortController.abort();
  }

  #report(line: ReportLine): void {
    if (this.#stopReason !== null) return;
    if (this.#bufferedLines === null) this.#writeLine(line);
    else if ("event" in line && line.event === "waiting")
      printWarning(formatReportLine(line, true, wallMs()).trimEnd());
    else this.#bufferedLines.push([line, wallMs()]);
  }

  #writeLine(line: ReportLine, timeMs = wallMs()): void {
    process.stdout.write(formatReportLine(line, process.stdout.isTTY, timeMs));
  }

  async #observe(): Promise<void> {
    const options = this.#options;
    const dataDir = this.#dataDir;
    const { signal } = this.#abortController;
    const deadlineMs = monotonicMs() + options.durationMs;
    this.#runPeriodically(tickIntervalMs, checkMemory);
    const configEntries = readConfigEntries(options);
    const clientOptions = buildConnectOptions(options.connection);
    await dataDir.validate();
    const divergedZxid = parseHex(dataDir.state.different ?? "");
    if (divergedZxid !== null)
      return this.#stop({ kind: "different", zxid: divergedZxid, details: dataDir.state.details });
    const ensemble = await discoverEnsemble(options.addresses, options.servers, clientOptions);
    const members = new MemberList(ensemble.members, options.servers, options.id);
    const policy = new AccessPolicy(options, clientOptions);
    await policy.probe();
    signal.throwIfAborted();
    // Restrict access, because the files contain every znode regardless of its ACL.
    process.umask(0o077);
    dataDir.claim(members.sid, getElectionAddresses(members), ensemble.members);
    const observerConfig = await buildObserverConfig(options, configEntries, members, policy);
    signal.throwIfAborted();
    const report = this.#report.bind(this);
    const deps = {
      options,
      clientOptions,
      ensemble,
      members,
      dataDir,
      policy,
      report,
      stop: this.#stop.bind(this),
    };
    const log = new ObserverLog(join(dataDir.path, "observe.log"));
    this.#log = log;
    const observer = new Observer(deps);
    this.#watchdog = new Watchdog();
    const server = await runServer(observerConfig.config, { log: log.log, unlistedObserver: observer });
    this.#runtime = { server, observer };
    void server.closed.then(() => this.#stop({ kind: "failed", error: createFailure(log.fatalMessage, "") }));
    this.#runPeriodically(tickIntervalMs, () =>
      monotonicMs() < deadlineMs
        ? observer.verifier.tick()
        : this.#stop({ kind: "stopped", isDurationElapsed: true }),
    );
    const waitForSync = (): Promise<void> => waitForInitialSync(observer, log, signal);
    await withProgress("joining", waitForSync, !process.stderr.isTTY);
    signal.throwIfAborted();
    const addresses = options.addresses.map(({ host, port }) => formatHostPort(host, port));
    await Promise.race([observer.verifier.startTreeWalk(addresses), delay(firstRoundTimeoutMs)]);
    await this.#startReporting(server, observer, deps, observerConfig);
  }

  /** Called once the initial sync is complete. Prints the startup line and starts periodic reporting. */
  async #startReporting(
    server: Server,
    observer: Observer,
    deps: ObserverDeps,
    observerConfig: ObserverConfig,
  ): Promise<void> {
    const { options, ensemble, members, dataDir, policy } = deps;
    const { context, member } = observer.server;
    const adminPort = await server.getAdminPort();
    if (this.#stopReason !== null) return;
    if (adminPort === -1) throw createFailure("cannot listen on the console port", "change --admin-port");
    dataDir.markComplete();
    // `zabra backup` treats a heartbeat as evidence that the data is up to date, so write heartbeats only
    // while the observer is in sync.
    const writeHeartbeat = (): void => {
      if (
        context.stateMachines.core !== null &&
        (observer.modifiedOnDiskZxid ?? observer.verifier.divergedZxid) === null
      )
        dataDir.writeHeartbeat();
    };
    writeHeartbeat();
    this.#runPeriodically(heartbeatIntervalMs, writeHeartbeat);
    const host = isWildcardHost(options.host) ? "127.0.0.1" : options.host;
    const leader = Number(member.peer.currentVote.leader);
    const scheme = (context.config.admin?.tls ?? null) === null ? "http" : "https";
    this.#writeLine({
      connectString: formatHostPort(
        policy.usesTls && !isLoopback(host) ? "127.0.0.1" : host,
        server.address.port,
      ),
      console: `${scheme}://${formatHostPort(host, adminPort)}/`,
      id: Number(members.sid),
      leader,
      version: ensemble.version,
      proof: observer.verification.by,
      ...(observerConfig.credentialsFile === null ? {} : { login: observerConfig.credentialsFile }),
    });
    for (const entry of this.#bufferedLines?.splice(0) ?? []) this.#writeLine(...entry);
    this.#bufferedLines = null;
    for (const { level, text } of observerConfig.notices) if (level !== "info") printWarning(text);
    this.#monitorAccessPolicy(policy, observerConfig.credentialsFile, observer);
    if (process.pid === 1)
      printWarning(
        "running as PID 1, so the watchdog cannot kill this process if it hangs; start the container with " +
          "--init",
      );
    if (observer.modifiedOnDiskZxid !== null)
      observer.verifier.reportDifference(observer.modifiedOnDiskZxid, { outliers: [Number(members.sid)] });
    this.#reportStatus(observer, leader);
    this.#runPeriodically(windowRotationMs, () => context.stateMachines.metrics?.rotateWindow());
    this.#runPeriodically(voterPollIntervalMs, async () => {
      if (observer.unknownLeader !== null) await observer.refreshMembers();
      const urls = options.adminServers ?? getDefaultAdminUrls(members.voters, ensemble.clientAddresses);
      if (observer.verification.by === "digests") await observer.verifier.pollVoters(urls, members.voters);
    });
  }

  /** Reports leader changes, and reports the status periodically and whenever it changes. */
  #reportStatus(observer: Observer, initialLeader: number): void {
    const { context, member, data } = observer.server;
    let lastReport = { leader: initialLeader as number | null, state: "ok", timeMs: monotonicMs() };
    this.#runPeriodically(tickIntervalMs, () => {
      const leader = context.stateMachines.core === null ? null : Number(member.peer.currentVote.leader);
      const { state, compared, aclsCompared, aclsSkipped } = observer.status;
      if (
        leader === lastReport.leader &&
        state === lastReport.state &&
        monotonicMs() - lastReport.timeMs < reportIntervalMs
      )
        return;
      if (leader !== lastReport.leader) this.#report({ event: "leader", leader });
      lastReport = { leader, state, timeMs: monotonicMs() };
      // During a snapshot transfer, `lastZxid` still refers to the previous tree.
      const zxid = formatHex(data.lastZxid);
      this.#report({
        zxid,
        compared,
        ...(state === "ok" ? { differ: 0 } : {}),
        state,
        aclsCompared,
        aclsSkipped,
      });
    });
  }

  /**
   * Warns when clients need credentials. Rechecks the access policy after an election and when `/` becomes
   * world-readable.
   */
  #monitorAccessPolicy(policy: AccessPolicy, credentialsFile: string | null, { server }: Observer): void {
    let { core } = server.context.stateMachines;
    let wasRootReadable = policy.isRootAclOpen();
    let lastRestriction: string | null = null;
    const reportRestriction = (): void => {
      const restriction = policy.describeRestriction(credentialsFile);
      if (restriction !== null && restriction !== lastRestriction) printWarning(restriction);
      lastRestriction = restriction;
    };
    reportRestriction();
    this.#runPeriodically(tickIntervalMs, async () => {
      const currentCore = server.context.stateMachines.core;
      if (currentCore === null) return;
      const isRootReadable = policy.isRootAclOpen();
      const hasRootBecomeReadable = isRootReadable && !wasRootReadable;
      wasRootReadable = isRootReadable;
      if (currentCore === core && !hasRootBecomeReadable) return;
      core = currentCore;
      await policy.probe();
      reportRestriction();
    });
  }

  /** Runs a function repeatedly, with a pause before each call, until the observer stops. */
  #runPeriodically(intervalMs: number, callback: () => void | Promise<void>): void {
    const loop = async (): Promise<void> => {
      for (;;) {
        await delay(intervalMs, null, { signal: this.#abortController.signal });
        await callback();
      }
    };
    loop().catch((error: unknown) => this.#stop({ kind: "failed", error }));
  }

  async #finish(reason: StopReason): Promise<number> {
    const { server, observer } = this.#runtime ?? {};
    const { state, compared, aclsCompared, aclsSkipped } = observer?.status ?? disconnectedStatus;
    // Ask the verifier instead of checking `state`, because the `disconnected` state would hide an unresolved
    // difference.
    const hasUnresolvedDifference = observer !== undefined && observer.verifier.hasUnresolvedDifference;
    const isSynced = (observer?.server.context.stateMachines.core ?? null) !== null;
    // A mismatch that is still unexplained at shutdown must not be reported as "no difference".
    const pendingMismatchZxid =
      observer?.modifiedOnDiskZxid ??
      observer?.verifier.divergedZxid ??
      (observer?.verifier.isCharsetSuspected === false
        ? observer.verifier.digestVerifier.getDivergedZxid(Infinity)
        : null) ??
      null;
    const outcome: StopReason =
      reason.kind !== "different" && pendingMismatchZxid !== null
        ? { kind: "different", zxid: pendingMismatchZxid }
        : reason;
    await Promise.all([server?.stop(), observer?.verifier.stop()]);
    await this.#log?.close();
    if (server !== undefined) this.#dataDir.removeHeartbeat();
    if (outcome.kind === "different") {
      const zxid = formatHex(outcome.zxid);
      const { details = {} } = outcome;
      this.#writeLine({ event: "different", zxid, ...details });
      printWarning(
        `the trees differ at ${zxid}${formatDifferenceDetails(details)}; keep ${this.#dataDir.path} for a bug ` +
          "report, and use another directory to continue observing",
      );
      this.#dataDir.updateState({ different: zxid, details });
      return ExitCode.TREES_DIFFER;
    }
    await this.#dataDir.removeCreatedFiles();
    if (outcome.kind === "failed") throw outcome.error;
    if (isSynced && this.#bufferedLines === null) observer?.recordShutdown();
    const hasComparisons = compared + aclsCompared > 0;
    const differenceFields = hasComparisons && !hasUnresolvedDifference ? { differ: 0 as const } : {};
    this.#writeLine({ end: "stopped", compared, ...differenceFields, state, aclsCompared, aclsSkipped });
    if (!hasComparisons)
      throw createFailure("stopped before anything was compared", "run the observer for longer");
    if (hasUnresolvedDifference || (outcome.isDurationElapsed === true && state !== "ok"))
      throw createFailure(
        `stopped in state ${state}, so the observer could not verify that the trees are equal`,
        "see the preceding output",
      );
    return ExitCode.EXECUTION_FINISHED;
  }
}
