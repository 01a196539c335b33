/** A configuration that both servers use for a batch of sequences. */
export interface Profile {
  readonly name: string;
  /** zoo.cfg settings in addition to those shared by all profiles. */
  readonly settings: Readonly<Record<string, string>>;
  /**
   * Whether to send creates that have the container flag without the createContainer opcode, or vice versa.
   * After such a create, ZooKeeper and Zabra report digest mismatches when they open each other's data
   * directory.
   */
  readonly unusualContainers: boolean;
}

/**
 * The profiles are used in rotation. Saved cases are replayed with the settings under which they were found.
 */
export const profiles: readonly [Profile, ...Profile[]] = [
  { name: "default", settings: {}, unusualContainers: false },
  { name: "unusual containers", settings: {}, unusualContainers: true },
  {
    name: "no extended types, soft quotas",
    settings: { extendedTypesEnabled: "false", enforceQuota: "false" },
    unusualContainers: false,
  },
  {
    name: "no ACL checks, no digests",
    settings: { skipACL: "yes", "digest.enabled": "false" },
    unusualContainers: false,
  },
  {
    name: "legacy closeSession",
    settings: { "closeSessionTxn.enabled": "false", snapCount: "50" },
    unusualContainers: false,
  },
];
