/** Functions that no simulation calls, by reason and by file below src/core. They still count as not reached. */
export const unreachable: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {};
