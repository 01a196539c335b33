import { withFloors } from "./realTime.ts";

/** One operation on the register. */
export interface RegisterOperation {
  /** `refused` is a conditional write that failed. `lost` is a write that received no reply. */
  readonly kind: "read" | "write" | "refused" | "lost";
  /** Every write has a unique value. The register's initial value is empty. */
  readonly value: string;
  /** The version returned by a read or write. */
  readonly version: number;
  /** The expected version of a write, or -1 for any version. */
  readonly expected: number;
  readonly sid: number;
  readonly sentMs: number;
  readonly answeredMs: number;
}

/** Reports a violation. For a stale read, `staleAt` is the ID of the member that served it. */
export type Complain = (message: string, staleAt?: number) => void;

/**
 * Checks that a history is linearizable. The versions determine the only possible order of the writes, so no
 * search is needed. It is enough to check that each version has exactly one value and that the order is
 * consistent with real time.
 */
export function checkLinearizable(history: readonly RegisterOperation[], complain: Complain): void {
  const versionOf = versionsOfValues(history, complain);
  const timed = history.flatMap((operation) => {
    // A client only expects a version that it has seen, so a rejected write proves that a later version
    // exists.
    const number = operation.kind === "refused" ? operation.expected + 1 : versionOf.get(operation.value);
    const answeredMs = operation.kind === "lost" ? Infinity : operation.answeredMs;
    return number === undefined ? [] : [{ ...operation, number, answeredMs }];
  });
  for (const [{ kind, number, sid, expected }, floor] of withFloors(timed)) {
    if (kind === "refused") continue;
    if (kind === "read") {
      if (number < floor)
        complain(`server ${sid} shows version ${number}, but ${floor} was known before`, sid);
    } else if (number <= floor) complain(`a write makes version ${number}, but ${floor} was known before`);
    else if (expected !== -1 && number !== expected + 1)
      complain(`a write for version ${expected} makes version ${number}`);
  }
  const newest = timed.reduce((most, { number }) => Math.max(most, number), 0);
  const writesCount = history.filter(({ kind }) => kind === "write" || kind === "lost").length;
  if (newest > writesCount) complain(`${writesCount} writes cannot make version ${newest}`);
}

function versionsOfValues(history: readonly RegisterOperation[], complain: Complain): Map<string, number> {
  const writes = history.filter(({ kind }) => kind === "write" || kind === "lost");
  const written = new Set(["", ...writes.map(({ value }) => value)]);
  const versionOf = new Map([["", 0]]);
  const valueOf = new Map([[0, ""]]);
  for (const { kind, value, version } of history) {
    if (kind !== "read" && kind !== "write") continue;
    if (!written.has(value)) complain(`a read shows "${value}", which nobody has written with success`);
    if ((valueOf.get(version) ?? value) !== value)
      complain(`version ${version} has the values "${valueOf.get(version)}" and "${value}"`);
    if ((versionOf.get(value) ?? version) !== version)
      complain(`"${value}" has the versions ${versionOf.get(value)} and ${version}`);
    versionOf.set(value, version);
    valueOf.set(version, value);
  }
  return versionOf;
}
