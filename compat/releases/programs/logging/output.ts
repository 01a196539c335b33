/* Log formats and destinations, including the file appenders in logback.xml. */
import { existsSync, readFileSync, renameSync } from "node:fs";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { run, serve, workDir, writeFile } from "../support/processes.ts";
import { writeServerConfig } from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

function writeConfig(name: string, text: string): void {
  writeServerConfig(name, `admin.enableServer=false\n${text}`);
}

const apachePattern =
  /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3} \[myid:\d*\] - INFO  \[main:Zabra@1\] - ready: serving clients on /m;
const readyPattern = /ready: serving clients on /;

function readText(path: string): string {
  return readFileSync(`${workDir}/${path}`, "utf8");
}

const formats = [
  ["log.format=apache in zoo.cfg", "log.format=apache\n", [], {}, apachePattern],
  ["--log-format apache", "", ["--log-format", "apache"], {}, apachePattern],
  ["ZABRA_LOG_FORMAT=apache", "", [], { ZABRA_LOG_FORMAT: "apache" }, apachePattern],
  ["log.format=json", "log.format=json\n", [], {}, /^\{.*"msg":"ready: serving clients on /m],
  ["log.format=text", "log.format=text\n", [], {}, /^[^{]*ready: serving clients on /m],
] as const;

for (const [description, text, args, env, pattern] of formats)
  await check(`applies ${description}`, async () => {
    writeConfig("format", text);
    const server = await serve([...args, "zoo.cfg"], { cwd: `${workDir}/format`, env, readyPattern });
    await server.stop();
    const lines = server.log.map((entry) => entry.text ?? JSON.stringify(entry)).join("\n");
    assertMatches(pattern.test(lines), true, lines);
  });

await check("exits with code 2 for an unknown format", async () => {
  writeConfig("format", "log.format=xml\n");
  assertMatches((await run(["--check-config", "format/zoo.cfg"])).code, 2);
});

await check("reopens log.file on SIGHUP", async () => {
  writeConfig("file", "log.file=./logs/zookeeper.log\n");
  const server = await serve(["zoo.cfg"], { cwd: `${workDir}/file` });
  await waitUntil("the line in the file", () => readyPattern.test(readText("file/logs/zookeeper.log")));
  renameSync(`${workDir}/file/logs/zookeeper.log`, `${workDir}/file/logs/moved`);
  process.kill(server.pid, "SIGHUP");
  await waitUntil("a new file", () => existsSync(`${workDir}/file/logs/zookeeper.log`));
  assertMatches(await server.stop(), 0);
});

await check("writes to the file appender in logback.xml", async () => {
  writeConfig("logback", "");
  writeFile(
    `${workDir}/logback/logback.xml`,
    `<configuration>
  <property name="zookeeper.log.file" value="zookeeper.log" />
  <appender name="ROLLINGFILE" class="ch.qos.logback.core.rolling.RollingFileAppender">
    <File>\${zookeeper.log.dir}/\${zookeeper.log.file}</File>
    <encoder><pattern>%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n</pattern></encoder>
    <rollingPolicy class="ch.qos.logback.core.rolling.FixedWindowRollingPolicy">
      <maxIndex>3</maxIndex>
      <FileNamePattern>\${zookeeper.log.dir}/\${zookeeper.log.file}.%i</FileNamePattern>
    </rollingPolicy>
    <triggeringPolicy class="ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy">
      <MaxFileSize>10MB</MaxFileSize>
    </triggeringPolicy>
  </appender>
  <root level="INFO"><appender-ref ref="ROLLINGFILE" /></root>
</configuration>
`,
  );
  const server = await serve(["zoo.cfg"], {
    cwd: `${workDir}/logback`,
    env: { ZOO_LOG_DIR: `${workDir}/logback/logs` },
  });
  await waitUntil("the line in the file", () => apachePattern.test(readText("logback/logs/zookeeper.log")));
  await server.stop();
});

await check("writes to both the console and the file appender in logback.xml", async () => {
  writeConfig("both", "");
  const encoder =
    "<encoder><pattern>%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n</pattern></encoder>";
  writeFile(
    `${workDir}/both/logback.xml`,
    `<configuration>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">${encoder}</appender>
  <appender name="FILE" class="ch.qos.logback.core.FileAppender"><File>zookeeper.log</File>${encoder}</appender>
  <root level="INFO"><appender-ref ref="CONSOLE" /><appender-ref ref="FILE" /></root>
</configuration>
`,
  );
  const server = await serve(["zoo.cfg"], { cwd: `${workDir}/both`, readyPattern });
  const port = Number(/clients on .*?:(\d+)/.exec(server.ready.msg ?? server.ready.text)?.[1]);
  // Without the console appender, only the startup messages would reach standard output.
  await WireClient.connect(port, { lastZxidSeen: 0x7_0000_0000 }).catch(() => undefined);
  const message = "client has seen a later zxid than this server";
  await waitUntil("the line in the file", () => readText("both/zookeeper.log").includes(message));
  await waitUntil("the line on standard output", () => JSON.stringify(server.log).includes(message));
  await server.stop();
});
