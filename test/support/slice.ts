/** So much of a long run in `npm test`: a quarter. WHOLE=1, as .ci/run sets it, runs all of it. */
export function slice(count: number): number {
  return process.env["WHOLE"] === "1" ? count : Math.ceil(count / 4);
}

/** Those of many slow cases that `npm test` runs: every fourth. */
export function sliceOf<Case>(cases: readonly Case[]): readonly Case[] {
  return slice(cases.length) === cases.length ? cases : cases.filter((_, i) => i % 4 === 0);
}
