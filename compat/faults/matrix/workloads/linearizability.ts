import { computeLowerBounds } from "./realTimeOrder.ts";

/** One operation on the register. */
export interface RegisterOperation {
  /** `rejected` is a conditional write that failed. `lost` is a write that received no reply. */
  readonly kind: "read" | "write" | "rejected" | "lost";
  /** Every write has a unique value. The register's initial value is empty. */
  readonly value: string;
  /** The version returned by a read or write. */
  readonly version: number;
  /** The expected version of a write, or -1 for any version. */
  readonly expectedVersion: number;
  readonly sid: number;
  readonly sentMs: number;
  readonly receivedMs: number;
}

/** Reports a violation. For a stale read, `staleSid` is the ID of the member that served it. */
export type ViolationReporter = (message: string, staleSid?: number) => void;

/**
 * Checks that a history is linearizable. The versions determine the only possible order of the writes, so no
 * search is needed. It is enough to check that each version has exactly one value and that the order is
 * consistent with real time.
 */
export function checkLinearizable(history: readonly RegisterOperation[], report: ViolationReporter): void {
  const versionByValue = mapValuesToVersions(history, report);
  const timedOperations = history.flatMap((operation) => {
    // A conditional write uses a version that the client has read, so a rejection proves that a later version
    // exists.
    const ordinal =
      operation.kind === "rejected" ? operation.expectedVersion + 1 : versionByValue.get(operation.value);
    const receivedMs = operation.kind === "lost" ? Infinity : operation.receivedMs;
    return ordinal === undefined ? [] : [{ ...operation, ordinal, receivedMs }];
  });
  for (const [{ kind, ordinal, sid, expectedVersion }, lowerBound] of computeLowerBounds(timedOperations)) {
    if (kind === "rejected") continue;
    if (kind === "read") {
      if (ordinal < lowerBound)
        report(
          `server ${sid} returned version ${ordinal} after version ${lowerBound} had been observed`,
          sid,
        );
    } else if (ordinal <= lowerBound)
      report(`a write produced version ${ordinal} after version ${lowerBound} had been observed`);
    else if (expectedVersion !== -1 && ordinal !== expectedVersion + 1)
      report(`a write conditional on version ${expectedVersion} produced version ${ordinal}`);
  }
  const newestVersion = timedOperations.reduce((max, { ordinal }) => Math.max(max, ordinal), 0);
  const writeCount = history.filter(({ kind }) => kind === "write" || kind === "lost").length;
  if (newestVersion > writeCount) report(`${writeCount} writes cannot produce version ${newestVersion}`);
}

function mapValuesToVersions(
  history: readonly RegisterOperation[],
  report: ViolationReporter,
): Map<string, number> {
  const writes = history.filter(({ kind }) => kind === "write" || kind === "lost");
  const writtenValues = new Set(["", ...writes.map(({ value }) => value)]);
  const versionByValue = new Map([["", 0]]);
  const valueByVersion = new Map([[0, ""]]);
  for (const { kind, value, version } of history) {
    if (kind !== "read" && kind !== "write") continue;
    if (!writtenValues.has(value)) report(`a read returned "${value}", which was never successfully written`);
    if ((valueByVersion.get(version) ?? value) !== value)
      report(`version ${version} has two values: "${valueByVersion.get(version)}" and "${value}"`);
    if ((versionByValue.get(value) ?? version) !== version)
      report(`"${value}" has two versions: ${versionByValue.get(value)} and ${version}`);
    versionByValue.set(value, version);
    valueByVersion.set(version, value);
  }
  return versionByValue;
}
