/*
 * Uses only syntax that Node 12 can parse (scripts/bundle.mjs), so that an old Node version can report that
 * it is unsupported.
 */
const oldestMajor = 20;

/** The reason Zabra cannot run on this Node version, or null if it is supported. */
export const nodeFault: string | null =
  Number.parseInt(process.versions.node, 10) < oldestMajor
    ? `Zabra needs Node ${oldestMajor} or later; this is Node ${process.versions.node}`
    : null;
