/** A configuration that both servers use for a batch of sequences. */
export interface Profile {
  readonly name: string;
  /** zoo.cfg settings in addition to those shared by all profiles. */
  readonly keys: Readonly<Record<string, string>>;
  /**
   * Whether to create containers using only the flag or only the opcode. The other implementation reports a
   * digest mismatch when it opens the resulting data directory.
   */
  readonly oddContainers: boolean;
}

/**
 * The profiles are used in rotation. Saved cases are replayed with the settings under which they were found.
 */
export const profiles: readonly [Profile, ...Profile[]] = [
  { name: "usual", keys: {}, oddContainers: false },
  { name: "odd containers", keys: {}, oddContainers: true },
  {
    name: "no extended types, soft quotas",
    keys: { extendedTypesEnabled: "false", enforceQuota: "false" },
    oddContainers: false,
  },
  {
    name: "no ACL checks, plain digests",
    keys: { skipACL: "yes", "digest.enabled": "false" },
    oddContainers: false,
  },
  {
    name: "old closeSession",
    keys: { "closeSessionTxn.enabled": "false", snapCount: "50" },
    oddContainers: false,
  },
];
