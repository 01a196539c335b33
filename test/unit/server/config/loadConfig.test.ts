import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { getClientClaims } from "../../../../src/server/config/configuredPorts.ts";
import type { ConfigInput } from "../../../../src/server/config/defaultsAndOverrides.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { loadClientKerberosOptions } from "../../../../src/server/config/saslAndJaasConfig.ts";
import type { ServerConfig } from "../../../../src/server/config/serverConfig.ts";
import { buildAuthSettings } from "../../../../src/server/coreOptions.ts";
import { ExitCode } from "../../../../src/util/exitCodes.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { join } from "../../../harness/portablePaths.ts";

describe("loadConfig", () => {
  let dir = "";
  let file = "";

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-config-"));
    file = join(dir, "zoo.cfg");
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  /** Loads a zoo.cfg with the given text. A dataDir and a client port are prepended unless `raw` is set. */
  function load(text: string, input: Partial<ConfigInput> & { raw?: boolean } = {}): LoadedConfig {
    const baseSettings = input.raw === true ? "" : `dataDir=${dir}/data\nclientPort=2181\n`;
    writeFileSync(file, `${baseSettings}${text}`);
    return loadConfig({ file, ...input });
  }

  function getLoadError(text: string, input: Partial<ConfigInput> & { raw?: boolean } = {}): ZabraError {
    try {
      load(text, input);
    } catch (error) {
      if (error instanceof ZabraError) return error;
      throw error;
    }
    throw new Error(`expected the configuration to be rejected: ${text}`);
  }

  it("does not take a file named server.cfg for a server.N line", () => {
    const entries = [{ key: "clientPort", value: "2181", origin: "server.cfg line 1" }];
    const { config } = loadConfig({ entries, overrides: { memory: true } });
    expect(getClientClaims(config)[0].setting).to.equal("server.cfg line 1: clientPort=2181");
  });

  it("keeps the name of an authProvider setting for error messages", () => {
    const className = "org.apache.zookeeper.server.auth.KeyAuthenticationProvider";
    const { registeredProviders } = buildAuthSettings(load(`authProvider.1=${className}`).config, false);
    expect(registeredProviders).to.deep.equal([{ key: "authProvider.1", className }]);
  });

  it("suggests only the provider classes with which a server starts", () => {
    const [warning] = load("authProvider.1=my.Provider").warnings;
    expect(warning).to.include("SASLAuthenticationProvider").and.not.include("KeyAuthenticationProvider");
  });

  it("suggests enforcing only a scheme that verifies credentials", () => {
    for (const [scheme, hint] of [
      ["sasl", "add authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"],
      ["x509", "set secureClientPort"],
      ["key", "use the scheme sasl or x509"],
    ])
      expect(() => load(`enforce.auth.enabled=true\nenforce.auth.schemes=${scheme}`)).to.throw(
        ZabraError,
        hint,
      );
  });

  describe("with a secure client port in server.N", () => {
    beforeEach(() => {
      mkdirSync(join(dir, "data"));
      writeFileSync(join(dir, "data", "myid"), "1");
    });
    const ensembleSettings =
      "initLimit=5\nsyncLimit=2\nserver.1=a:1:2;;10.0.0.1:2281\nserver.2=b:1:2;;2281\n";

    it("takes the secure client address from the server.N line", () => {
      const { network } = load(`dataDir=${dir}/data\n${ensembleSettings}`, { raw: true }).config;
      expect(network.clientAddress).to.equal(null);
      expect(network.secureClientAddress).to.deep.equal({ host: "10.0.0.1", port: 2281 });
    });

    it("rejects a conflicting secureClientPort", () => {
      expect(getLoadError(`${ensembleSettings}secureClientPort=2282`).message).to.include(
        "secureClientPort=2282: does not match the secure client address in server.1",
      );
    });
  });

  describe("values", () => {
    const cases: [string, (config: ServerConfig) => unknown, unknown][] = [
      ["", (config) => config.sessions.tickTimeMs, 3000],
      [
        "",
        (config) => [config.sessions.minSessionTimeoutMs, config.sessions.maxSessionTimeoutMs],
        [6000, 60000],
      ],
      [
        "tickTime=100",
        (config) => [config.sessions.minSessionTimeoutMs, config.sessions.maxSessionTimeoutMs],
        [200, 2000],
      ],
      ["minSessionTimeout=-1\nmaxSessionTimeout=7000", (config) => config.sessions.maxSessionTimeoutMs, 7000],
      [" tickTime \t=  2000  ", (config) => config.sessions.tickTimeMs, 2000],
      ["tickTime=1\ntickTime=2", (config) => config.sessions.tickTimeMs, 2],
      ["", (config) => config.limits.maxClientCnxns, 60],
      ["autopurge.purgeInterval=2", (config) => config.disk.autopurgePurgeIntervalHours, 2],
      ["autopurge.purgeInterval=30m", (config) => config.disk.autopurgePurgeIntervalHours, 0.5],
      ["autopurge.purgeInterval=900S", (config) => config.disk.autopurgePurgeIntervalHours, 0.25],
      ["autopurge.purgeInterval=1800000ms", (config) => config.disk.autopurgePurgeIntervalHours, 0.5],
      ["autopurge.purgeInterval=30d", (config) => config.disk.autopurgePurgeIntervalHours, 720],
      [
        "",
        (config) => [config.limits.multiReadMaxOps, config.limits.multiReadMaxResponseBytes],
        [1000, 64 * 1024 * 1024],
      ],
      ["multiRead.maxOps=5", (config) => config.limits.multiReadMaxOps, 5],
      ["multiRead.maxResponseBytes=4096", (config) => config.limits.multiReadMaxResponseBytes, 4096],
      ["", (config) => config.network.clientAddress, { host: null, port: 2181 }],
      [
        "clientPortAddress=127.0.0.1",
        (config) => config.network.clientAddress,
        { host: "127.0.0.1", port: 2181 },
      ],
      ["clientPortAddress=0.0.0.0", (config) => config.network.clientAddress, { host: null, port: 2181 }],
      ["clientPortAddress=[::1]", (config) => config.network.clientAddress, { host: "::1", port: 2181 }],
      ["secureClientPort=2281", (config) => config.network.secureClientAddress, { host: null, port: 2281 }],
      ["", (config) => config.disk.dataLogDir === config.disk.dataDir, true],
      ["dataLogDir=/l", (config) => config.disk.dataLogDir, "/l"],
      ["preAllocSize=16", (config) => config.disk.preAllocSizeBytes, 16384],
      ["", (config) => config.disk.snapSizeLimitBytes, 4294967296],
      ["", (config) => config.disk.isSnapSizeLimitAdaptive, true],
      ["snapSizeLimitInKb=4194304", (config) => config.disk.isSnapSizeLimitAdaptive, false],
      ["txnLogSizeLimitInKb=0", (config) => config.disk.txnLogSizeLimitBytes, -1],
      ["txnLogSizeLimitInKb=2", (config) => config.disk.txnLogSizeLimitBytes, 2048],
      ["snapCount=1", (config) => config.disk.snapCount, 2],
      ["snapCount=0x10", (config) => config.disk.snapCount, 16],
      ["snapCount=010", (config) => config.disk.snapCount, 8],
      ["commitLogCount=1", (config) => config.disk.commitLogCount, 500],
      ["snapshotSizeFactor=1.5", (config) => config.disk.snapshotSizeFactor, 0.33],
      ["snapshot.compression.method=GZ", (config) => config.disk.snapshotCompression, "gz"],
      ["snapshot.compression.method=zip", (config) => config.disk.snapshotCompression, "none"],
      ["autopurge.snapRetainCount=1", (config) => config.disk.autopurgeSnapRetainCount, 3],
      ["flushDelay=10", (config) => config.source.effective.get("maxWriteQueuePollTime")?.value, "3"],
      ["forceSync=NO", (config) => config.disk.forceSync, true],
      ["forceSync=no", (config) => config.disk.forceSync, false],
      ["skipACL=yes", (config) => config.auth.skipAcl, true],
      ["skipACL=true", (config) => config.auth.skipAcl, false],
      ["digest.enabled=TRUE", (config) => config.tree.digestEnabled, true],
      ["digest.enabled=yes", (config) => config.tree.digestEnabled, false],
      ["", (config) => [config.tree.digestEnabled, config.sessions.closeSessionTxnEnabled], [true, true]],
      [
        "",
        (config) => [config.limits.juteMaxBufferBytes, config.limits.juteMaxBufferExtraBytes],
        [1048575, 1048575],
      ],
      ["jute.maxbuffer.extrasize=1", (config) => config.limits.juteMaxBufferExtraBytes, 1024],
      ["largeRequestThreshold=0", (config) => config.limits.largeRequestThresholdBytes, -1],
      ["largeRequestMaxBytes=0", (config) => config.limits.largeRequestMaxBytes, 100 * 1024 * 1024],
      [
        "connection_throttle_weight_enabled=true",
        (config) => config.throttle.connectionWeights,
        { global: 3, local: 1, renew: 2 },
      ],
      ["maxCnxns=-5", (config) => config.limits.maxCnxns, 0],
      ["4lw.commands.whitelist=ruok, srvr", (config) => config.fourLetterWords.whitelist, "ruok, srvr"],
      ["", (config) => config.fourLetterWords.whitelist, null],
      ["", (config) => [...config.auth.schemes], ["ip", "digest"]],
      ["DigestAuthenticationProvider.enabled=false", (config) => [...config.auth.schemes], ["ip"]],
      ["secureClientPort=1", (config) => [...config.auth.schemes], ["ip", "digest", "x509"]],
      [
        "connection_throttle_tokens=5\nconnection_throttle_weight_enabled=true",
        (config) => [
          config.throttle.connectionThrottle.maxTokens,
          config.throttle.connectionThrottle.fillCount,
        ],
        [15, 3],
      ],
      [
        "connection_throttle_local_session_weight=9\nconnection_throttle_weight_enabled=true",
        (config) => config.throttle.connectionWeights,
        { global: 9, renew: 9, local: 9 },
      ],
      ["jvm.pause.monitor=true", (config) => config.jvmPause.enabled, true],
      [
        "ssl.keyStore.location=/k\nssl.keyStore.password=p",
        (config) => config.tls.settings.keyStore?.password,
        "p",
      ],
      [
        "ssl.handshakeDetectionTimeoutMillis=9",
        (config) => config.tls.settings.handshakeDetectionTimeoutMs,
        9,
      ],
      [
        "ssl.handshakeDetectionTimeoutMillis=0",
        (config) => config.tls.settings.handshakeDetectionTimeoutMs,
        5000,
      ],
      ["ssl.crl=false", (config) => config.tls.settings.crl, false],
      ["secureClientPort=1\nssl.crl=true", (config) => config.tls.settings.crl, true],
      ["client.portUnification=true\nssl.ocsp=True", (config) => config.tls.settings.ocsp, true],
      [
        "enforce.auth.enabled=true\nenforce.auth.schemes=ip, digest",
        (config) => config.auth.enforceAuthSchemes,
        ["ip", "digest"],
      ],
    ];
    for (const [text, selectValue, expected] of cases) {
      it(`sets ${String(selectValue)} to ${JSON.stringify(expected)} given ${JSON.stringify(text)}`, () => {
        expect(selectValue(load(text).config)).to.deep.equal(expected);
      });
    }
  });

  describe("errors", () => {
    const cases: [string, string, RegExp][] = [
      ["a missing dataDir", "!clientPort=1", /dataDir is not set/],
      [
        "a missing client port",
        "!dataDir=/d",
        /clientPort: neither this setting nor secureClientPort is set/,
      ],
      ["a non-numeric tickTime", "tickTime=abc", /line 3: tickTime=abc: must be a 32-bit integer/],
      ["a hexadecimal tickTime", "tickTime=0x10", /must be/],
      ["a tickTime that exceeds 32 bits", "tickTime=2147483648", /must be/],
      [
        "a non-numeric initLimit, even on a standalone server",
        "initLimit=five",
        /line 3: initLimit=five: must be/,
      ],
      [
        "a reconfigEnabled value other than true or false",
        "reconfigEnabled=yes",
        /line 3: reconfigEnabled=yes: must be true or false/,
      ],
      ["a port that is out of range", "secureClientPort=65536", /a port from 0 to 65535/],
      ["a container check interval of 0", "znode.container.checkIntervalMs=0", /must be a positive/],
      ["a tickTime of 0", "tickTime=0", /must be a positive/],
      [
        "a minSessionTimeout above maxSessionTimeout",
        "minSessionTimeout=10\nmaxSessionTimeout=9",
        /must not be greater than maxSessionTimeout \(9\)/,
      ],
      [
        "secureClientPortAddress without secureClientPort",
        "secureClientPortAddress=::1",
        /requires secureClientPort, which is not set; set both/,
      ],
      ["an unsupported electionAlg", "electionAlg=1", /must be 3/],
      ["an invalid peerType", "peerType=boss", /participant or observer/],
      [
        "serverRequireSasl without learnerRequireSasl",
        "quorum.auth.serverRequireSasl=true",
        /requires quorum.auth.learnerRequireSasl/,
      ],
      [
        "learnerRequireSasl without enableSasl",
        "quorum.auth.learnerRequireSasl=true",
        /requires quorum.auth.enableSasl/,
      ],
      [
        "dynamicConfigFile combined with server.N",
        "dynamicConfigFile=/d\nserver.1=h:1:2",
        /must be defined in dynamicConfigFile/,
      ],
      ["a dynamicConfigFile that does not exist", "dynamicConfigFile=/nowhere/d", /cannot be read/],
      [
        "two servers without a myid",
        "server.1=h:1:2\nserver.2=h:3:4",
        /myid is missing; create the file with this server's ID/,
      ],
      [
        "a single server with standaloneEnabled=false and no myid",
        "server.1=h:1:2\nstandaloneEnabled=false",
        /myid is missing/,
      ],
      [
        "standaloneEnabled=false without any server",
        "standaloneEnabled=false",
        /at least one voting server.N/,
      ],
      ["an observer with only one voter", "server.1=h:1:2\nserver.2=h:1:2:observer", /at least two/],
      ["a malformed server.N address", "server.1=h:1", /the format is host:port/],
      ["a non-numeric server ID", "server.x=h:1:2", /must end with a numeric server ID/],
      ["a custom audit class", "audit.enable=true\naudit.impl.class=my.Audit", /Java class/],
      [
        "a custom auth provider whose scheme is enforced",
        "authProvider.my=my.Provider\nenforce.auth.enabled=true\nenforce.auth.schemes=my",
        /no authentication provider is configured for the scheme "my"/,
      ],
      [
        "a custom auth provider for TLS clients",
        "authProvider.my=my.Provider\nsecureClientPort=1\nssl.authProvider=my",
        /authProvider\.my specifies a Java class that Zabra cannot load/,
      ],
      ["a custom ssl.context.supplier.class", "ssl.context.supplier.class=my.S", /Java class/],
      [
        "revocation for a disabled AdminServer",
        "ssl.crl=true\nadmin.enableServer=false\nadmin.forceHttps=true\nadmin.needClientAuth=true",
        /ssl\.crl.*would have no effect/,
      ],
      ["revocation without TLS", "ssl.crl=true", /ssl\.crl.*would have no effect.*secureClientPort/],
      ["a testingonly.* setting", "testingonly.initialZxid=5", /not supported/],
      ["a test.* setting", "test.allowDiscontinuousProposals=true", /not supported/],
      [
        "a non-numeric connection_throttle_drop_increase",
        "connection_throttle_drop_increase=much",
        /must be a number/,
      ],
      ["enforce.auth.enabled without schemes", "enforce.auth.enabled=true", /is required/],
      [
        "an enforced scheme without a provider",
        "enforce.auth.enabled=true\nenforce.auth.schemes=sasl",
        /no authentication provider is configured for the scheme "sasl"/,
      ],
      [
        "required SASL without a provider",
        "sessionRequireClientSASLAuth=true",
        /no authentication provider is configured for the scheme "sasl"/,
      ],
      [
        "an ssl.authProvider without a matching provider",
        "secureClientPort=1\nssl.authProvider=my",
        /authProvider.my is not configured/,
      ],
      ["an invalid Unicode escape", "x=\\u12", /line 3: .*hexadecimal/],
    ];
    for (const [name, text, message] of cases) {
      it(`rejects ${name}`, () => {
        const isRaw = text.startsWith("!");
        const error = getLoadError(isRaw ? text.slice(1) : text, { raw: isRaw });
        expect(error.message).to.match(message);
        expect(error.exitCode).to.equal(ExitCode.INVALID_INVOCATION);
      });
    }

    it("rejects a missing configuration file", () => {
      expect(() => loadConfig({ file: join(dir, "none") })).to.throw(ZabraError, /cannot be read \(ENOENT\)/);
      expect(() => loadConfig({ file: "2181" })).to.throw(ZabraError, /--port 2181/);
    });

    it("rejects a myid that is not a number", () => {
      mkdirSync(join(dir, "data"));
      writeFileSync(join(dir, "data/myid"), "one\n");
      const serverLines = "server.1=h:1:2\nserver.2=i:1:2";
      expect(getLoadError(serverLines).message).to.match(
        /myid: "one" is not a number; write this server's ID to the file$/,
      );
      // A standalone server only warns, because it does not need myid and the Debian package ships the file
      // with placeholder text.
      expect(load("").warnings.join("\n")).to.match(
        /myid: "one" is not a number.* or delete the file\. A standalone server does not need myid/,
      );
    });

    it("rejects unusable data directories with exit code 3", () => {
      writeFileSync(join(dir, "data"), "");
      expect(getLoadError("")).to.include({ exitCode: ExitCode.UNABLE_TO_ACCESS_DATADIR });
      rmSync(join(dir, "data"));
      expect(getLoadError("datadir.autocreate=false")).to.include({
        exitCode: ExitCode.UNABLE_TO_ACCESS_DATADIR,
      });
    });

    it("requires a keytab for Kerberos only in the Server section of the JAAS file", () => {
      const jaasPath = join(dir, "jaas.conf");
      const krb5Module = "com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true;";
      writeFileSync(
        jaasPath,
        `Client { ${krb5Module} };\nServer { x.DigestLoginModule required user_a="};"; };`,
      );
      const input = { defines: [`-Djava.security.auth.login.config=${jaasPath}`] };
      expect(load("", input).config.sasl).to.include({
        jaasFile: jaasPath,
        section: "Server",
        isSectionConfigured: false,
      });
      writeFileSync(jaasPath, `// Server { none; };\nServer { ${krb5Module} };`);
      expect(getLoadError("", input).message).to.match(/line 2: section Server uses Kerberos, but .*keytab/);
      const keytabOptions = 'useKeyTab=true principal="zk/h" keyTab="/home/${zookeeper.tab}"';
      writeFileSync(jaasPath, `Server { ${krb5Module.replace("useTicketCache=true", keytabOptions)} };`);
      const authToLocalRules = "RULE:[1:$1@$0](.*@R)s/@.*//g DEFAULT";
      const { sasl } = load(`tab=t\nsecurity.auth_to_local=${authToLocalRules}`, input).config;
      expect(loadClientKerberosOptions(sasl)).to.include({ keyTab: "/home/t", principal: "zk/h" });
      expect(sasl.kerberos.authToLocal).to.equal(authToLocalRules);
      writeFileSync(jaasPath, "");
      expect(load("", input).config.sasl.jaasFile).to.equal(jaasPath);
    });

    it("does not include secrets in error messages", () => {
      const error = getLoadError("tickTime=0\nDigestAuthenticationProvider.superDigest=super:x");
      expect(error.message).not.to.contain("super:x");
    });
  });

  describe("order of precedence", () => {
    it("prefers zoo.cfg, then command-line -D options, then JVMFLAGS, then SERVER_JVMFLAGS", () => {
      const input = {
        defines: ["-Dzookeeper.snapCount=10", "-Dzookeeper.maxCnxns=1"],
        env: {
          SERVER_JVMFLAGS: "-Dzookeeper.maxCnxns=2 -Dzookeeper.commitLogCount=502",
          JVMFLAGS: "-Dzookeeper.commitLogCount=503",
        },
      };
      const { config, origins } = load("snapCount=20", input);
      expect([config.disk.snapCount, config.limits.maxCnxns, config.disk.commitLogCount]).to.deep.equal([
        20, 1, 503,
      ]);
      expect(origins.get("snapCount")).to.equal(`${file} line 3`);
      expect(origins.get("maxCnxns")).to.equal("-Dzookeeper.maxCnxns in the arguments");
      expect(origins.get("commitLogCount")).to.equal("-Dzookeeper.commitLogCount in JVMFLAGS");
      expect(origins.get("tickTime")).to.equal("default");
    });

    it("ignores a -D option for a zoo.cfg-only setting such as tickTime", () => {
      const { config, warnings } = load("", { defines: ["-Dzookeeper.tickTime=1"] });
      expect(config.sessions.tickTimeMs).to.equal(3000);
      expect(warnings.join()).to.match(/tickTime can be set only in zoo.cfg/);
    });

    it("accepts system properties such as jute.maxbuffer in zoo.cfg, but prefers -D", () => {
      const { config, notices, warnings } = load(
        "jute.maxbuffer=100\nreadonlymode.enabled=true\nznode.container.checkIntervalMs=7",
      );
      expect(config.limits.juteMaxBufferBytes).to.equal(100);
      expect(config.fourLetterWords.isReadOnlyModeEnabled).to.equal(true);
      expect(config.containers.containerCheckIntervalMs).to.equal(7);
      expect(notices.map(({ level }) => level)).to.deep.equal(["info", "info", "info"]);
      expect(notices[0].text).to.match(
        /Zabra accepts jute.maxbuffer, .* only the JVM option -Djute.maxbuffer=100/,
      );
      expect(warnings).to.deep.equal([]);
      expect(
        load("jute.maxbuffer=100", { defines: ["-Djute.maxbuffer=200"] }).config.limits.juteMaxBufferBytes,
      ).to.equal(200);
    });

    it("accepts documented names that ZooKeeper ignores, but prefers the names that it reads", () => {
      const { config, notices } = load("connectionMaxTokens=7\nthrottledOpWaitTime=8");
      expect([
        config.throttle.connectionThrottle.maxTokens,
        config.throttle.requestThrottle.throttledOpWaitTimeMs,
      ]).to.deep.equal([7, 8]);
      expect(notices[0]).to.deep.include({ level: "info" });
      expect(notices[0].text).to.match(/Zabra accepts connectionMaxTokens, .* connection_throttle_tokens/);
      expect(
        load("connectionMaxTokens=7\nconnection_throttle_tokens=9").config.throttle.connectionThrottle
          .maxTokens,
      ).to.equal(9);
      expect(
        load("", { defines: ["-Dzookeeper.requestThrottleLimit=4"] }).config.throttle.requestThrottle
          .maxRequests,
      ).to.equal(4);
    });

    it("accepts fsync.warningthresholdms with or without the zookeeper. prefix", () => {
      expect(
        load("", { defines: ["-Dfsync.warningthresholdms=5"] }).config.disk.fsyncWarningThresholdMs,
      ).to.equal(5);
      expect(
        load("fsync.warningthresholdms=6", { defines: ["-Dfsync.warningthresholdms=5"] }).config.disk
          .fsyncWarningThresholdMs,
      ).to.equal(6);
    });

    it("prefers command-line options to zoo.cfg", () => {
      const { config, origins } = load("", { overrides: { port: "0", host: "::1", dataDir: "/x" } });
      expect(config.network.clientAddress).to.deep.equal({ host: "::1", port: 0 });
      expect(config.disk.dataDir).to.equal("/x");
      expect(origins.get("clientPort")).to.equal("--port");
    });

    it("suggests mounting a missing dataLogDir if dataDir already has data", () => {
      mkdirSync(join(dir, "data", "version-2"), { recursive: true });
      writeFileSync(join(dir, "data", "myid"), "1");
      const servers = [1, 2, 3].map((sid) => `server.${sid}=127.0.0.1:288${sid}:388${sid}\n`).join("");
      const text = `${servers}initLimit=5\nsyncLimit=2\ndataLogDir=${dir}/logs\ndatadir.autocreate=false\n`;
      expect(getLoadError(text).advice).to.match(/For a new server, create the directory$/);
      writeFileSync(join(dir, "data", "version-2", "currentEpoch"), "3");
      expect(getLoadError(text).advice).to.match(
        /^mount the directory's volume\..*can lose acknowledged writes$/,
      );
    });

    it("suggests mounting the missing dataLogDir of a standalone server", () => {
      mkdirSync(join(dir, "data", "version-2"), { recursive: true });
      expect(getLoadError(`dataLogDir=${dir}/logs\ndatadir.autocreate=false\n`).advice).to.match(
        /^if this server has run before, mount the directory's volume,/,
      );
    });

    it("does not create dataDir if ZOO_DATADIR_AUTOCREATE_DISABLE is set", () => {
      expect(() => load("", { env: { ZOO_DATADIR_AUTOCREATE_DISABLE: "1" } })).to.throw(
        /autocreate is false/,
      );
    });
  });

  describe("with a single server.N line", () => {
    it("takes the client address from the server.N line", () => {
      mkdirSync(join(dir, "data"));
      writeFileSync(join(dir, "data/myid"), "1\n");
      const { config, notices, origins } = load(`dataDir=${dir}/data\nserver.1=localhost:2888:3888;2182`, {
        raw: true,
      });
      expect(config.network.clientAddress).to.deep.equal({ host: null, port: 2182 });
      expect(origins.get("clientPort")).to.equal("server.1");
      expect(notices.filter(({ level }) => level === "error")).to.have.length(0);
      expect(notices.find(({ reason }) => reason.includes("only one server"))?.level).to.equal("warn");
      expect(getLoadError("server.1=localhost:2888:3888;2182").message).to.match(
        /does not match the client address in server.1/,
      );
    });

    it("runs standalone if the server.N line is in a dynamic configuration file", () => {
      const dynamicFile = join(dir, "zoo.cfg.dynamic");
      writeFileSync(dynamicFile, "server.1=[::1]:1:2:participant;[::1]:3\n");
      expect(load(`dynamicConfigFile=${dynamicFile}`).config.ensemble).to.equal(null);
      writeFileSync(dynamicFile, "server.1=h:1:2\nserver.2=h:1:2\n");
      expect(getLoadError(`dynamicConfigFile=${dynamicFile}`).message).to.match(/myid is missing/);
      writeFileSync(dynamicFile, "server.1=h:1:2\ntickTime=5\n");
      expect(getLoadError(`dynamicConfigFile=${dynamicFile}`).message).to.match(/tickTime is not allowed/);
    });
  });

  describe("warnings", () => {
    const cases: [string, string, RegExp | null][] = [
      [
        "a non-numeric snapCount",
        "snapCount=many",
        /line 3: snapCount=many is not a 32-bit integer; using 100000/,
      ],
      ["an invalid boolean", "digest.enabled=on", /is not true or false; using false/],
      ["an unknown setting", "tickTimee=5", /unknown setting tickTimee.*did you mean tickTime\?/],
      ["the zookeeper. prefix in zoo.cfg", "zookeeper.snapCount=5", /without the "zookeeper." prefix/],
      [
        "a setting that has no effect",
        "pathStats.enabled=true",
        /pathStats.enabled=true has no effect: the AdminServer command hot_paths reports/,
      ],
      ["a setting that has no effect but is set to its default", "pathStats.enabled=false", null],
      ["Java thread pool settings", "nio.numWorkerThreads=5\ncommitProcessor.numWorkerThreads=2", null],
      ["valid AdminServer settings", "admin.serverPort=8081\nadmin.idleTimeout=1", null],
      [
        "an invalid AdminServer port",
        "admin.serverPort=80800",
        /is not a valid port \(0 to 65535\); the AdminServer/,
      ],
      [
        "an invalid admin.commandURL",
        "admin.commandURL=/a*b",
        /other than letters, digits and "-_\.~\/"; using \/commands/,
      ],
      ["HTTP/2", "admin.httpVersion=20", /AdminServer supports only HTTP\/1\.1/],
      ["a port for a disabled AdminServer", "admin.enableServer=false\nadmin.serverPort=8081", null],
      ["valid audit log settings", "audit.enable=true\naudit.file=/var/log/audit.log", null],
      ["a disabled audit log", "audit.enable=false", null],
      [
        "audit.file without audit.enable",
        "audit.file=/var/log/audit.log",
        /no effect without audit.enable=true/,
      ],
      [
        "an unknown auth provider class",
        "authProvider.1=my.Provider",
        /authProvider\.1=my\.Provider: this authentication provider is not supported/,
      ],
      [
        "a duplicate setting",
        "snapCount=5\nsnapCount=6",
        /line 4: snapCount overrides the value from line 3/,
      ],
      [
        "ensemble settings on a standalone server",
        "initLimit=5\nsyncLimit=2\nleaderServes=no\ncnxTimeout=1",
        null,
      ],
      ["a client-side setting", "sasl.clientconfig=Client", null],
      ["a relative directory", "dataLogDir=logs", /use .\/logs/],
    ];
    for (const [name, text, expected] of cases) {
      it(`${expected === null ? "does not warn" : "warns"} about ${name}`, () => {
        const { warnings } = load(text);
        if (expected === null) expect(warnings).to.deep.equal([]);
        else expect(warnings).to.have.length(1).and.to.have.property("0").that.matches(expected);
      });
    }

    it("warns about unsupported JVM options and JMX settings", () => {
      const env = { SERVER_JVMFLAGS: "-Xmx1g -server -Dcom.sun.management.jmxremote=true", JMXPORT: "99" };
      expect(load("", { env }).warnings.map((text) => text.split(" ")[0])).to.deep.equal([
        "JMXPORT:",
        "SERVER_JVMFLAGS:",
        "JMX",
      ]);
    });

    it("suggests replacements for JVM security properties such as ocsp.enable", () => {
      for (const [name, hint] of [
        ["ocsp.enable", "set ssl.ocsp=true"],
        ["com.sun.security.enableCRLDP", "set ssl.crl=true"],
        ["com.sun.security.ocsp.timeout", "does not run on a JVM"],
        ["sun.security.krb5.debug", "KRB5_TRACE"],
      ]) {
        const { warnings } = load("", { env: { JVMFLAGS: `-D${name}=true` } });
        expect(warnings, name).to.have.length(1);
        expect(warnings[0]).to.include(`-D${name} in JVMFLAGS: the property ${name} has no effect`);
        expect(warnings[0]).to.include(hint);
        expect(load("", { env: { JVMFLAGS: `-D${name}=false` } }).warnings, name).to.deep.equal([]);
        expect(load(`${name}=true`).warnings.join(), name).to.include(hint);
      }
    });

    it("suggests metricsProvider settings in place of a -javaagent metrics exporter", () => {
      const agentOption = "-javaagent:/opt/jmx_prometheus_javaagent-1.0.jar";
      for (const [name, jvmFlags, port] of [
        ["SERVER_JVMFLAGS", `${agentOption}=127.0.0.1:9404:/etc/rules.yml -server`, 9404],
        ["JVMFLAGS", `${agentOption}=9405:/etc/rules.yml`, 9405],
        ["JAVA_TOOL_OPTIONS", `${agentOption}=[::1]:9406:rules.yml`, 9406],
        ["JVMFLAGS", "-javaagent:/opt/jolokia.jar=port=8778,password=secret", 7000],
      ] as const) {
        const { warnings } = load("", { env: { [name]: jvmFlags } });
        expect(warnings[0]).to.match(
          new RegExp(
            `^${name}: -javaagent:.*metricsProvider\\.className=\\S+ and metricsProvider\\.httpPort=${port} `,
          ),
        );
        expect(warnings.join()).to.not.match(/secret/);
      }
    });

    it("warns about a system property with a missing or extra zookeeper. prefix", () => {
      const { warnings } = load("", {
        defines: ["-DsnapCount=5", "-Dzookeeper.jute.maxbuffer=5", "-Djava.io.tmpdir=/t"],
      });
      expect(warnings).to.have.length(2);
      expect(warnings[0]).to.match(/no effect; use zookeeper.snapCount/);
      expect(warnings[1]).to.match(/no effect; use jute.maxbuffer/);
    });
  });

  describe("without a zoo.cfg", () => {
    it("uses development defaults when bound to loopback", () => {
      const { config, warnings } = loadConfig({});
      expect(config.network.clientAddress).to.deep.equal({ host: "localhost", port: 2181 });
      expect(config.disk.dataDir).to.equal("./zabra-data");
      expect(config.sessions.tickTimeMs).to.equal(2000);
      expect(config.disk.autopurgePurgeIntervalHours).to.equal(1);
      expect(config.limits.maxClientCnxns).to.equal(0);
      expect(config.fourLetterWords.whitelist).to.equal("*");
      expect(warnings).to.deep.equal([]);
    });

    it("keeps the default maxClientCnxns and four-letter whitelist on a non-loopback address", () => {
      const { config, warnings } = loadConfig({ overrides: { host: "0.0.0.0" } });
      expect([config.limits.maxClientCnxns, config.fourLetterWords.whitelist]).to.deep.equal([60, null]);
      expect(warnings).to.have.length(1);
    });

    it("prefers -D options and explicit settings to the development defaults", () => {
      const defines = ["-Dzookeeper.4lw.commands.whitelist=ruok"];
      expect(loadConfig({ defines }).config.fourLetterWords.whitelist).to.equal("ruok");
      expect(loadConfig({ keys: { tickTime: "500" } }).config.sessions.tickTimeMs).to.equal(500);
    });

    it("accepts the positional arguments <port> <dataDir> [tickTime] [maxClientCnxns]", () => {
      const twoArgsConfig = loadConfig({ args: ["2182", "/d"] }).config;
      expect(twoArgsConfig.network.clientAddress).to.deep.equal({ host: null, port: 2182 });
      expect([
        twoArgsConfig.disk.dataDir,
        twoArgsConfig.sessions.tickTimeMs,
        twoArgsConfig.limits.maxClientCnxns,
      ]).to.deep.equal(["/d", 3000, 0]);
      const fourArgsConfig = loadConfig({ args: ["2182", "/d", "100", "7"] }).config;
      expect([fourArgsConfig.sessions.tickTimeMs, fourArgsConfig.limits.maxClientCnxns]).to.deep.equal([
        100, 7,
      ]);
      expect(() => loadConfig({ args: ["1", "2", "3", "4", "5"] })).to.throw(
        ZabraError,
        /wrong number of arguments \(5\)/,
      );
      expect(() => loadConfig({ args: ["port", "/d"] })).to.throw(
        ZabraError,
        /argument 1: port is neither a port number nor a command/,
      );
      expect(() => loadConfig({ args: ["start", "zoo.cfg"] })).to.throw(
        /nor a command; run zabra <zoo\.cfg>/,
      );
    });

    it("needs no data directory in memory-only mode", () => {
      const { config } = load("clientPort=1", { raw: true, overrides: { memory: true } });
      expect(config.disk.memoryOnly).to.equal(true);
    });
  });
});
