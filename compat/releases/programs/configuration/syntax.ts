/* The syntax and encodings of zoo.cfg, and the errors for invalid configurations. */
import { writeFileSync } from "node:fs";
import { assertMatches, check } from "../support/checks.ts";
import { run, serve, workDir, writeFile, type Arguments, type CommandOptions } from "../support/processes.ts";
import { getEffectiveConfig, writeConfigFile } from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

const minimalConfig = "dataDir=./data\nclientPort=2181\n";
const handwritten = `dataDir="./w data" # note
dataLogDir=\${LOGS:-./logs};
export clientPort=2182
"clientPortAddress=127.0.0.1"
tickTime,2500
initLimit=10 ; ticks
snapCount='1001'
DigestAuthenticationProvider.superDigest=super:a#b
autopurge.purgeInterval=\\
  24
`;
const expected = {
  dataDir: "./w data",
  dataLogDir: "./logs",
  clientPort: "2182",
  clientPortAddress: "127.0.0.1",
  tickTime: "2500",
  snapCount: "1001",
  "autopurge.purgeInterval": "24",
};

await check("parses comments, quotes, separators, variables and `export`", async () => {
  writeFile(`${workDir}/conf/zoo.cfg`, handwritten);
  assertMatches(await getEffectiveConfig(["conf/zoo.cfg"]), expected);
});

await check("expands ~ to the home directory", async () => {
  writeFile(`${workDir}/conf/home.cfg`, "dataDir=~/x\nclientPort=2181\n");
  assertMatches((await getEffectiveConfig(["conf/home.cfg"])).dataDir, `${workDir}/x`);
});

const encodings = {
  "UTF-16 with a byte order mark": Buffer.from(`\uFEFF${handwritten}`, "utf16le"),
  "UTF-8 with a byte order mark and CRLF": Buffer.from(`\uFEFF${handwritten.replaceAll("\n", "\r\n")}`),
};

for (const [encoding, bytes] of Object.entries(encodings))
  await check(`reads ${encoding}`, async () => {
    writeFileSync(`${workDir}/conf/saved.cfg`, bytes);
    assertMatches(await getEffectiveConfig(["conf/saved.cfg"]), expected);
  });

const invalidLines = {
  "server1=a:1:2": "server1",
  "group1=1": "group1",
  "tickTime=2000 initLimit=10": "initLimit",
  "dataLogDir=${NONE}": "NONE",
  "tickTime={{ ticks }}": "tickTime",
  "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\nmetricsProvider.httpPort=2181":
    "metricsProvider.httpPort",
  "dataLogDir=": "dataLogDir",
  "audit.enable=true\naudit.file=./conf": "audit.file",
};

for (const [line, expectedText] of Object.entries(invalidLines))
  await check(`rejects ${line.split("\n").at(-1)} and names the cause`, async () => {
    writeFile(`${workDir}/conf/invalid.cfg`, `${minimalConfig}${line}\n`);
    const { code, stderr } = await run(["--check-config", "conf/invalid.cfg"]);
    assertMatches([code, stderr.includes(expectedText)], [2, true], stderr);
  });

await check("finds data in a directory whose name includes the comment", async () => {
  let server = await serve(["--port", 0, "--data-dir", "./old # note"]);
  await (await WireClient.connect(server.port)).create("/persistent", "one");
  await server.stop();
  writeFile(
    `${workDir}/old.cfg`,
    `dataDir=./old # note
clientPort=0
clientPortAddress=127.0.0.1
admin.enableServer=false
`,
  );
  server = await serve(["old.cfg"]);
  assertMatches(await (await WireClient.connect(server.port)).getText("/persistent"), "one");
  await server.stop();
  // If both directories contain data, the server must not silently choose one.
  server = await serve(["--port", 0, "--data-dir", "./old"]);
  await (await WireClient.connect(server.port)).create("/other", "");
  await server.stop();
  const { code, stderr } = await run(["old.cfg"]);
  assertMatches([code !== 0, stderr.includes("old # note")], [true, true], stderr);
});

function checkRejected(
  description: string,
  code: number,
  args: Arguments,
  expectedText: string,
  options?: CommandOptions,
): Promise<void> {
  return check(`exits with code ${code} and names ${description}`, async () => {
    const { code: actual, stderr, stdout } = await run(args, options);
    assertMatches(
      { code: actual, named: stderr.includes(expectedText) },
      { code, named: true },
      `${stdout}${stderr}`,
    );
  });
}

await checkRejected(
  "an invalid value",
  2,
  ["--check-config", writeConfigFile("bad.cfg", "dataDir=data\nclientPort=2181\ntickTime=soon\n")],
  "tickTime",
);
await checkRejected("a missing file", 2, ["nowhere.cfg"], "nowhere.cfg");
await checkRejected("an invalid log level", 2, ["--memory", "--port", 0], "LOG_LEVEL", {
  env: { LOG_LEVEL: "loud" },
});
await checkRejected(
  "a directory that it may not create",
  3,
  ["--check-config", "--data-dir", "none"],
  "none",
  { env: { ZOO_DATADIR_AUTOCREATE_DISABLE: "1" } },
);

await check("rejects a misspelled security setting but not an unknown exporter", async () => {
  const checkConfig = (line: string) =>
    run([
      "--check-config",
      writeConfigFile(
        "typo.cfg",
        `dataDir=./typo
clientPort=0
clientPortAddress=127.0.0.1
admin.enableServer=false
${line}
`,
      ),
    ]);
  const { code, stdout, stderr } = await checkConfig("enforce.auth.enabld=true");
  assertMatches(
    [
      code,
      `${stdout}${stderr}`.includes("enforce.auth.enabld"),
      (await checkConfig("metricsProvider.className=com.example.Own")).code,
    ],
    [2, true, 0],
  );
});
