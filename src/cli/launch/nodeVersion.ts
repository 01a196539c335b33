/*
 * This module uses only syntax that Node 12 can parse (see scripts/bundle.mjs), so that it can report an
 * unsupported Node version.
 */
const minMajorVersion = 20;

/**
 * The error message for an unsupported Node version, or null if the version is supported. Node 20.0 to 20.7
 * pass this check, because only the lock on a data directory needs 20.8 (see abstractSockets.ts).
 */
export const nodeVersionError: string | null =
  Number.parseInt(process.versions.node, 10) < minMajorVersion
    ? `Zabra requires Node 20.8 or later, but found Node ${process.versions.node}`
    : null;
