import { controlVersion } from "../harness/paths.ts";

/**
 * A set of scenarios for one client library. See compat/README.md for the contract of the `suite` executable
 * that runs them.
 */
export interface Suite {
  readonly name: string;
  /** Directory of the suite, relative to compat/. */
  readonly dir: string;
  /** Library name and version, as shown in the results table. */
  readonly library: string;
  readonly env?: Readonly<Record<string, string>>;
}

const createJavaSuite = (version: string): Suite => ({
  name: `java-${version}`,
  dir: "java",
  library: `org.apache.zookeeper:zookeeper ${version}`,
  env: { JAVA_CLIENT: version },
});

export const suites: readonly Suite[] = [
  { name: "java", dir: "java", library: `org.apache.zookeeper:zookeeper ${controlVersion}` },
  { name: "curator", dir: "curator", library: "Apache Curator 5.9.0" },
  { name: "python", dir: "python", library: "kazoo 2.11.0" },
  { name: "go", dir: "go", library: "go-zookeeper/zk 1.0.4" },
  { name: "rust", dir: "rust", library: "zookeeper-client 0.11.2" },
  { name: "c", dir: "c", library: "libzookeeper_mt 3.8.2" },
  { name: "native", dir: "native", library: "npm zookeeper 7.3.0 (native)" },
  createJavaSuite("3.10.0"),
  createJavaSuite("3.9.5"),
  createJavaSuite("3.8.4"),
  createJavaSuite("3.6.4"),
  createJavaSuite("3.4.14"),
];

/**
 * Scenarios that assume a standalone server's responses. They cannot pass against any ensemble, including a
 * ZooKeeper ensemble.
 */
export const standaloneOnlyScenarios: ReadonlySet<string> = new Set([
  "admin.reconfigure",
  "client.words",
  "config-node",
  "connect.words",
  "reconfig.standalone",
  "words.helpers",
]);

/**
 * Returns the suites with the given names, or all suites if no names are given. Throws on an unknown name.
 */
export function selectSuites(names: readonly string[]): readonly Suite[] {
  for (const suiteName of names) {
    if (suites.some((suite) => suite.name === suiteName)) continue;
    throw new Error(
      `unknown suite ${suiteName}; available suites: ${suites.map(({ name }) => name).join(", ")}`,
    );
  }
  return names.length === 0 ? suites : suites.filter((suite) => names.includes(suite.name));
}
