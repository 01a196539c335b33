import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir, userInfo } from "node:os";
import { pathToFileURL } from "node:url";
import { expect } from "chai";
import { applyLogback } from "../../../../src/cli/config/logbackXml.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { join, toForwardSlashes } from "../../../harness/portablePaths.ts";

/** The relevant parts of ZooKeeper's default logback.xml, with both file appenders enabled. */
const logbackXml = `<configuration>
  <property name="zookeeper.log.threshold" value="INFO" />
  <!--property name="zookeeper.log.dir" value="/nowhere" /-->
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%m%n</pattern></encoder></appender>
  <appender name="ROLLINGFILE" class="ch.qos.logback.core.rolling.RollingFileAppender">
    <File>\${zookeeper.log.dir}/\${zookeeper.log.file:-zookeeper.log}</File>
    <encoder>
      <pattern>%d{ISO8601} - %-5p - %m%n</pattern>
    </encoder>
    <filter class="ch.qos.logback.classic.filter.ThresholdFilter"><level>\${zookeeper.log.threshold}</level></filter>
    <rollingPolicy class="ch.qos.logback.core.rolling.FixedWindowRollingPolicy">
      <maxIndex>4</maxIndex>
      <FileNamePattern>\${zookeeper.log.dir}/old.%i.log</FileNamePattern>
    </rollingPolicy>
    <triggeringPolicy class="ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy">
      <MaxFileSize>256MB</MaxFileSize>
    </triggeringPolicy>
  </appender>
  <appender name="RFAAUDIT" class="ch.qos.logback.core.rolling.RollingFileAppender">
    <File>\${zookeeper.log.dir}/audit.log</File>
  </appender>
  <logger name="org.apache.zookeeper.audit.Slf4jAuditLogger" additivity="false" level="INFO">
    <appender-ref ref="RFAAUDIT" />
  </logger>
  <root level="DEBUG">
    <appender-ref ref="CONSOLE" />
    <appender-ref ref="ROLLINGFILE" />
  </root>
</configuration>`;

