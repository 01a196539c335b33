/**
 * The Apache ZooKeeper version that this server reports. It does not follow ZooKeeper's patch releases: the
 * `zabra doctor` of released versions recognizes a Zabra server by `FULL_VERSION`, and scripts rely on the
 * image's path /apache-zookeeper-<version>-bin.
 */
export const ZOOKEEPER_VERSION = "3.9.6";

/**
 * The full version string that this server reports, in ZooKeeper's format (Version.getFullVersion).
 * Monitoring tools and client recipes parse it.
 */
export const FULL_VERSION = `${ZOOKEEPER_VERSION}-a355171b081b5b60749db8f19cca1528b0df936f, built on 2026-09-03 19:29 UTC`;
