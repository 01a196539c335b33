import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect } from "chai";
import {
  bitnamiFeatures,
  bitnamiFlags,
  bitnamiSettings,
  confluentSettings,
  defaultsByImage,
  officialSettings,
} from "../../../../src/cli/container/settingTables.ts";
import { planDirectStart } from "../../../../src/cli/container/directStart.ts";
import { parseMountInfo, type ContainerFiles } from "../../../../src/cli/container/mounts.ts";
import { runFileOperation } from "../../../../src/cli/container/privileges.ts";
import { planStart, type StartPlan } from "../../../../src/cli/container/startPlan.ts";
import { findReplacedImage } from "../../../../src/cli/container/variants.ts";
import { parseJaas } from "../../../../src/core/auth/sasl/jaasParser.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { isSettingName } from "../../../../src/server/config/settingsTable.ts";
import { skipUnless } from "../../../harness/platform.ts";

type Env = Readonly<Record<string, string>>;

interface Started extends LoadedConfig {
  readonly plan: StartPlan;
  /** Returns the server's effective value of a setting, with paths as in the container. */
  readonly getValue: (key: string) => string | undefined;
}

const confluent = { ZOOKEEPER_CLIENT_PORT: "2181" };
const bitnami = { ALLOW_ANONYMOUS_LOGIN: "yes" };
const confluentMember = { ...confluent, ZOOKEEPER_SERVER_ID: "2", ZOOKEEPER_SERVERS: "a:1:2;b:1:2;c:1:2" };
const officialList = "server.1=a:1:2 server.2=b:1:2 server.3=c:1:2";

