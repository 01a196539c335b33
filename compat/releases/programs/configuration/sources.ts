/* Where settings come from: defaults, arguments, Java options and their precedence. */
import { assertMatches, check, requireValue, waitUntil } from "../support/checks.ts";
import { run, serve, workDir, writeFile } from "../support/processes.ts";
import { getEffectiveConfig, writeConfigFile } from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

const minimalConfig = "dataDir=./data\nclientPort=2181\n";

await check("uses development defaults without a file", async () => {
  const defaults = {
    clientPort: "2181",
    clientPortAddress: "127.0.0.1",
    dataDir: "./zabra-data",
    tickTime: "2000",
    maxClientCnxns: "0",
  };
  assertMatches(await getEffectiveConfig([]), {
    ...defaults,
    "4lw.commands.whitelist": "*",
    "autopurge.purgeInterval": "1",
    "autopurge.snapRetainCount": "3",
  });
});

await check("uses ZooKeeper's defaults with a file", async () => {
  const defaults = {
    tickTime: "3000",
    maxClientCnxns: "60",
    snapCount: "100000",
    "autopurge.purgeInterval": "0",
  };
  assertMatches(
    await getEffectiveConfig([writeConfigFile("small.cfg", "dataDir=data\nclientPort=2181\n")]),
    defaults,
  );
});

await check("reads positional arguments", async () => {
  assertMatches(await getEffectiveConfig([2182, "elsewhere", 2500, 7]), {
    clientPort: "2182",
    dataDir: "elsewhere",
    tickTime: "2500",
    maxClientCnxns: "7",
  });
});

await check("prefers options, then zoo.cfg, -D, JVMFLAGS and SERVER_JVMFLAGS", async () => {
  const file = writeConfigFile("rank.cfg", "dataDir=data\nclientPort=2181\nsnapCount=1001\n");
  const env = {
    SERVER_JVMFLAGS:
      "-Dzookeeper.snapCount=2 -Dzookeeper.maxCnxns=2 " +
      "-Dzookeeper.commitLogCount=602 -Dzookeeper.preAllocSize=100",
    JVMFLAGS: "-Dzookeeper.maxCnxns=3 -Dzookeeper.commitLogCount=603",
  };
  const options = ["--port", 2190, "--host", "127.0.0.2", "--data-dir", "other"];
  const expected = { snapCount: "1001", maxCnxns: "3", commitLogCount: "604", preAllocSize: "100" };
  const overridden = { clientPort: "2190", clientPortAddress: "127.0.0.2", dataDir: "other" };
  assertMatches(await getEffectiveConfig([...options, file, "-Dzookeeper.commitLogCount=604"], { env }), {
    ...expected,
    ...overridden,
  });
});

await check("accepts names that appear only in ZooKeeper's documentation", async () => {
  const text = `dataDir=data
clientPort=2181
requestThrottleLimit=5
connectionMaxTokens=6
jute.maxbuffer=4000000
`;
  const expected = {
    request_throttle_max_requests: "5",
    connection_throttle_tokens: "6",
    "jute.maxbuffer": "4000000",
  };
  assertMatches(await getEffectiveConfig([writeConfigFile("aliases.cfg", text)]), expected);
});

await check("ranks JVM variables, java.env and zookeeper-env.sh", async () => {
  writeFile(`${workDir}/ranked/zoo.cfg`, minimalConfig);
  const formatFlags = (value: string | number, ...names: string[]) =>
    names.map((name) => `-Dzookeeper.${name}=${value}`).join(" ");
  writeFile(
    `${workDir}/ranked/java.env`,
    `# read without a shell
LIMIT=604
export SERVER_JVMFLAGS="${formatFlags("${LIMIT}", "maxCnxns")} \\
  ${formatFlags("${NONE:-604}", "snapCount", "commitLogCount")} $SERVER_JVMFLAGS"
`,
  );
  writeFile(`${workDir}/ranked/zookeeper-env.sh`, `JVMFLAGS='${formatFlags(603, "preAllocSize")}'\n`);
  const env = {
    JVMFLAGS: formatFlags(606, "globalOutstandingLimit"),
    SERVER_JVMFLAGS: formatFlags(605, "globalOutstandingLimit", "maxCnxns"),
    JAVA_TOOL_OPTIONS: formatFlags(601, "snapCount", "largeRequestThreshold"),
    JDK_JAVA_OPTIONS: formatFlags(602, "largeRequestThreshold"),
    _JAVA_OPTIONS: formatFlags(607, "largeRequestMaxBytes"),
  };
  const expected = {
    globalOutstandingLimit: "606",
    maxCnxns: "605",
    snapCount: "604",
    commitLogCount: "604",
    preAllocSize: "603",
  };
  assertMatches(await getEffectiveConfig(["ranked/zoo.cfg"], { env }), {
    ...expected,
    largeRequestThreshold: "602",
    largeRequestMaxBytes: "607",
  });
});

await check("applies KAFKA_OPTS to zookeeper.properties", async () => {
  writeFile(`${workDir}/kafka/zookeeper.properties`, minimalConfig);
  assertMatches(
    (
      await getEffectiveConfig(["kafka/zookeeper.properties"], {
        env: { KAFKA_OPTS: "-Dzookeeper.snapCount=1001" },
      })
    ).snapCount,
    "1001",
  );
});

await check("ignores an option in JAVA_TOOL_OPTIONS that would prevent startup", async () => {
  writeFile(`${workDir}/shared/zoo.cfg`, minimalConfig);
  assertMatches(
    (
      await getEffectiveConfig(["shared/zoo.cfg"], {
        env: { JAVA_TOOL_OPTIONS: "-Dzookeeper.ssl.crl=true -Dzookeeper.snapCount=1001" },
      })
    ).snapCount,
    "1001",
  );
});

for (const [name, value] of [
  ["SERVER_JVMFLAGS", "-Xmx512m"],
  ["JVMFLAGS", "-XX:MaxHeapSize=512m"],
  ["ZK_SERVER_HEAP", "512"],
  ["ZOO_HEAP_SIZE", "512"],
])
  await check(`limits memory with ${name}=${value}`, async () => {
    writeFile(`${workDir}/heap/zoo.cfg`, minimalConfig);
    const { lines } = await run(["--check-config", "heap/zoo.cfg"], { env: { [name]: value } });
    assertMatches(
      lines.some((line) => line.startsWith("info: ") && line.includes(name) && line.includes("512 MB")),
      true,
      lines.join("; "),
    );
  });

await check("rejects creates above -Xmx but still serves reads and deletes", async () => {
  const server = await serve(["--port", 0, "--memory"], { env: { SERVER_JVMFLAGS: "-Xmx64m" } });
  const client = await WireClient.connect(server.port);
  await client.create("/big", "");
  let count = 0;
  const code = await waitUntil(
    "a rejected create",
    () =>
      client.create(`/big/${count}`, "x".repeat(1_000_000)).then(
        () => void (count += 1),
        (error) => error.code,
      ),
    60_000,
  );
  assertMatches(code, -125);
  assertMatches(requireValue((await client.get("/big/0")).data).length, 1_000_000);
  await client.delete("/big/0");
  assertMatches(
    server.log.some(({ msg }) => /^memory: .* in use/.test(msg)),
    true,
    "the line `memory: … in use`",
  );
  await server.stop();
});
