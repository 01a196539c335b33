/** The Apache ZooKeeper version that this server reports, and whose defaults and security fixes it has. */
export const ZOOKEEPER_VERSION = "3.9.7";

/**
 * The full version string that this server reports, in ZooKeeper's format (Version.getFullVersion).
 * Monitoring tools and client recipes parse it.
 */
export const FULL_VERSION = `${ZOOKEEPER_VERSION}-0cc8919035e246f6a6e3ebb4ef1df15c4243bce7, built on 2026-10-22 14:12 UTC`;