const confluentDirs = ["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"];
const dockerfile = readFileSync(new URL("../../../../deploy/Dockerfile", import.meta.url), "utf8");
const imageVolumes = /^VOLUME \[[^\]]+/m.exec(dockerfile)?.[0].match(/\/[^"]+/g) ?? [];
const remedy = "volumes: [/var/lib/zookeeper/data, /var/lib/zookeeper/log]";

describe("the container's mount table", () => {
  const id = "0123456789abcdef".repeat(4);

  it("treats an anonymous volume as the user's unless the image declares its path", () => {
    const lines = [...imageVolumes, ...confluentDirs].map(
      (dir) => `30 20 8:1 /volumes/${id}/_data ${dir} rw`,
    );
    const files = parseMountInfo(lines.join("\n"));
    expect([files.anonymousVolumes, files.mountPoints]).to.deep.equal([imageVolumes, confluentDirs]);
    expect(files.variantVolumes).to.deep.equal([]);
    expect(parseMountInfo(lines.join("\n"), "Confluent").variantVolumes).to.deep.equal(confluentDirs);
  });

  it("distinguishes the container's tmpfs from a directory within the host's", () => {
    const lines = [
      "30 20 0:1 / /own rw shared:1 - tmpfs tmpfs rw",
      "31 20 0:2 /zk /host rw - tmpfs tmpfs rw",
    ];
    expect(parseMountInfo(lines.join("\n")).tmpfsMounts).to.deep.equal(["/own"]);
  });

  for (const [source, isAnonymous] of [
    [`/var/lib/docker/volumes/${id}/_data`, true],
    [`/var/lib/containers/storage/volumes/${id}/_data`, true],
    [`/var/lib/containerd/io.containerd.grpc.v1.cri/containers/${id}/volumes/${id}`, true],
    [`/containers/storage/overlay-containers/${id}/userdata/mounts/${id}`, true],
    ["/var/lib/docker/volumes/project_data/_data", false],
    ["/var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/data", false],
    ["/", false],
  ] as const)
    it(`treats ${source} as ${isAnonymous ? "an anonymous" : "the user's"} volume`, () => {
      const files = parseMountInfo(`30 20 8:1 ${source} /data rw - ext4 /dev/sda1 rw\n`);
      expect([files.anonymousVolumes, files.mountPoints]).to.deep.equal(
        isAnonymous ? [["/data"], []] : [[], ["/data"]],
      );
    });
});

describe("the container start plan", () => {
  let root = "";
  let mountPoints: string[] = [];
  let variantVolumes: string[] = [];
  let tmpfsMounts: string[] = [];

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "zabra-container-"));
    mountPoints = [];
    variantVolumes = [];
    tmpfsMounts = [];
    for (const dir of imageVolumes) mkdirSync(join(root, dir), { recursive: true });
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  function getFiles(): ContainerFiles {
    const volumes = imageVolumes.map((dir) => join(root, dir));
    const anonymousVolumes = volumes.filter((dir) => !mountPoints.includes(dir));
    const variant = variantVolumes.at(0)?.includes("/opt/") === true ? "wurstmeister-3.4.6" : "confluent";
    const variantImage = findReplacedImage(variantVolumes.length > 0 ? variant : undefined);
    return { root, mountPoints, anonymousVolumes, tmpfsMounts, variantVolumes, variantImage };
  }

  function write(path: string, contents: string | Buffer = ""): string {
    const fullPath = path.startsWith(root) ? path : join(root, path);
    mkdirSync(dirname(fullPath), { recursive: true });
    writeFileSync(fullPath, contents);
    return fullPath;
  }

  function mount(...dirs: readonly string[]): void {
    for (const dir of dirs) mkdirSync(join(root, dir), { recursive: true });
    mountPoints.push(...dirs.map((dir) => join(root, dir)));
  }

  function writeData(dataDir: string, logDir = dataDir): void {
    write(`${dataDir}/version-2/snapshot.0`);
    write(`${logDir}/version-2/log.1`);
  }

  /** Carries out the plan, and loads the resulting configuration as the server does. */
  function start(env: Env): Started {
    const plan = planStart(env, getFiles());
    for (const { path, contents } of plan.files) write(path, contents);
    const loaded = loadConfig({ file: join(root, "conf/zoo.cfg"), env: { ...env, ...plan.exports } });
    const getValue = (key: string): string | undefined =>
      isSettingName(key) ? loaded.config.source.effective.get(key)?.value.replace(root, "") : undefined;
    return { ...loaded, plan, getValue };
  }

  function getDirs({ getValue }: Started): (string | undefined)[] {
    return [getValue("dataDir"), getValue("dataLogDir")];
  }

  describe("in a variant of the image", () => {
    const wurstmeisterDirs = ["/opt/zookeeper-3.4.13/conf", "/opt/zookeeper-3.4.13/data"];

    function declare(...dirs: readonly string[]): void {
      mount(...dirs);
      variantVolumes.push(...dirs.map((dir) => join(root, dir)));
    }

    it("serves the data in reattached volumes", () => {
      declare(...confluentDirs);
      writeData(confluentDirs[0], confluentDirs[1]);
      expect(getDirs(start(confluent))).to.deep.equal(confluentDirs);
    });

    it("prefers the user's volumes to its own empty ones", () => {
      declare(...confluentDirs);
      mount("/data", "/datalog");
      expect(getDirs(start(confluent))).to.deep.equal(["/data", "/datalog"]);
    });

    it("stores new data in its own volumes if the user mounted none, so that a rollback finds it", () => {
      declare(...confluentDirs);
      const first = start(confluent);
      expect(getDirs(first)).to.deep.equal(confluentDirs);
      expect(first.plan.warnings).to.deep.equal([]);
      expect(getDirs(start(confluent))).to.deep.equal(confluentDirs);
    });

    for (const env of [{}, confluent, bitnami])
      it(`stores new data in wurstmeister's volume with ${JSON.stringify(env)}`, () => {
        declare(...wurstmeisterDirs);
        const { getValue, plan } = start(env);
        expect(getValue("dataDir")).to.equal(wurstmeisterDirs[1]);
        expect(plan.warnings.join()).not.to.include("Confluent");
        expect(plan.notes).to.deep.equal([]);
      });

    it("keeps the data of an ensemble that the original ignores out of the original's volume", () => {
      declare(...wurstmeisterDirs);
      const { getValue, plan } = start({ ZOO_MY_ID: "1", ZOO_SERVERS: officialList });
      expect(getValue("dataDir")).to.equal("/data");
      expect(plan.warnings.join()).to.match(/ZOO_SERVERS makes this server a member.*wurstmeister image/);
    });

    it("uses Confluent's volumes for an ensemble that both lists name", () => {
      declare(...confluentDirs);
      expect(getDirs(start({ ...confluentMember, ZOO_SERVERS: officialList }))).to.deep.equal(confluentDirs);
    });

    it("rejects a leftover ZOO_SERVERS instead of waiting for a quorum", () => {
      declare(...confluentDirs);
      const servers = officialList.replaceAll(":2", ":2;2181");
      expect(() => start({ ...confluent, ZOO_SERVERS: servers })).to.throw(/describe a standalone server/);
    });

    it("does not question the original's member list because of another image's variable", () => {
      declare(...confluentDirs);
      expect(start({ ...bitnami, ...confluentMember }).plan.warnings.join()).not.to.include("Bitnami image");
    });

    it("does not call a volume ignored if the data is in a subdirectory", () => {
      mount("/data", wurstmeisterDirs[0]);
      write(`${wurstmeisterDirs[0]}/zoo.cfg`, `dataDir=${join(root, "data/zookeeper")}\nclientPort=2181\n`);
      expect(start({}).plan.warnings).to.deep.equal([]);
    });

    it("opens no plaintext port beside Confluent's TLS port because of a leftover ZOO_PORT", () => {
      declare(...confluentDirs);
      const plan = planStart({ ZOOKEEPER_SECURE_CLIENT_PORT: "2281", ZOO_PORT: "2181" }, getFiles());
      expect(plan.files.map(({ contents }) => String(contents)).join("")).not.to.include("2181");
      expect(plan.warnings.join()).to.include("ignoring ZOO_PORT");
    });

    it("rejects a plaintext port in a leftover ZOO_SERVERS beside Confluent's TLS port", () => {
      declare(...confluentDirs);
      const env = { ZOOKEEPER_SECURE_CLIENT_PORT: "2281", ZOO_SERVERS: "server.1=0.0.0.0:2888:3888;2181" };
      expect(() => planStart(env, getFiles())).to.throw(/ZOO_SERVERS opens a plaintext port/);
    });

    it("never opens a plaintext port beside Confluent's TLS port, whatever another image left behind", () => {
      const leftovers: readonly Env[] = [
        {},
        { ZOO_PORT: "2181" },
        { ZOO_PORT_NUMBER: "2182" },
        { ZOO_CFG_clientPort: "2181" },
        { ZOO_CFG_EXTRA: "clientPort=2181" },
        { ZOO_STANDALONE_ENABLED: "false" },
        { ZOO_CFG_EXTRA: "clientPort:2181" },
        { ZOO_SERVERS: "server.1=a:1:2;2181", ZOO_MY_ID: "01" },
        { ZOO_SERVERS: "a:1:2,b:1:2,c:1:2", ZOO_SERVER_ID: "1" },
        bitnami,
      ];
      for (const dir of [confluentDirs[0], "/data", "/bitnami/zookeeper", "/tmp/zookeeper"])
        for (const leftover of leftovers) {
          [mountPoints, variantVolumes] = [[], []];
          declare(...confluentDirs.filter((own) => own !== dir));
          mount(dir);
          let text: string;
          try {
            const { files } = planStart({ ZOOKEEPER_SECURE_CLIENT_PORT: "2281", ...leftover }, getFiles());
            text = files.map(({ contents }) => String(contents)).join("");
          } catch (error) {
            expect(String(error)).to.match(/opens a plaintext port|lists an ensemble/);
            continue;
          }
          expect(text, `${dir} ${JSON.stringify(leftover)}`)
            .to.include("secureClientPort=2281")
            .and.not.match(/^clientPort[=:]|^server\..*;/m);
        }
    });

    it("stores all data in its own volume if Confluent's log directory is a tmpfs", () => {
      declare(confluentDirs[0]);
      mount(confluentDirs[1]);
      tmpfsMounts = [join(root, confluentDirs[1])];
      expect(getDirs(start(confluent))).to.deep.equal([confluentDirs[0], confluentDirs[0]]);
      write(`${confluentDirs[0]}/version-2/snapshot.0`);
      expect(getDirs(start(confluent))).to.deep.equal([confluentDirs[0], confluentDirs[0]]);
    });

    it("keeps its port after a change to the default image", () => {
      const env = { ZOOKEEPER_CLIENT_PORT: "32181" };
      declare(...confluentDirs);
      mount("/data", "/datalog");
      start(env);
      writeData("/data", "/datalog");
      [mountPoints, variantVolumes] = [mountPoints.filter((path) => !variantVolumes.includes(path)), []];
      expect(start(env).getValue("clientPort")).to.equal("32181");
    });

    it("warns about a volume or a ZOO_DATA_DIR that it does not use", () => {
      declare(...wurstmeisterDirs);
      writeData(wurstmeisterDirs[1]);
      expect(start({}).plan.warnings).to.deep.equal([]);
      expect(start({ ZOO_DATA_DIR: join(root, "zk") }).plan.warnings.join()).to.match(
        /ignoring ZOO_DATA_DIR/,
      );
      mount("/data", "/datalog");
      expect(start({}).plan.warnings.join()).to.match(
        /the volume at \S*\/data, .*the volume at \S*\/datalog, /,
      );
    });

    it("stores all data in a dataLogDir if only that is on the user's volume, and is no tmpfs", () => {
      const logDir = "/opt/zookeeper-3.4.13/txn";
      declare(wurstmeisterDirs[1]);
      mount(wurstmeisterDirs[0], logDir);
      const lines = [`dataDir=${join(root, wurstmeisterDirs[1])}`, `dataLogDir=${join(root, logDir)}`];
      write(`${wurstmeisterDirs[0]}/zoo.cfg`, [...lines, "clientPort=2181"].join("\n"));
      expect(getDirs(start({}))).to.deep.equal([logDir, logDir]);
      tmpfsMounts = [join(root, logDir)];
      expect(getDirs(start({}))).to.deep.equal([wurstmeisterDirs[1], wurstmeisterDirs[1]]);
    });

    it("ignores another image's port on a first start, as the original does", () => {
      declare(...wurstmeisterDirs);
      const { getValue, plan } = start({ ZOOKEEPER_CLIENT_PORT: "32181" });
      expect(getValue("clientPort")).to.equal("2181");
      expect(plan.warnings.join()).to.include("ignoring ZOOKEEPER_CLIENT_PORT");
    });

    it("keeps wurstmeister's purge and closes the AdminServer with data in /data", () => {
      declare(...wurstmeisterDirs);
      mount("/data");
      const { getValue, plan } = start({});
      expect([getValue("dataDir"), getValue("autopurge.purgeInterval")]).to.deep.equal(["/data", "1"]);
      expect(plan.exports["SERVER_JVMFLAGS"]).to.contain("serverAddress=127.0.0.1");
    });

    it("keeps using an anonymous /data that the default image has used", () => {
      declare(...confluentDirs);
      writeData("/data", "/datalog");
      expect(getDirs(start(confluent))).to.deep.equal(["/data", "/datalog"]);
    });

    it("prefers ZOO_DATA_DIR to its own empty volumes", () => {
      declare(...wurstmeisterDirs);
      expect(start({ ZOO_DATA_DIR: join(root, "other") }).getValue("dataDir")).to.equal("/other");
    });

    it("keeps purging wurstmeister's data despite a leftover ZOO_SERVERS", () => {
      declare(...wurstmeisterDirs);
      writeWurstmeisterFiles(...purgeLines);
      const { getValue } = start({ ZOO_MY_ID: "1", ZOO_SERVERS: "server.1=zoo1:2888:3888" });
      expect(getValue("autopurge.purgeInterval")).to.equal("1");
    });

    it("exits after a log volume that it has used is dropped", () => {
      mount(confluentDirs[0]);
      declare(confluentDirs[1]);
      writeData(confluentDirs[0], confluentDirs[1]);
      start(confluent);
      rmSync(join(root, confluentDirs[1], "version-2"), { recursive: true });
      expect(() => start(confluent)).to.throw("exists but has no transaction logs");
    });

    it("warns if its empty volumes hide a part of the user's volume", () => {
      mount("/var/lib/zookeeper");
      declare(...confluentDirs);
      expect(start(confluent).plan.warnings.join()).to.match(/hides that directory.*use the default image/);
    });

    it("applies the zoo.cfg in a reattached volume", () => {
      declare(...wurstmeisterDirs);
      writeData(wurstmeisterDirs[1]);
      write(
        `${wurstmeisterDirs[0]}/zoo.cfg`,
        `dataDir=${join(root, wurstmeisterDirs[1])}\nclientPort=2190\n`,
      );
      expect(start({}).getValue("clientPort")).to.equal("2190");
    });

    function writeWurstmeisterFiles(...extraLines: readonly string[]): void {
      writeData(wurstmeisterDirs[1]);
      const lines = ["tickTime=2000", "initLimit=10", "syncLimit=5", "clientPort=2181", ...extraLines];
      write(
        `${wurstmeisterDirs[0]}/zoo.cfg`,
        [...lines, `dataDir=${join(root, wurstmeisterDirs[1])}`].join("\n"),
      );
    }
    const purgeLines = ["autopurge.snapRetainCount=3", "autopurge.purgeInterval=1"];

    it("applies the variables if the reattached zoo.cfg is unedited", () => {
      declare(...wurstmeisterDirs);
      writeWurstmeisterFiles(...purgeLines);
      const { getValue } = start({ ZOO_CFG_EXTRA: "maxCnxns=7" });
      expect([getValue("maxCnxns"), getValue("dataDir")]).to.deep.equal(["7", wurstmeisterDirs[1]]);
      expect(() => start({ ZOO_MY_ID: "1", ZOO_SERVERS: officialList })).to.throw(
        /data of a standalone server/,
      );
    });

    it("does not purge if the purge settings were removed from the reattached zoo.cfg", () => {
      declare(...wurstmeisterDirs);
      writeWurstmeisterFiles();
      expect(start({}).getValue("autopurge.purgeInterval") ?? "0").to.equal("0");
    });

    it("applies an unedited zoo.cfg in a directory that the user mounted", () => {
      mount(wurstmeisterDirs[0]);
      declare(wurstmeisterDirs[1]);
      writeWurstmeisterFiles(...purgeLines);
      expect(start({ ZOO_CFG_EXTRA: "maxCnxns=7" }).getValue("maxCnxns")).not.to.equal("7");
    });

    it("does not recommend the variant that is running", () => {
      mount("/var/lib/zookeeper/data");
      declare("/var/lib/zookeeper/log");
      write("/var/lib/zookeeper/data/version-2/snapshot.5");
      expect(() => start(confluent)).to.throw(/^(?!.*zabra:confluent).*docker volume ls/);
    });
  });

  it("maps variables only to settings that the server knows", () => {
    const tables = [officialSettings, confluentSettings, bitnamiSettings, bitnamiFlags];
    const keys = [
      ...[...tables, ...bitnamiFeatures.map(({ settings }) => settings)].flatMap((table) =>
        Object.values(table),
      ),
      ...[...Object.values(defaultsByImage), ...bitnamiFeatures.map(({ implied }) => implied)].flatMap(
        (values) => Object.keys(values),
      ),
    ];
    expect(keys.filter((key) => !isSettingName(key))).to.deep.equal([]);
  });

  const cleanStarts: readonly (readonly [Env, Env])[] = [
    [{}, { clientPort: "2181", tickTime: "2000" }],
    [{ ZOO_MY_ID: "2" }, { clientPort: "2181" }],
    [{ ZOO_CFG_EXTRA: "clientPort=2182" }, { clientPort: "2182" }],
    [{ ZOO_PORT: "2182" }, { clientPort: "2182" }],
    [{ ZOO_4LW_COMMANDS_WHITELIST: '"srvr, wchs"' }, { clientPort: "2181" }],
    [{ ZOO_SERVERS: officialList }, { clientPort: "2181", "server.3": "c:1:2", initLimit: "5" }],
    [{ ZOOKEEPER_CLIENT_PORT: "32181" }, { clientPort: "32181", tickTime: "3000" }],
    [{ ...confluent, ZOOKEEPER_SERVER_ID: "3", ZOOKEEPER_SERVERS: "a:1:2" }, { clientPort: "2181" }],
    [{ ZOO_MY_ID: "1", ZOOKEEPER_SERVERS: "server.1=x:2888:3888;2181" }, { clientPort: "2181" }],
    [
      { ZOO_MY_ID: "1", ZOOKEEPER_SERVERS: "server.1=a:1:2;2181 server.2=b:1:2;0.0.0.0:2182;server.3=c:1:2" },
      { "server.1": "a:1:2;2181", "server.2": "b:1:2;0.0.0.0:2182", "server.3": "c:1:2" },
    ],
    [confluentMember, { "server.2": "b:1:2", initLimit: "10" }],
    [{ ...confluent, KAFKA_OPTS: "-Dzookeeper.4lw.commands.whitelist=*" }, { "4lw.commands.whitelist": "*" }],
    [{ JVMFLAGS: "-Dzookeeper.4lw.commands.whitelist=wchs" }, { "4lw.commands.whitelist": "wchs" }],
    [{ ZOO_ADMINSERVER_ENABLED: "false" }, { "4lw.commands.whitelist": "srvr,ruok" }],
    [
      { ZOO_PORT_NUMBER: "2182", ZOO_ENABLE_ADMIN_SERVER: "no" },
      { clientPort: "2182", "admin.enableServer": "false" },
    ],
    [
      { ZOO_SERVERS: "0.0.0.0:1:2,b:1:2 c:1:2" },
      { "server.1": "0.0.0.0:1:2;2181", "server.3": "c:1:2;2181" },
    ],
    [
      { ZOO_SERVER_ID: "7", ZOO_SERVERS: "a:1:2::5,b:1:2::7,c:1:2::8,d:1:2:observer::9" },
      { "server.7": "b:1:2;2181", "server.9": "d:1:2:observer;2181" },
    ],
    [{ ZOO_CFG_autopurge_purgeInterval: "6" }, { "autopurge.purgeInterval": "6" }],
    [
      {
        ZOOKEEPER_PORT: "tcp://10.0.0.1:2181",
        ZOOKEEPER_CLIENT_PORT: "tcp://10.0.0.1:2181",
        ZOO_PORT: "tcp://10.0.0.1:2181",
        ZOOKEEPER_TLS_PORT_2281_TCP_ADDR: "10.0.0.1",
        ZOOKEEPER_SERVICE_PORT_TLS: "2281",
      },
      { clientPort: "2181", tickTime: "2000" },
    ],
  ];
  for (const [env, expected] of cleanStarts)
    it(`starts without configuration warnings with ${JSON.stringify(env)}`, () => {
      const { plan, warnings, getValue } = start(env);
      for (const [key, value] of Object.entries(expected)) expect(getValue(key), key).to.equal(value);
      expect([
        ...plan.warnings,
        ...warnings.filter((text) => !/quotes|Set up a firewall/.test(text)),
      ]).to.deep.equal([]);
    });

  const warnedStarts: readonly (readonly [Env, RegExp])[] = [
    [{ ...confluent, ZOOKEEPER_SASL_ENABLED: "true", ZOOKEEPER_TYPO: "1" }, /SASL_ENABLED, ZOOKEEPER_TYPO/],
    [{ ...confluent, ZOOKEEPER_SSL_ENABLED: "false" }, /ignoring ZOOKEEPER_SSL_ENABLED/],
    [
      { ZOOKEEPER_SERVERS: "a:2181,b:2181", ZOOKEEPER_TLS: "true" },
      /ignoring ZOOKEEPER_SERVERS, ZOOKEEPER_TLS/,
    ],
    [{ ZOO_SERVERS: "server.1=a:1:2;2181", ZOO_PORT: "2182" }, /ignoring ZOO_PORT, because server.1/],
    [{ ...bitnami, ZOO_ENABLE_AUTH: "yes" }, /anonymous clients can connect/],
    [{ ZOO_TLS_CLIENT_KEYSTORE_FILE: "/a" }, /ZOO_TLS_CLIENT_ENABLE is not set/],
    [{ LOG_LEVEL: "verbose" }, /ignoring LOG_LEVEL/],
    [{ ...bitnami, ...confluentMember }, /ZOOKEEPER_SERVERS makes this server a member.*Bitnami image/],
  ];
  for (const [env, pattern] of warnedStarts)
    it(`starts with a warning with ${JSON.stringify(env)}`, () => {
      const { plan, getValue } = start(env);
      expect(plan.warnings.join("\n")).to.match(pattern);
      expect(getValue("clientPort")).to.equal("2181");
    });

  const rejectedStarts: readonly (readonly [Env, RegExp])[] = [
    [{ ...confluentMember, ZOOKEEPER_SERVER_ID: "" }, /requires ZOOKEEPER_SERVER_ID/],
    [{ ...confluentMember, ZOOKEEPER_SERVERS: "a:2888;b:2888" }, /"a:2888" is not a member address/],
    [{ ...confluentMember, ZOO_SERVERS: "server.1=a:1:2" }, /list different members/],
    [{ ...confluent, ZOOKEEPER_SSL_KEYSTORE_FILE: "/a" }, /ZOOKEEPER_SSL_KEYSTORE_FILE: unknown security/],
    [{ ...confluent, KAFKA_OPTS: "-Dzookeeper.sessionRequireClientSaslAuth=true" }, /KAFKA_OPTS/],
    [{ ZOO_SERVERS: "a,b,c" }, /ZOO_SERVERS: "a" is not a member address/],
    [{ ZOO_ENABLE_AUTH: "enabled" }, /not a boolean/],
    [{ ZOO_ENABLE_AUTH: "yes", ZOO_SERVER_USERS: "a,b", ZOO_SERVER_PASSWORDS: "x" }, /different lengths/],
    [{ ZOO_ENABLE_QUORUM_AUTH: "yes" }, /requires ZOO_QUORUM_LEARNER_USER/],
    [{ ZOO_SERVER_PASSWORDS_FILE: "/missing" }, /ZOO_SERVER_PASSWORDS_FILE: cannot read/],
    [{ ZOO_TLS_CLIENT_ENABLED: "yes" }, /ZOO_TLS_CLIENT_ENABLED: unknown security/],
    [{ ZOO_ENABLE_AUTH: "yes" }, /there are no users/],
    [{ ZOO_ENABLE_AUTH: "yes", ALLOW_ANONYMOUS_LOGIN: "no" }, /there are no users/],
    [
      { ZOO_ENABLE_AUTH: "yes", ZOO_SERVER_USER: "u", ZOO_SERVER_PASSWORD: "p" },
      /instead of ZOO_SERVER_USER,/,
    ],
    [{ ZOO_ENABLE_AUHT: "yes", ZOO_SERVER_USERS: "u", ZOO_SERVER_PASSWORDS: "p" }, /is not enabled/],
    [{ ALLOW_ANONYMOUS_LOGIN: "no" }, /authentication is not enabled/],
    [{ ALLOW_ANONYMOUS_LOGIN: "no", ALLOW_EMPTY_PASSWORD: "yes" }, /ALLOW_ANONYMOUS_LOGIN forbids anonymous/],
    [{ ALLOW_EMPTY_PASSWORD: "no" }, /ALLOW_EMPTY_PASSWORD forbids anonymous clients/],
    [{ ALLOW_EMPTY_PASSWORD: "yes", ZOO_ENABLE_AUTH: "yes" }, /there are no users/],
  ];
  for (const [env, pattern] of rejectedStarts)
    it(`rejects ${JSON.stringify(env)}`, () => void expect(() => start(env)).to.throw(pattern));

  it("opens no plaintext port if only a TLS port is configured", () => {
    const cases: Env[] = [
      { ZOOKEEPER_SECURE_CLIENT_PORT: "2281" },
      { ZOO_SERVERS: officialList, ZOO_CFG_EXTRA: "secureClientPort=2281" },
    ];
    for (const env of cases) {
      const { files } = planStart(env, getFiles());
      expect(files.map(({ contents }) => String(contents)).join(""))
        .to.match(/^secureClientPort=2281$/m)
        .and.not.match(/2181/);
    }
  });

  describe("with either version of Bitnami's variables", () => {
    const tls = { ZOO_TLS_CLIENT_ENABLE: "yes", ZOO_PORT_NUMBER: "2182" };
    const newer = { ALLOW_EMPTY_PASSWORD: "yes" };
    const auth = { ZOO_ENABLE_AUTH: "yes", ZOO_SERVER_USERS: "u", ZOO_SERVER_PASSWORDS: "p" };
    const members = { ZOO_SERVER_ID: "1", ZOO_SERVERS: "a:1:2,b:1:2,c:1:2" };

    const portCases: readonly (readonly [Env, isOpen: boolean, warning: RegExp | null])[] = [
      [{ ...newer, ZOO_TLS_CLIENT_ENABLE: "yes" }, false, null],
      [{ ...tls, ...newer }, false, null],
      [{ ...tls, ZOO_ADMIN_SERVER_ADDRESS: "127.0.0.1" }, false, null],
      [{ ...tls, ...newer, ZOO_CFG_standaloneEnabled: "false" }, false, null],
      [{ ...tls, ...newer, ZOO_CFG_clientPort: "2182" }, true, null],
      [{ ...newer, ZOO_PORT_NUMBER: "2182" }, true, null],
      [{ ...tls, ...bitnami }, true, /port 2182 accepts plaintext.*ZOO_ADMIN_SERVER_ADDRESS=127.0.0.1/],
      [{ ...tls, ...newer, ...members }, true, /port 2182 accepts plaintext.*mount a zoo.cfg/],
      [{ ...tls, ...newer, ZOO_SERVERS: "server.1=a:1:2;2182" }, true, /accepts plaintext.*mount a zoo.cfg/],
      [{ ...tls, ...newer, ALLOW_ANONYMOUS_LOGIN: "yes" }, false, /because of ALLOW_EMPTY_PASSWORD/],
      [{ ...tls, ...auth }, false, /because of ZOO_ENABLE_AUTH.*set ALLOW_ANONYMOUS_LOGIN/],
      [{ ...tls, ...auth, ALLOW_EMPTY_PASSWORD: "no" }, false, null],
      [{ ...tls, ...auth, ALLOW_ANONYMOUS_LOGIN: "no" }, true, /port 2182 accepts plaintext/],
    ];
    for (const [env, isOpen, warning] of portCases)
      it(`${isOpen ? "opens" : "closes"} the plaintext port with ${JSON.stringify(env)}`, () => {
        const { files, warnings } = planStart(env, getFiles());
        const text = String(files.find(({ path }) => path.endsWith("zoo.cfg"))?.contents);
        expect(/(?:^clientPort=|;)(\d+)$/m.exec(text)?.[1]).to.equal(isOpen ? "2182" : undefined);
        expect(warnings.filter((line) => line.includes("plaintext")).join()).to.match(warning ?? /^$/);
      });

    const adminCases: readonly (readonly [Env, host: string | undefined])[] = [
      [bitnami, "0.0.0.0"],
      [newer, undefined],
      [auth, "127.0.0.1"],
      [{ ...auth, ALLOW_ANONYMOUS_LOGIN: "no" }, "0.0.0.0"],
      [{ ...newer, ZOO_ENABLE_ADMIN_SERVER: "yes" }, "127.0.0.1"],
      [{ ZOO_ADMIN_SERVER_ADDRESS: "::1", ZOO_ENABLE_ADMIN_SERVER: "yes" }, "::1"],
      [{ ...newer, ZOO_MY_ID: "1" }, "0.0.0.0"],
      [{ ...newer, ...confluent }, "0.0.0.0"],
    ];
    for (const [env, host] of adminCases)
      it(`starts ${host ? `an AdminServer on ${host}` : "no AdminServer"} with ${JSON.stringify(env)}`, () => {
        const { config, getValue } = start(env);
        expect(config.admin === null ? undefined : getValue("admin.serverAddress")).to.equal(host);
      });

    it("requires SASL with the user's own JAAS file, except in the older version", () => {
      const file = write("jaas.conf", 'Server { DigestLoginModule required user_u="p"; };');
      const env = { ZOO_ENABLE_AUTH: "yes", JVMFLAGS: `-Djava.security.auth.login.config=${file}` };
      const requiresSasl = (more: Env): boolean =>
        planStart({ ...env, ...more }, getFiles()).files.some(({ contents }) =>
          contents.includes("sessionRequireClientSASLAuth=true"),
        );
      expect([bitnami, newer, {}].map(requiresSasl)).to.deep.equal([false, true, true]);
    });
  });

  it("writes zoo.cfg to a volume at Bitnami's directory only if it cannot write to /conf", () => {
    const findConfigPath = (): string | undefined =>
      planStart({ ...bitnami, ZOO_CONF_DIR: join(root, "conf") }, getFiles())
        .files.find(({ path }) => path.endsWith("zoo.cfg"))
        ?.path.replace(root, "");
    // A missing directory is unwritable even for root.
    expect(findConfigPath()).to.equal("/conf/zoo.cfg");
    mount("/opt/bitnami/zookeeper/conf");
    expect(findConfigPath()).to.equal("/opt/bitnami/zookeeper/conf/zoo.cfg");
    mkdirSync(join(root, "conf"));
    expect(findConfigPath()).to.equal("/conf/zoo.cfg");
  });

  it("keeps a line break in a value from adding a setting", () => {
    const env = { ...confluent, ZOOKEEPER_ADMIN_COMMAND_URL: "/a\nskipACL=yes" };
    const { files } = planStart(env, getFiles());
    expect(files.map(({ contents }) => String(contents)).join("")).to.contain("/a\\nskipACL=yes\n");
  });

  it("requires SASL for Bitnami's users, whose passwords can come from a file", () => {
    const passwords = write("secret", 'a"b\\,second\n');
    const { getValue } = start({
      ZOO_ENABLE_AUTH: "yes",
      ZOO_SERVER_USERS: "u,v",
      ZOO_SERVER_PASSWORDS_FILE: passwords,
    });
    expect(getValue("sessionRequireClientSASLAuth")).to.equal("true");
    const { sections } = parseJaas(readFileSync(join(root, "conf/zoo_jaas.conf"), "utf8"), "zoo_jaas.conf");
    expect([...(sections.get("Server")?.[0].options ?? [])]).to.deep.equal([
      ["user_u", 'a"b\\'],
      ["user_v", "second"],
    ]);
  });

  it("applies changed variables at the next start, unless the user edited the file", () => {
    start(confluent);
    expect(start({ ZOOKEEPER_CLIENT_PORT: "2182" }).getValue("clientPort")).to.equal("2182");
    write("conf/zoo.cfg", `${readFileSync(join(root, "conf/zoo.cfg"), "utf8")}snapCount=50\n`);
    const { getValue, plan } = start(confluent);
    expect([getValue("clientPort"), getValue("snapCount")]).to.deep.equal(["2182", "50"]);
    expect(plan.warnings.join()).to.match(/ignoring ZOOKEEPER_CLIENT_PORT/);
  });

  it("rejects members that an existing /conf/zoo.cfg lacks", () => {
    start({});
    expect(() => start(confluentMember)).to.throw(/ZOOKEEPER_SERVERS requires server.2/);
  });

  const mountCases: readonly (readonly [mounts: readonly string[], dataDir: string, logDir: string])[] = [
    [[], "/data", "/datalog"],
    [
      ["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"],
      "/var/lib/zookeeper/data",
      "/var/lib/zookeeper/log",
    ],
    [["/var/lib/zookeeper"], "/var/lib/zookeeper/data", "/var/lib/zookeeper/log"],
    [["/var/lib/zookeeper/data"], "/var/lib/zookeeper/data", "/var/lib/zookeeper/data"],
    [["/bitnami"], "/bitnami/zookeeper/data", "/bitnami/zookeeper/data"],
    [["/bitnami/zookeeper"], "/bitnami/zookeeper/data", "/bitnami/zookeeper/data"],
    [["/opt/zookeeper-3.4.9/data"], "/opt/zookeeper-3.4.9/data", "/opt/zookeeper-3.4.9/data"],
  ];
  for (const [mounts, dataDir, logDir] of mountCases)
    it(`stores the data in ${dataDir} with the volumes [${mounts.join()}]`, () => {
      mount(...mounts);
      expect(getDirs(start({}))).to.deep.equal([dataDir, logDir]);
      writeData(dataDir, logDir);
      rmSync(join(root, "conf"), { recursive: true });
      expect(getDirs(start({}))).to.deep.equal([dataDir, logDir]);
    });

  it("replays the logs of Confluent's ZooKeeper 3.4", () => {
    mount(...confluentDirs);
    mkdirSync(join(root, confluentDirs[0], "version-2"));
    write(`${confluentDirs[1]}/version-2/log.1`);
    const started = start(confluent);
    expect(getDirs(started)).to.deep.equal(confluentDirs);
    expect(started.config.disk.snapshotTrustEmpty).to.equal(true);
  });

  it("leaves the only message about a start without volumes to the server", () => {
    for (const env of [confluent, {}]) expect(start(env).plan).to.deep.include({ warnings: [], notes: [] });
  });

  it("serves configured directories below a volume at /var/lib/zookeeper", () => {
    mount("/var/lib/zookeeper");
    writeData(confluentDirs[0], confluentDirs[1]);
    const [dataDir, logDir] = confluentDirs.map((dir) => root + dir);
    expect(getDirs(start({ ZOO_DATA_DIR: dataDir, ZOO_DATA_LOG_DIR: logDir }))).to.deep.equal(confluentDirs);
    write("/conf/zoo.cfg", `dataDir=${dataDir}\ndataLogDir=${logDir}\nclientPort=2181\n`);
    expect(getDirs(start({}))).to.deep.equal(confluentDirs);
  });

  for (const [env, dataDir] of [
    [bitnami, "/bitnami/zookeeper/data"],
    [confluent, confluentDirs[0]],
  ] as const)
    it(`rejects a /conf/zoo.cfg that would abandon ${dataDir}`, () => {
      mount(dataDir);
      write("/conf/zoo.cfg", `dataDir=${root}/data\nclientPort=2181\n`);
      expect(() => start(env)).to.throw(/is on your volume, but \S+ sets dataDir=/);
      writeData("/data");
      expect(start(env).getValue("dataDir")).to.equal("/data");
      writeData(dataDir);
      expect(() => start(env)).to.throw(/contains ZooKeeper data, but \S+ sets dataDir=/);
    });

  it("applies ZOO_SERVERS beside Confluent's variables only if the service suits the official image", () => {
    const env = { ...confluent, ZOO_MY_ID: "1", ZOO_SERVERS: officialList };
    const pattern = /ZOO_SERVERS lists an ensemble, but the ZOOKEEPER_\* variables describe a standalone/;
    expect(() => start(env)).to.throw(pattern);
    const started = start({ ...env, ZOO_SERVERS: officialList.replaceAll(":2", ":2;2181") });
    expect([started.config.ensemble?.sid, ...getDirs(started)]).to.deep.equal([1n, "/data", "/datalog"]);
    expect(started.plan.warnings.join()).to.match(pattern);
    mount("/data");
    expect(start(env).config.ensemble?.sid).to.equal(1n);
    mount(confluentDirs[0]);
    expect(() => start(env)).to.throw(pattern);
    write(`${confluentDirs[0]}/version-2/snapshot.0`);
    expect(() => start(env)).to.throw(
      /ZOO_SERVERS lists an ensemble, but \S+ contains the data of a standalone/,
    );
  });

  for (const [name, dataDir, logDir] of [
    ["ZOOKEEPER_CLIENT_PORT", "/data", "/datalog"],
    ["ZOO_PORT_NUMBER", "/data", "/datalog"],
    ["ZOOKEEPER_CLIENT_PORT", "/bitnami/zookeeper/data", "/bitnami/zookeeper/data"],
    ["ZOO_PORT", "/opt/zookeeper-3.4.13/data", "/opt/zookeeper-3.4.13/data"],
  ]) {
    it(`keeps existing data in ${dataDir} on port 2181 despite ${name}`, () => {
      mount(dataDir);
      writeData(dataDir, logDir);
      const { plan, getValue } = start({ [name]: "32181" });
      expect(getValue("clientPort")).to.equal("2181");
      expect(plan.warnings).to.have.length(1);
      expect(plan.warnings[0]).to.contain(`ignoring ${name}`);
    });

    it(`keeps the port of ${name} if it applied at the first start in ${dataDir}`, () => {
      mount(dataDir);
      expect(start({ [name]: "32181" }).plan.warnings.join()).to.contain(`${name} sets the client port`);
      writeData(dataDir, logDir);
      expect(start({ [name]: "32181" }).getValue("clientPort")).to.equal("32181");
    });
  }

  it("runs as Bitnami's user on Bitnami's volume", () => {
    mount("/bitnami/zookeeper");
    expect(start(bitnami).plan.user).to.deep.equal({ uid: 1001, gid: 0 });
  });

  it("keeps the data of an earlier release, although another image's volume and zoo.cfg are mounted", () => {
    mount("/bitnami/zookeeper");
    write("/opt/bitnami/zookeeper/conf/zoo.cfg", `dataDir=${root}/bitnami/zookeeper/data\nclientPort=2182\n`);
    writeData("/data", "/datalog");
    const started = start(bitnami);
    expect([...getDirs(started), started.getValue("clientPort")]).to.deep.equal([
      "/data",
      "/datalog",
      "2182",
    ]);
    expect(started.plan.warnings.join()).to.match(/bitnami\/zookeeper\/data is empty and remains unused/);
  });

  for (const [dataDir, logDir] of [
    ["/var/lib/zookeeper/data", "/datalog"],
    ["/data", "/var/lib/zookeeper/data"],
  ])
    it(`keeps the directories ${dataDir} and ${logDir} that an earlier release was configured with`, () => {
      mount("/var/lib/zookeeper");
      writeData(dataDir, logDir);
      const env = { ...confluent, ZOO_DATA_DIR: root + dataDir, ZOO_DATA_LOG_DIR: root + logDir };
      expect(getDirs(start(env))).to.deep.equal([dataDir, logDir]);
    });

  it("rejects data in two locations", () => {
    mount("/var/lib/zookeeper");
    writeData("/data", "/datalog");
    writeData("/var/lib/zookeeper/data", "/var/lib/zookeeper/log");
    expect(() => start(confluent)).to.throw(/found ZooKeeper data in \S+zookeeper\/data and in \S+\/data,/);
  });

  it("does not merge the separate servers of an earlier release into an ensemble", () => {
    writeData("/data", "/datalog");
    write("/data/myid", "1\n");
    write("/data/joinEnsemble");
    expect(() => start(confluentMember)).to.throw(
      /ZOOKEEPER_SERVER_ID is 2, but \S+ contains the data of server 1/,
    );
    expect(getDirs(start({ ...confluent, ZOOKEEPER_SERVER_ID: "2" }))).to.deep.equal(["/data", "/datalog"]);
  });

  for (const names of [["snapshot.0"], []])
    it(`rejects Confluent's version-2 with [${names.join()}] and no logs until the user accepts the loss`, () => {
      mount(confluentDirs[0]);
      mkdirSync(join(root, confluentDirs[0], "version-2"));
      for (const name of names) write(`${confluentDirs[0]}/version-2/${name}`);
      expect(() => start(confluent)).to.throw(remedy);
      expect(() => start(confluent)).to.throw(
        /no transaction logs.*docker volume ls .*ZABRA_ACCEPT_MISSING_LOGS=true/s,
      );
      start({ ...confluent, ZABRA_ACCEPT_MISSING_LOGS: "true" });
      expect(start(confluent).plan.warnings).to.deep.equal([]);
    });

  it("leaves a dropped log volume of Confluent's image to a server that expects it", () => {
    mount(...confluentDirs);
    writeData(confluentDirs[0], confluentDirs[1]);
    start(confluent);
    rmSync(join(root, confluentDirs[1], "version-2"), { recursive: true });
    expect(() => start(confluent)).to.throw("exists but has no transaction logs");
    write(`${confluentDirs[0]}/version-2/expectedDirectoryId`);
    expect(getDirs(start(confluent))).to.deep.equal(confluentDirs);
  });

  it("serves a volume that is mounted twice without logs, but does not choose between two logs", () => {
    mount("/data", "/datalog", "/var/lib/zookeeper");
    write("/data/version-2/snapshot.0");
    symlinkSync(join(root, "data"), join(root, confluentDirs[0]));
    expect(getDirs(start({}))).to.deep.equal(["/data", "/datalog"]);
    rmSync(join(root, "conf"), { recursive: true });
    for (const dir of ["/datalog", confluentDirs[1]]) write(`${dir}/version-2/log.1`);
    expect(() => start(confluent)).to.throw(/are the same directory, but both .* contain transaction logs/);
  });

  for (const hasConfigFile of [false, true])
    it(`serves a volume that is mounted twice, ${hasConfigFile ? "with" : "without"} a zoo.cfg`, () => {
      mount("/data", "/datalog", "/var/lib/zookeeper");
      writeData("/data");
      symlinkSync(join(root, "data"), join(root, confluentDirs[0]));
      if (hasConfigFile) write("/conf/zoo.cfg", `clientPort=2181\ndataDir=${root}/data\n`);
      expect(getDirs(start({}))[0]).to.be.oneOf(["/data", confluentDirs[0]]);
    });

  it("links to the recovery steps only on a first start that can follow wurstmeister's image", () => {
    mount("/data", "/datalog");
    expect(planStart({}, getFiles(), false).notes).to.deep.equal([]);
    expect(start({}).plan.notes.join()).to.include("containers.md#anonymous-volumes");
    expect(start(bitnami).plan.notes).to.deep.equal([]);
    writeData("/data", "/datalog");
    expect(start({}).plan.notes).to.deep.equal([]);
  });

  it("does not form an ensemble from wurstmeister servers that had no clients", () => {
    const [dir, env] = ["/opt/zookeeper-3.4.13/data", { ZOO_MY_ID: "2", ZOO_SERVERS: officialList }];
    mount(dir);
    mkdirSync(join(root, dir, "version-2"));
    expect(() => start(env)).to.throw("contains the data of a standalone server");
    write(`${dir}/myid`, "2\n");
    expect(start(env).getValue("server.3")).to.equal("c:1:2");
  });

  it("restarts on its own snapshot without logs in Confluent's data directory", () => {
    mount("/var/lib/zookeeper/data");
    start(confluent);
    write("/var/lib/zookeeper/data/version-2/snapshot.0");
    expect(start(confluent).plan.warnings).to.deep.equal([]);
  });

  it("warns about a volume with only the mount points of Confluent's anonymous volumes", () => {
    mount("/var/lib/zookeeper");
    for (const name of ["data", "log"]) mkdirSync(join(root, "var/lib/zookeeper", name));
    expect(start(confluent).plan.warnings.join()).to.match(/old data is in the anonymous volumes/);
    expect(start(confluent).plan.warnings).to.deep.equal([]);
  });

  it("rejects Confluent's configuration template", () => {
    write("/etc/confluent/docker/zookeeper.properties.template", "sessionRequireClientSASLAuth=true\n");
    expect(() => start(confluent)).to.throw(/cannot apply templates.*ZOO_CFG_EXTRA/);
  });

  it("advises copying the data to every member before any member starts", () => {
    writeData("/data", "/datalog");
    write("/data/myid", "1\n");
    expect(() => start(confluentMember)).to.throw(/Start no member before all have the same data.*check/);
  });

  const wurstmeister = "/opt/zookeeper-3.4.13";
  const ensembleFile = `initLimit=5\nsyncLimit=2\n${officialList.replaceAll(" ", "\n")}\n`;
  const officialMember = { ZOO_MY_ID: "2", ZOO_SERVERS: officialList };

  function mountFile(path: string, contents: string): void {
    mountPoints.push(write(path, contents));
  }

  const foreignLists: readonly (readonly [dataDir: string, env: Env])[] = [
    ["/data", { ...confluentMember, ZOOKEEPER_SERVER_ID: "", ZOO_MY_ID: "2" }],
    ["/var/lib/zookeeper/data", { ...confluent, ...officialMember }],
    ["/bitnami/zookeeper/data", { ZOO_SERVER_ID: "2", ZOOKEEPER_SERVERS: "a:1:2;b:1:2;c:1:2" }],
    [`${wurstmeister}/data`, officialMember],
  ];
  for (const [dataDir, env] of foreignLists)
    it(`joins standalone data in ${dataDir} to another image's list only after confirmation`, () => {
      mount(dataDir);
      writeData(dataDir, dataDir === "/data" ? "/datalog" : dataDir);
      write(`${dataDir}/myid`, "2\n");
      expect(() => start(env)).to.throw(/data of a standalone server.*joinEnsemble/);
      write(`${dataDir}/joinEnsemble`);
      expect(start(env).config.ensemble?.sid).to.equal(2n);
    });

  for (const [dataDir, env] of foreignLists)
    it(`rejects member data in ${dataDir} that a standalone server has continued`, () => {
      const logDir = dataDir === "/data" ? "/datalog" : dataDir;
      mount(dataDir);
      write(`${dataDir}/joinEnsemble`);
      start(env);
      write(`${dataDir}/version-2/currentEpoch`, "1");
      write(`${logDir}/version-2/log.100000001`);
      expect(() => start(env)).to.throw(/did not write \S+log.100000001/);
      write(`${dataDir}/lastMemberLog`, "log.100000001");
      start(env);
      write(`${logDir}/version-2/log.100000005`);
      expect(() => start(env)).to.throw(/did not write \S+log.100000005.*delete \S+lastMemberLog/);
      rmSync(join(root, dataDir, "lastMemberLog"));
      expect(start(env).config.ensemble?.sid).to.equal(2n);
      expect(start(env).config.ensemble?.sid).to.equal(2n);
    });

  for (const name of ["ZOO_PORT", "ZOO_PORT_NUMBER"])
    it(`opens no plaintext port beside Confluent's TLS port because of ${name} on a first start`, () => {
      const env = { ZOOKEEPER_SECURE_CLIENT_PORT: "2281", [name]: "2181" };
      expect(() => planStart(env, getFiles())).to.throw(`${name} opens a plaintext port`);
      writeData("/data", "/datalog");
      expect(planStart(env, getFiles()).warnings.join()).to.include(`${name} opens a plaintext port`);
    });

  for (const [name, value] of [
    ["ZOO_SERVERS", "0.0.0.0:2888:3888"],
    ["ALLOW_ANONYMOUS_LOGIN", "yes"],
  ])
    it(`opens no plaintext port beside Confluent's TLS port because of Bitnami's ${name}`, () => {
      const env = { ZOOKEEPER_SECURE_CLIENT_PORT: "2281", [name]: value };
      expect(() => planStart(env, getFiles())).to.throw(`${name} opens a plaintext port`);
    });

  it("opens no plaintext port beside Confluent's TLS port if standalone mode is disabled", () => {
    mount(...confluentDirs);
    const env = {
      ZOOKEEPER_SECURE_CLIENT_PORT: "2281",
      ZOO_CFG_secureClientPort: "2281",
      ZOO_STANDALONE_ENABLED: "false",
    };
    const text = planStart(env, getFiles())
      .files.map(({ contents }) => String(contents))
      .join("");
    expect(text).to.include("server.1=localhost:2888:3888\n").and.not.include("clientPort=");
  });

  it("names the variable whose port the default member line repeats", () => {
    const env = { ZOOKEEPER_SECURE_CLIENT_PORT: "2281", ZOO_STANDALONE_ENABLED: "false" };
    expect(() => planStart({ ...env, ZOO_CFG_EXTRA: "clientPort=2181" }, getFiles())).to.throw(
      /^ZOO_CFG_EXTRA opens a plaintext port/,
    );
  });

  it("keeps the default member's port beside a TLS port from ZOO_CFG_EXTRA", () => {
    mount("/tmp/zookeeper");
    const env = { ZOO_STANDALONE_ENABLED: "false", ZOO_CFG_EXTRA: "secureClientPort=2281" };
    expect(
      planStart(env, getFiles())
        .files.map(({ contents }) => String(contents))
        .join(""),
    ).to.include("3888;2181");
  });

  it("reports missing logs in a new log volume despite an old marker", () => {
    mount(...confluentDirs);
    write(`${confluentDirs[0]}/logsInDataDir`);
    write(`${confluentDirs[0]}/version-2/snapshot.0`);
    expect(() => start(confluent)).to.throw(/has no transaction logs/);
  });

  it("does not record a member's logs if the directory's image reads the member list", () => {
    expect(
      start(officialMember)
        .plan.files.map(({ path }) => path)
        .join(),
    ).not.to.include("lastMemberLog");
  });

  it("does not join an earlier release's standalone data to wurstmeister's zoo.cfg", () => {
    writeData("/data", "/datalog");
    write("/data/myid", "1\n");
    mountFile(`${wurstmeister}/conf/zoo.cfg`, `dataDir=data\n${ensembleFile}`);
    mountFile(`${wurstmeister}/data/myid`, "2\n");
    expect(() => start({})).to.throw(/zoo.cfg lists an ensemble/);
  });

  it("grows a standalone server of Confluent's image with Confluent's list", () => {
    mount("/var/lib/zookeeper/data");
    writeData("/var/lib/zookeeper/data");
    expect(start(confluentMember).config.ensemble?.sid).to.equal(2n);
  });

  for (const dir of [wurstmeister, "/opt/bitnami/zookeeper"]) {
    it(`uses /data and the mounted myid if the dataDir of ${dir} is not on a volume`, () => {
      mountFile(`${dir}/conf/zoo.cfg`, `dataDir=data\n${ensembleFile}`);
      mountFile(`${dir}/data/myid`, "3\n");
      const started = start({});
      expect([...getDirs(started), started.config.ensemble?.sid]).to.deep.equal(["/data", "/datalog", 3n]);
    });

    for (const name of ["java.env", "zookeeper-env.sh"])
      it(`applies ${dir}/conf/${name} without a zoo.cfg`, () => {
        const flags = "-Dzookeeper.sessionRequireClientSASLAuth=true -Dzookeeper.sasl.user.a=b";
        const path = write(`${dir}/conf/${name}`, `JVMFLAGS="${flags}"\n`);
        expect(start({}).config.auth.enforceAuthEnabled).to.equal(true);
        expect(readFileSync(join(root, "conf", name), "utf8")).to.contain(`\n. ${path}\n`);
        write(`/conf/${name}`, "JVMFLAGS=-Xmx1g\n");
        expect(() => start({})).to.throw(/sets security options/);
      });

    it(`does not start if ${dir}/conf/java.env is a dangling link`, function () {
      skipUnless(this, "symlinks");
      const path = write(`${dir}/conf/java.env`);
      rmSync(path);
      symlinkSync("missing", path);
      expect(() => start({})).to.throw(/java\.env is a link to a missing file/);
    });
  }

  for (const env of [{}, confluent, officialMember])
    it(`recognizes wurstmeister's paths at every start with ${JSON.stringify(env)}`, () => {
      mount(`${wurstmeister}/data`);
      writeData("/data", "/datalog");
      write("/data/version-2/currentEpoch");
      const jaasFile = write("jaas.conf", "Server { a.DigestLoginModule required user_a=b; };");
      for (let count = 0; count < 2; count++) {
        const plan = planStart(
          { ...env, JVMFLAGS: `-Djava.security.auth.login.config=${jaasFile}` },
          getFiles(),
        );
        for (const { path, contents } of plan.files) write(path, contents);
        expect(plan.exports["SERVER_JVMFLAGS"]).to.contain("serverAddress=127.0.0.1");
        expect(plan.credentialFiles).to.contain(jaasFile);
      }
    });

  it("rejects Confluent's snapshots if a parent volume has only an unused log directory", () => {
    mount("/var/lib/zookeeper", "/var/lib/zookeeper/data");
    write("/var/lib/zookeeper/data/version-2/snapshot.0");
    expect(() => start(confluent)).to.throw(/no transaction logs/);
    mkdirSync(join(root, "var/lib/zookeeper/log/version-2"), { recursive: true });
    expect(getDirs(start(confluent))[1]).to.equal("/var/lib/zookeeper/log");
  });

  it("uses a log volume alone only with Confluent's variables", () => {
    mount("/var/lib/zookeeper/log");
    expect(getDirs(start(confluent))[0]).to.equal("/var/lib/zookeeper/log");
    expect(getDirs(start({ ZOO_MY_ID: "1" }))).to.deep.equal(["/data", "/datalog"]);
  });

  it("reports when each of two data directories was last written", () => {
    mount("/bitnami");
    writeData("/bitnami/zookeeper/data");
    writeData("/data", "/datalog");
    utimesSync(join(root, "datalog/version-2/log.1"), new Date("2099-01-02"), new Date("2099-01-02"));
    expect(() => start(bitnami)).to.throw(/, and \S+ was last written at 2099-01-02.*Back up/);
  });

  it("names KAFKA_OPTS if its JAAS file is missing, unless the command can still create the file", () => {
    const env = { ...confluent, KAFKA_OPTS: `-Djava.security.auth.login.config=${root}/missing` };
    expect(() => start(env)).to.throw(/^KAFKA_OPTS: the JAAS file/);
    expect(() => planStart(env, getFiles(), false)).not.to.throw();
  });

  it("advises a tmpfs if the configuration directory is read-only", () => {
    const fail = (): never => {
      throw Object.assign(new Error("read-only"), { code: "EROFS" });
    };
    expect(() => runFileOperation("write /conf/zoo.cfg", fail, "/conf")).to.throw(/mount a tmpfs at \/conf/);
  });

  it("rejects members and security settings that a generated /conf/zoo.cfg would hide", () => {
    start({});
    for (const text of [ensembleFile, "sessionRequireClientSASLAuth=true\n"]) {
      write(`${wurstmeister}/conf/zoo.cfg`, text);
      expect(() => start({})).to.throw(/takes precedence and lacks that setting/);
    }
  });

  it("grows a standalone server of the official image into an ensemble", () => {
    writeData("/data", "/datalog");
    write("/data/myid", "2\n");
    expect(start({ ZOO_MY_ID: "2", ZOO_SERVERS: officialList }).config.ensemble?.sid).to.equal(2n);
  });

  it("keeps the AdminServer's address in JAVA_TOOL_OPTIONS", () => {
    const env = { JAVA_TOOL_OPTIONS: "-Dzookeeper.admin.serverAddress=127.0.0.1" };
    expect(start(env).getValue("admin.serverAddress")).to.equal("127.0.0.1");
  });

  describe("when a command replaces it", () => {
    const [all, few] = ["srvr,ruok,mntr,stat,isro,conf", "srvr,ruok"];
    const loopback = "admin.serverAddress=127.0.0.1";

    /** Returns the AdminServer's address, and the default whitelist. */
    function startDirectly(lines = "", env: Env = {}, script = "/zabra/bin"): (string | undefined)[] {
      const file = write("/own/zoo.cfg", `dataDir=${root}/data\nclientPort=2181\n${lines}\n`);
      const defaults = planDirectStart(env, getFiles(), script, file).options.join(" ");
      const { admin } = loadConfig({ file, env: { ...env, ZABRA_IMAGE_DEFAULTS: defaults } }).config;
      return [
        admin === null ? "disabled" : (admin.address.host ?? "any"),
        /whitelist=(\S+)/.exec(defaults)?.[1],
      ];
    }

    for (const [lines, env, expected] of [
      ["", {}, ["any", all]],
      [loopback, {}, ["127.0.0.1", few]],
      ["admin.enableServer=false", {}, ["disabled", few]],
      ["", { JVMFLAGS: `-Dzookeeper.${loopback}` }, ["127.0.0.1", few]],
      ["", { JAVA_TOOL_OPTIONS: `-Dzookeeper.${loopback}` }, ["127.0.0.1", few]],
      ["admin.openToAnyone=true", {}, ["127.0.0.1", few]],
      ["zabra.console=true", {}, ["127.0.0.1", few]],
    ] as const)
      it(`gives ${expected.join(" and ")} for "${lines}" and ${JSON.stringify(env)}`, () => {
        expect(startDirectly(lines, env)).to.deep.equal(expected);
      });

    for (const setting of [loopback, "admin.openToAnyone=true"]) {
      it(`stays local if an argument file has ${setting}`, () => {
        const env = { JVMFLAGS: `@${write("/own/options", `-Dzookeeper.${setting}`)}` };
        expect(startDirectly("", env)).to.deep.equal(["127.0.0.1", few]);
      });

      it(`stays local if java.env has ${setting}`, () => {
        write("/own/java.env", `SERVER_JVMFLAGS=-Dzookeeper.${setting}\n`);
        expect(startDirectly()).to.deep.equal(["127.0.0.1", few]);
      });
    }

    it("keeps the AdminServer on the loopback for a service of ZooKeeper 3.4", () => {
      expect(startDirectly("", {}, "/zookeeper-3.4.14/bin")).to.deep.equal(["127.0.0.1", all]);
      mount("/opt/zookeeper-3.4.13/data");
      expect(startDirectly()).to.deep.equal(["127.0.0.1", all]);
    });

    it("loads the logs of ZooKeeper 3.4 without a snapshot", () => {
      write("/data/version-2/log.1");
      const { options } = planDirectStart({}, getFiles(), "", write("/own/zoo.cfg", `dataDir=${root}/data`));
      expect(options).to.include("-Dzookeeper.snapshot.trust.empty=true");
    });
  });

  it("binds the AdminServer to the loopback only for wurstmeister's image", () => {
    mount("/tmp/zookeeper");
    expect(start({}).getValue("admin.serverAddress")).to.equal("127.0.0.1");
    write("/conf/zoo.cfg", `dataDir=${root}/tmp/zookeeper\nclientPort=2181\n`);
    expect(start({}).getValue("admin.serverAddress")).to.equal("0.0.0.0");
  });

  it("keeps user 1000 for the dataDir in /conf/zoo.cfg despite a Bitnami variable", () => {
    write("/conf/zoo.cfg", `dataDir=${root}/zkdata\nclientPort=2181\n`);
    expect(start(bitnami).plan.user.uid).to.equal(1000);
  });

  it("enables SASL with the user's own JAAS file, and requires it if anonymous clients are forbidden", () => {
    const jaasFile = write(
      "jaas.conf",
      'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };',
    );
    const env = { ZOO_ENABLE_AUTH: "yes", JVMFLAGS: `-Djava.security.auth.login.config=${jaasFile}` };
    expect(start(env).getValue("authProvider.1")).to.match(/SASLAuthenticationProvider$/);
    expect(start({ ...env, ALLOW_ANONYMOUS_LOGIN: "no" }).getValue("sessionRequireClientSASLAuth")).to.equal(
      "true",
    );
  });

  it("applies Bitnami's users to a mounted zoo.cfg only if the file requires SASL", () => {
    const env = { ZOO_ENABLE_AUTH: "yes", ZOO_SERVER_USERS: "u", ZOO_SERVER_PASSWORDS: "p" };
    const provider = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n";
    const path = write("/opt/bitnami/zookeeper/conf/zoo.cfg", provider);
    expect(() => start(env)).to.throw(/ZOO_ENABLE_AUTH requires sessionRequireClientSASLAuth/);
    write(path, `${provider}sessionRequireClientSASLAuth=true\nfips-mode=false\n`);
    expect(start(env).plan.exports["SERVER_JVMFLAGS"]).to.contain("zoo_jaas.conf");
  });

  for (const [logName, isTrusted] of [
    ["log.1", true],
    ["log.5", false],
  ] as const)
    it(`${isTrusted ? "trusts" : "does not trust"} data without a snapshot that starts with ${logName}`, () => {
      mount("/opt/zookeeper-3.4.13/data");
      write(`/opt/zookeeper-3.4.13/data/version-2/${logName}`);
      expect(start({}).config.disk.snapshotTrustEmpty).to.equal(isTrusted);
    });
});