describe("logback.xml support", () => {
  let dir: string;
  let logDir: string;
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "logback-"));
    logDir = join(dir, "logs");
    mkdirSync(logDir);
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  function load(xml: string, lines: readonly string[] = [], env: Record<string, string> = {}): LoadedConfig {
    const file = join(dir, "zoo.cfg");
    writeFileSync(join(dir, "logback.xml"), xml);
    writeFileSync(file, [`dataDir=${dir}/data`, "clientPort=0", ...lines].join("\n"));
    const fullEnv = { ZOO_LOG_DIR: logDir, ...env };
    return applyLogback(loadConfig({ file, env: fullEnv }), fullEnv);
  }

  const getLogNotices = ({ notices }: LoadedConfig): string[] =>
    notices
      .map(({ text }) => toForwardSlashes(text).replaceAll(dir, ""))
      .filter((text) => text.includes("log"));

  it("falls back to the default logback.xml if logback.configurationFile names a missing file", () => {
    const getWarningsForFile = (name: string): string => {
      const env = { SERVER_JVMFLAGS: `-Dlogback.configurationFile=${name}` };
      return load(logbackXml, [], env).warnings.join();
    };
    expect(getWarningsForFile("/nowhere/other.xml")).to.match(
      /other\.xml: no such file(; |\. [A-Z]:).*logback\.xml instead$/,
    );
    expect(getWarningsForFile("logback.xml")).to.equal("");
  });

  it("sets the log file, rotation policy, pattern and level", () => {
    const loadResult = load(logbackXml);
    expect(loadResult.config.log).to.deep.equal({
      format: null,
      file: {
        path: join(logDir, "zookeeper.log"),
        pattern: "%d{ISO8601} - %-5p - %m%n",
        maxFileBytes: 256 * 1024 * 1024,
        maxRotatedFiles: 4,
        rotatedPattern: join(logDir, "old.%i.log"),
      },
      // The appender's INFO threshold overrides the root logger's DEBUG level.
      level: "info",
      consoleLevel: "trace",
    });
    expect(loadResult.config.audit.file).to.equal(null);
    expect(getLogNotices(loadResult)).to.deep.equal([
      "writing the log to /logs/zookeeper.log, as configured in /logback.xml; set log.file=<path> to override",
    ]);
  });

  it("sets the audit log file if auditing is enabled", () => {
    const { audit } = load(logbackXml, ["audit.enable=true"]).config;
    expect(audit).to.deep.include({ enabled: true, file: join(logDir, "audit.log") });
    expect(audit.appender).to.include({ maxFileBytes: 10 * 1024 * 1024, rotatedPattern: null });
  });

  it("keeps logging to standard output if the logger also has a console appender", () => {
    const getConsoleLevel = (xml: string): string | undefined => load(xml).config.log.consoleLevel;
    const filter =
      '<filter class="ch.qos.logback.classic.filter.ThresholdFilter"><level>WARN</level></filter>';
    expect(getConsoleLevel(logbackXml)).to.equal("trace");
    expect(getConsoleLevel(logbackXml.replace('ConsoleAppender">', `$&${filter}`))).to.equal("warn");
    expect(getConsoleLevel(logbackXml.replace('<appender-ref ref="CONSOLE" />', ""))).to.equal(undefined);
  });

  it("warns about the parts of a console appender that it ignores", () => {
    const body = '<target>System.err</target><filter class="ch.qos.logback.classic.filter.LevelFilter"/>';
    const { config, warnings } = load(logbackXml.replace('ConsoleAppender">', `$&${body}`));
    expect(config.log.consoleLevel).to.equal("trace");
    expect(warnings.join()).to.include("CONSOLE: ignoring its filter").and.include("ignoring its target");
  });

  it("reads every filter of an appender, in any order", () => {
    const threshold = '<filter class="ThresholdFilter"><level>WARN</level></filter>';
    const other = '<filter class="LevelFilter"/>';
    for (const filters of [threshold + other, other + threshold]) {
      const { config, warnings } = load(logbackXml.replace('ConsoleAppender">', `$&${filters}`));
      expect(config.log.consoleLevel).to.equal("warn");
      expect(warnings.join()).to.include("CONSOLE: ignoring its filters other than ThresholdFilter");
    }
    expect(load(logbackXml.replace("<filter ", `${other}$&`)).config.log.level).to.equal("info");
  });

  it("names each appender that would receive audit entries only in ZooKeeper", () => {
    const getWarnings = (xml: string): string[] =>
      load(xml, ["audit.enable=true"]).warnings.map((text) => text.replace(/.*goes only to /, ""));
    const auditRef = '<appender-ref ref="RFAAUDIT" />';
    expect(getWarnings(logbackXml)).to.deep.equal([]);
    expect(getWarnings(logbackXml.replace(auditRef, '$&<appender-ref ref="CONSOLE" />'))).to.deep.equal([
      "its file, and not to appender CONSOLE",
    ]);
    const additiveXml = logbackXml.replace('additivity="false"', "");
    expect(getWarnings(additiveXml)).to.deep.equal([
      "its file, and not to appender ROLLINGFILE",
      "its file, and not to appender CONSOLE",
    ]);
    expect(getWarnings(additiveXml.replace(auditRef, ""))).to.deep.equal([]);
    const consoleOnlyXml = logbackXml
      .replace('<appender-ref ref="CONSOLE" />', "")
      .replace(auditRef, '<appender-ref ref="CONSOLE" />');
    expect(getWarnings(consoleOnlyXml)).to.deep.equal(["the server log, and not to appender CONSOLE"]);
    expect(load(additiveXml).warnings).to.deep.equal([]);
    expect(getWarnings(additiveXml.replace("audit.log", "${unset}")).join())
      .to.include("not writing the audit log to a file")
      .and.not.include("not to appender");
  });

  it("warns about the audit log's level and threshold only if they would hide entries in ZooKeeper", () => {
    const getWarnings = (xml: string): string => load(xml, ["audit.enable=true"]).warnings.join();
    const threshold = '<filter class="ThresholdFilter"><level>ERROR</level></filter>';
    expect(getWarnings(logbackXml.replace('level="INFO"', 'level="INFO, RFAAUDIT"'))).to.equal("");
    for (const xml of [
      logbackXml.replace('level="INFO"', 'level="ERROR"'),
      logbackXml.replace('level="INFO"', 'level="OFF"'),
      logbackXml.replace("audit.log</File>", `$&${threshold}`),
    ])
      expect(getWarnings(xml)).to.match(/^[^,]*RFAAUDIT receives all audit entries, regardless[^,]*$/);
  });

  it("does not call logback.xml ignored if it configures only the audit log", () => {
    const xml = logbackXml.replace('<appender-ref ref="ROLLINGFILE" />', "");
    expect(getLogNotices(load(xml, ["audit.enable=true"])).join()).not.to.include("is ignored");
    expect(getLogNotices(load(xml)).join()).to.include("logback.xml is ignored");
  });

  it("gives the log settings in zoo.cfg precedence over logback.xml", () => {
    const { config } = load(logbackXml, [
      "audit.enable=true",
      "audit.file=/tmp/a",
      "log.file=/tmp/b",
      "log.format=apache",
    ]);
    expect(config.audit).to.include({ file: "/tmp/a", appender: null });
    expect(config.log).to.deep.include({ format: "apache", level: null });
    expect(config.log.file).to.deep.include({ path: "/tmp/b", pattern: null });
  });

  it("expands built-in logback and Java variables in the log file name", () => {
    const { username } = userInfo();
    const year = String(new Date().getFullYear());
    writeFileSync(join(dir, "more.properties"), "place=rack\\u0037\n");
    const xmlHeader = `<configuration>
      <contextName>zk-\${user.name}</contextName>
      <timestamp key="year" datePattern="yyyy"/>
      <property file="more.properties"/>
      <define name="host" class="ch.qos.logback.core.property.CanonicalHostNamePropertyDefiner"/>`;
    for (const [expression, file] of [
      ["${HOSTNAME}", hostname()],
      ["${host}", hostname()],
      ["${CONTEXT_NAME}", `zk-${username}`],
      ["${user.name}", username],
      ["${year}", year],
      ["${place}", "rack7"],
      ["${unset:-${user.name}-${year}}", `${username}-${year}`],
    ]) {
      const xml = logbackXml
        .replace("<configuration>", xmlHeader)
        .replace("${zookeeper.log.file:-zookeeper.log}", expression);
      expect(load(xml, [], { HOSTNAME: "of-the-shell" }).config.log.file?.path, expression).to.equal(
        join(logDir, file),
      );
    }
    expect(load(logbackXml.replace("zookeeper.log}", "${CONTEXT_NAME}}")).config.log.file?.path).to.equal(
      join(logDir, "default"),
    );
  });

  it("ignores a logback.xml that defines no usable log file", () => {
    const appenderRef = '<appender-ref ref="ROLLINGFILE" />';
    for (const [xml, notice] of [
      [
        logbackXml.replace(appenderRef, ""),
        /^\/logback\.xml is ignored; set log\.format=apache .*log\.file=/,
      ],
      [
        logbackXml.replace("${zookeeper.log.dir}/", "${where}/"),
        /appender ROLLINGFILE refers to the undefined variable where; set log\.file=/,
      ],
      [
        logbackXml.replace("${zookeeper.log.dir}/", `${dir}/zoo.cfg/`),
        /cannot write .*\/zoo\.cfg\/zookeeper\.log: .*log\.file=/,
      ],
    ] as const) {
      const loadResult = load(xml);
      expect(loadResult.config.log).to.deep.equal({ format: null, file: null, level: null });
      expect(getLogNotices(loadResult)).to.have.length(1);
      expect(getLogNotices(loadResult)[0]).to.match(notice);
    }
  });

  it("falls back to ZooKeeper's default pattern if the configured pattern is unsupported", () => {
    const loadResult = load(logbackXml.replace("%-5p", "%highlight(%p)"));
    expect(loadResult.config.log.file?.pattern).to.match(/^%d\{ISO8601\} \[myid:/);
    expect(loadResult.warnings.at(-1)).to.match(/unsupported pattern .*highlight/);
  });

  it("ignores a legacy log4j.properties with a notice", () => {
    const file = join(dir, "zoo.cfg");
    writeFileSync(file, `dataDir=${dir}/data\nclientPort=0\n`);
    writeFileSync(join(dir, "log4j.properties"), "log4j.rootLogger=INFO, ROLLINGFILE\n");
    expect(getLogNotices(applyLogback(loadConfig({ file }), {}))[0]).to.match(
      /^\/log4j\.properties is ignored; .*log\.file=/,
    );
  });

  describe("with less common elements", () => {
    const buildAppender = (name: string, body = "", className = "FileAppender"): string =>
      `<appender name="${name}" class="ch.qos.logback.core.${className}"><file>\${zookeeper.log.dir}/${name}.log</file>${body}</appender>`;
    const buildRollingAppender = (body: string): string =>
      buildAppender("a", body, "rolling.RollingFileAppender");
    const buildAppenderRefs = (...names: string[]): string =>
      names.map((name) => `<appender-ref ref="${name}"/>`).join("");
    const buildRootLogger = (...names: string[]): string =>
      `<root level="INFO">${buildAppenderRefs(...names)}</root>`;
    const thresholdFilter =
      '<filter class="ch.qos.logback.classic.filter.ThresholdFilter"><level>ERROR</level></filter>';
    const loadBody = (body: string, lines: readonly string[] = []): LoadedConfig =>
      load(`<?xml version="1.0"?>\n<!DOCTYPE configuration>\n<configuration>${body}</configuration>`, lines);

    it("decodes CDATA, character references and comments in a pattern", () => {
      const pattern = "<![CDATA[%d <%p> <!-- &lt; -->]]>&#32;&#x2d;<!-- no --> &amp;%m%n";
      const { config, warnings } = loadBody(
        buildAppender("a", `<encoder><pattern>${pattern}</pattern></encoder>`) + buildRootLogger("a"),
      );
      expect([config.log.file?.pattern, warnings]).to.deep.equal(["%d <%p> <!-- &lt; --> - &%m%n", []]);
    });

    it("reads included files and resources", () => {
      writeFileSync(join(dir, "more.xml"), `<included>${buildAppender("a")}</included>`);
      for (const source of [
        `file="${dir}/more.xml"`,
        'resource="more.xml"',
        `url="${pathToFileURL(dir).href}/more.xml"`,
      ]) {
        const { config, warnings } = loadBody(
          `<include ${source}/><include optional="true" file="no.xml"/>${buildRootLogger("a")}`,
        );
        expect([config.log.file?.path, warnings]).to.deep.equal([join(logDir, "a.log"), []]);
      }
    });

    it("uses the level and file of the org.apache.zookeeper logger", () => {
      const logger = `<logger name="org.apache.zookeeper" additivity="false"><level value="WARN"/>${buildAppenderRefs("a")}</logger>`;
      const { config, warnings } = loadBody(
        buildAppender("a") + buildAppender("b") + logger + buildRootLogger("b"),
      );
      expect([config.log.file?.path, config.log.level, warnings]).to.deep.equal([
        join(logDir, "a.log"),
        "warn",
        [],
      ]);
    });

    it("prefers the file appender that has no threshold filter", () => {
      const { config, warnings } = loadBody(
        buildAppender("errors", thresholdFilter) + buildAppender("a") + buildRootLogger("errors", "a"),
      );
      expect(config.log.file?.path).to.equal(join(logDir, "a.log"));
      expect(warnings.join()).to.include("ignoring appender errors");
    });

    const timeBasedPolicy =
      '<rollingPolicy class="x.TimeBasedRollingPolicy"><maxHistory>365</maxHistory></rollingPolicy>';
    const warningCases: readonly (readonly [string, string, RegExp])[] = [
      [
        "an XML layout",
        buildAppender("a", '<encoder><layout class="x.XMLLayout"/></encoder>'),
        /XMLLayout.*default format/,
      ],
      ["a JSON encoder", buildAppender("a", '<encoder class="x.LogstashEncoder"/>'), /LogstashEncoder/],
      [
        "time-based rotation",
        buildRollingAppender(timeBasedPolicy),
        /<maxhistory> 365.*10485760 bytes and retains 7 rotated files/,
      ],
      ["compression", buildRollingAppender("<fileNamePattern>a.%i.gz</fileNamePattern>"), /a\.%i\.gz/],
      [
        "an invalid size",
        buildRollingAppender("<maxFileSize>1.5 GB</maxFileSize>"),
        /1\.5 GB.*10485760 bytes/,
      ],
      ["append=false", buildAppender("a", "<append>false</append>"), /<append> false/],
      ["an unsupported charset", buildAppender("a", "<encoder><charset>GBK</charset></encoder>"), /GBK/],
      ["a threshold above INFO", buildAppender("a", thresholdFilter), /ignoring the threshold error/],
      ["an unsupported filter", buildAppender("a", '<filter class="x.LevelFilter"/>'), /LevelFilter/],
      ["syslog", '<appender name="a" class="x.SyslogAppender"/>', /SyslogAppender is not supported/],
      ["an undefined appender", "", /appender a is not defined/],
      [
        "a condition",
        `<if condition="true"><then>${buildAppender("a")}</then></if>`,
        /unsupported element <if>/,
      ],
      [
        "a per-package logger",
        '<logger name="org.apache.zookeeper.server" level="OFF"/>',
        /ignoring logger .*server because/,
      ],
      ["a missing include", '<include file="no.xml"/>', /cannot read no\.xml/],
      ["a missing properties file", '<property file="no.properties"/>', /cannot read no\.properties/],
      ["a file that includes itself", '<include resource="logback.xml"/>', /includes itself/],
      ["malformed XML", "\n<appender>", /line 4: malformed XML \(unexpected close tag/],
      [
        "a property that expands exponentially",
        '<property name="x" value="${x}${x}"/>'.repeat(40),
        /exceeds 10000/,
      ],
    ];
    for (const [description, body, warning] of warningCases)
      it(`warns about ${description}`, () => {
        const { warnings } = loadBody(body + buildRootLogger("a"));
        expect(warnings.filter((text) => text.includes("logback.xml")).join()).to.match(warning);
      });

    it("warns about unsupported audit log rotation only if auditing is enabled", () => {
      const body = `${buildRollingAppender(timeBasedPolicy)}<logger name="org.apache.zookeeper.audit.Slf4jAuditLogger">${buildAppenderRefs("a")}</logger>`;
      expect(loadBody(body).warnings).to.deep.equal([]);
      expect(loadBody(body, ["audit.enable=true"]).warnings.join()).to.include("<maxhistory> 365");
    });
  });

  it("still rejects an invalid log.format in zoo.cfg", () => {
    expect(() => load("", ["log.format=xml"])).to.throw(
      /log\.format=xml: invalid log format; use one of json, text, apache/,
    );
  });
});
