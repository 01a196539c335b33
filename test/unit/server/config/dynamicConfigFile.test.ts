import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import type { WriteFunction } from "../../../../src/node/durableWrites.ts";
import {
  backUpConfig,
  DynamicConfigFiles,
  parseFileVersion,
  replaceFile,
} from "../../../../src/server/config/dynamicConfigFile.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { escapePath } from "../../../../src/server/config/zooCfgParser.ts";
import { createLog, type Log } from "../../../../src/server/log/logger.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { join } from "../../../harness/portablePaths.ts";
import { createDiskError } from "../../../simulation/simulatedDisk.ts";

const serverLines = [1, 2, 3].map((sid) => `server.${sid}=127.0.0.1:${2000 + sid}:${3000 + sid}:participant`);
const linesWithClientPorts = serverLines.map((line, i) => `${line};127.0.0.1:${4001 + i}`);

describe("dynamic configuration files", () => {
  let dir: string;
  let file: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-dynamic-"));
    file = join(dir, "zoo.cfg");
    writeFileSync(join(dir, "myid"), "2\n");
    const localSettings = [
      "# ours",
      "tickTime=200",
      "clientPort=4002",
      "clientPortAddress=127.0.0.1",
      "peerType=participant",
    ];
    const commonSettings = ["initLimit=5", "syncLimit=5", "reconfigEnabled=true", `dataDir=${dir}`];
    writeFileSync(file, [...localSettings, ...commonSettings, ...serverLines].join("\n"));
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function createDynamicFiles(): DynamicConfigFiles {
    return new DynamicConfigFiles(file, 2n, createLog({ level: "silent", terminal: false }));
  }

  function readFileText(name: string): string {
    return readFileSync(join(dir, name), "utf8");
  }

  it("keep the meaning of escaped keys and blank values when zoo.cfg is rewritten", () => {
    writeFileSync(file, `${readFileText("zoo.cfg")}\nsasl.user.a\\:b=c\nblank=\\ \n`);
    const { properties } = loadConfig({ file });
    createDynamicFiles().saveCommitted(QuorumConfig.fromText(serverLines.join("\n")).withVersion(1n), true);
    const rewrittenProperties = loadConfig({ file }).properties;
    for (const name of ["zookeeper.sasl.user.a:b", "zookeeper.blank"])
      expect(rewrittenProperties.get(name)?.value).to.be.a("string").that.equals(properties.get(name)?.value);
  });

  it("replace the server lines in zoo.cfg once a configuration is committed", () => {
    const config = QuorumConfig.fromText(serverLines.join("\n")).withVersion(0x100000000n);
    createDynamicFiles().saveProposed(config);
    expect(readFileText("zoo.cfg.dynamic.next")).to.equal([...serverLines, "version=100000000"].join("\n"));
    createDynamicFiles().saveCommitted(config, true);
    expect(readFileText("zoo.cfg.dynamic.100000000")).to.equal(serverLines.join("\n"));
    // ZooKeeper writes the settings in Java hash table iteration order.
    expect(readFileText("zoo.cfg").split("\n")).to.deep.equal([
      `dataDir=${dir}`,
      "tickTime=200",
      "clientPort=4002",
      "initLimit=5",
      "syncLimit=5",
      "reconfigEnabled=true",
      "clientPortAddress=127.0.0.1",
      `dynamicConfigFile=${escapePath(file)}.dynamic.100000000`,
      "",
    ]);
    expect(readdirSync(dir).sort()).to.deep.equal(["myid", "zoo.cfg", "zoo.cfg.dynamic.100000000"]);
  });

  it("restore the committed and proposed configurations on restart", () => {
    const committedConfig = QuorumConfig.fromText(linesWithClientPorts.join("\n")).withVersion(0x100000005n);
    const proposedConfig = QuorumConfig.fromText(linesWithClientPorts.slice(1).join("\n")).withVersion(
      0x100000009n,
    );
    createDynamicFiles().saveProposed(committedConfig);
    createDynamicFiles().saveProposed(proposedConfig);
    createDynamicFiles().saveCommitted(committedConfig, false);
    expect(readFileText("zoo.cfg")).not.to.contain("clientPort");
    const { ensemble, network } = loadConfig({ file }).config;
    expect(network.clientAddress).to.deep.equal({ host: "127.0.0.1", port: 4002 });
    expect(ensemble?.config.version).to.equal(0x100000005n);
    expect(ensemble?.lastSeenConfig?.text).to.equal(proposedConfig.text);
    createDynamicFiles().saveCommitted(proposedConfig, true);
    expect(loadConfig({ file }).config.ensemble?.lastSeenConfig).to.equal(null);
  });

  it("do not cause saveProposed() to throw if the configuration directory is missing", () => {
    const filesInMissingDir = new DynamicConfigFiles(
      join(dir, "missing", "zoo.cfg"),
      2n,
      createLog({ level: "silent", terminal: false }),
      undefined,
      dir,
    );
    filesInMissingDir.saveProposed(QuorumConfig.fromText(serverLines.join("\n")));
  });

  describe("when a copy is stored in dataDir", () => {
    const readInitialConfigText = (): string => readFileSync(`${file}.first`, "utf8");
    const savedConfig = QuorumConfig.fromText(linesWithClientPorts.slice(1).join("\n")).withVersion(
      0x100000005n,
    );
    const loadServerIds = (): bigint[] => [
      ...(loadConfig({ file }).config.ensemble?.config.servers.keys() ?? []),
    ];

    /**
     * Moves zoo.cfg to its own directory, saves the original as zoo.cfg.first, and commits two
     * configurations.
     */
    beforeEach(() => {
      mkdirSync(join(dir, "conf"));
      renameSync(file, join(dir, "conf", "zoo.cfg"));
      file = join(dir, "conf", "zoo.cfg");
      writeFileSync(`${file}.first`, readFileSync(file));
      const log = createLog({ level: "silent", terminal: false });
      const dynamicFiles = new DynamicConfigFiles(file, 2n, log, undefined, dir);
      dynamicFiles.saveCommitted(
        QuorumConfig.fromText(serverLines.join("\n")).withVersion(0x100000000n),
        true,
      );
      expect(readFileText("conf/zoo.cfg")).to.match(/^dynamicConfigFile=.*100000000$/m);
      dynamicFiles.saveCommitted(savedConfig, true);
      expect(readdirSync(dir).sort()).to.deep.equal(["conf", "myid", "zoo.cfg.dynamic.100000005"]);
    });

    it("are loaded from dataDir if zoo.cfg is reverted to an older member list", () => {
      expect(loadConfig({ file }).warnings.join()).not.to.contain("older list");
      writeFileSync(file, readInitialConfigText());
      expect(loadServerIds()).to.deep.equal([2n, 3n]);
      expect(loadConfig({ file }).warnings.join()).to.match(/counts instead of the older list/);
      const localSettings = readInitialConfigText().replaceAll(/^server.*$/gm, "");
      writeFileSync(file, `${localSettings}\ndynamicConfigFile=${file}.dynamic.100000000`);
      expect(loadServerIds()).to.deep.equal([2n, 3n]);
    });

    it("are loaded from dataDir without a warning if zoo.cfg lists the same members", () => {
      writeFileSync(
        file,
        `${readInitialConfigText().replaceAll(/^server.*$/gm, "")}\n${linesWithClientPorts.slice(1).join("\n")}`,
      );
      const { config, warnings } = loadConfig({ file });
      expect(config.ensemble?.config.version).to.equal(0x100000005n);
      expect(warnings.join()).not.to.match(/older list|other members/);
    });

    it("leave zoo.cfg unchanged if this server is removed from the ensemble", () => {
      writeFileSync(file, readInitialConfigText());
      const configWithoutSelf = QuorumConfig.fromText(serverLines[0]).withVersion(0x100000009n);
      new DynamicConfigFiles(
        file,
        2n,
        createLog({ level: "silent", terminal: false }),
        undefined,
        dir,
      ).saveCommitted(configWithoutSelf, true);
      expect(readFileSync(file, "utf8")).to.equal(readInitialConfigText());
      const { config, warnings } = loadConfig({ file });
      // The server must not switch to standalone mode, even though only one voter remains.
      expect(config.ensemble?.config.text).to.equal(configWithoutSelf.text);
      expect(config.ensemble?.addresses).to.deep.equal([
        { host: "127.0.0.1", quorumPort: 2002, electionPort: 3002 },
      ]);
      expect(config.network.clientAddress?.port).to.equal(4002);
      expect(warnings.join()).not.to.contain("older list");
    });

    it("are not loaded from dataDir if zoo.cfg is reverted and sets reconfigEnabled=false", () => {
      writeFileSync(file, readInitialConfigText().replace("reconfigEnabled=true", "reconfigEnabled=false"));
      expect(loadServerIds()).to.deep.equal([1n, 2n, 3n]);
      rmSync(`${file}.dynamic.100000005`);
      expect(loadServerIds()).to.deep.equal([2n, 3n]);
    });
  });

  describe("when zoo.cfg sets dynamicConfigFile", () => {
    const relocatedServerLines = serverLines.map((line) => line.replace("127.0.0.1", "127.0.0.9"));
    const writeConfig = (servers: string[], name: string): void => {
      writeFileSync(join(dir, "conf", name), servers.join("\n"));
      const settings = [
        `dataDir=${dir}`,
        "initLimit=5",
        "syncLimit=5",
        "reconfigEnabled=true",
        "clientPort=4002",
      ];
      writeFileSync(file, [...settings, `dynamicConfigFile=${join(dir, "conf", name)}`].join("\n"));
    };
    const commitConfig = (servers: string[], version: bigint): void =>
      new DynamicConfigFiles(
        file,
        2n,
        createLog({ level: "silent", terminal: false }),
        undefined,
        dir,
      ).saveCommitted(QuorumConfig.fromText(servers.join("\n")).withVersion(version), true);

    beforeEach(() => {
      mkdirSync(join(dir, "conf"));
      file = join(dir, "conf", "zoo.cfg");
    });

    for (const name of ["zoo.cfg.dynamic", "zoo.cfg.dynamic.100000000"]) {
      it(`are rejected if dataDir was copied from an ensemble with a different ${name}`, () => {
        writeConfig(serverLines, name);
        commitConfig(serverLines, 0x200000000n);
        writeConfig(relocatedServerLines, name);
        expect(() => loadConfig({ file })).to.throw(
          /members of another ensemble.*delete .*zoo\.cfg\.dynamic\.\* on all/,
        );
        rmSync(join(dir, "zoo.cfg.dynamic.200000000"));
        expect(loadConfig({ file }).config.ensemble?.addresses[0].host).to.equal("127.0.0.9");
      });

      it(`are loaded from dataDir instead of an outdated ${name}, even if every address changed`, () => {
        writeConfig(serverLines, name);
        commitConfig(serverLines.slice(1), 0x200000000n);
        commitConfig(relocatedServerLines, 0x200000001n);
        writeConfig(serverLines, name);
        expect(loadConfig({ file }).config.ensemble?.addresses[0].host).to.equal("127.0.0.9");
      });
    }
  });

  describe("when the directory of zoo.cfg is not writable", () => {
    const committedConfig = QuorumConfig.fromText(linesWithClientPorts.slice(1).join("\n")).withVersion(
      0x100000005n,
    );
    let warnings: string[] = [];

    /** Creates a directory in place of each file to be written, which blocks writes even for root. */
    beforeEach(() => {
      const confDir = join(dir, "conf");
      mkdirSync(confDir);
      renameSync(file, join(confDir, "zoo.cfg"));
      file = join(confDir, "zoo.cfg");
      for (const name of ["bak", "dynamic.100000005", "dynamic.100000009", "dynamic.next"])
        mkdirSync(`${file}.${name}.tmp`);
      warnings = [];
    });

    function createUnwritableFiles(): DynamicConfigFiles {
      const log = {
        ...createLog({ level: "silent", terminal: false }),
        warn: (text: string) => warnings.push(text),
      };
      return new DynamicConfigFiles(file, 2n, log as unknown as Log, undefined, dir);
    }

    it("are saved to dataDir and loaded from there on restart", () => {
      createUnwritableFiles().saveCommitted(committedConfig, true);
      expect(warnings.join()).to.match(
        /zoo\.cfg .*, so it is stored in .* and will be loaded from there on restart/,
      );
      const editedConfigText = readFileSync(file, "utf8").replace("clientPort=4002", "clientPort=4009");
      writeFileSync(file, editedConfigText);
      const { config, warnings: loadWarnings } = loadConfig({ file });
      expect(config.ensemble?.config.text).to.equal(committedConfig.text);
      expect(config.network.clientAddress?.port).to.equal(4002);
      expect(loadWarnings.join()).to.match(/counts instead of the older list/);
    });

    it("include the proposed configuration when stored in dataDir", () => {
      const proposedConfig = QuorumConfig.fromText(linesWithClientPorts.join("\n")).withVersion(0x100000009n);
      createUnwritableFiles().saveProposed(proposedConfig);
      createUnwritableFiles().saveCommitted(committedConfig, false);
      expect(loadConfig({ file }).config.ensemble?.lastSeenConfig?.text).to.equal(proposedConfig.text);
      createUnwritableFiles().saveCommitted(proposedConfig, true);
      expect(loadConfig({ file }).config.ensemble?.lastSeenConfig).to.equal(null);
      expect(loadConfig({ file }).config.ensemble?.config.version).to.equal(0x100000009n);
    });

    it("throw on save if dataDir is not writable either", () => {
      const log = createLog({ level: "silent", terminal: false });
      const dynamicFiles = new DynamicConfigFiles(file, 2n, log, undefined, join(dir, "missing"));
      expect(() => dynamicFiles.saveProposed(committedConfig)).to.throw(/cannot be kept beside .* or in /);
      expect(() => dynamicFiles.saveCommitted(committedConfig, true)).to.throw(
        /cannot be kept beside .* or in /,
      );
    });

    it("are not loaded from dataDir after the member list in zoo.cfg is edited", () => {
      createUnwritableFiles().saveCommitted(committedConfig, true);
      writeFileSync(file, `${readFileSync(file, "utf8")}\nserver.4=127.0.0.1:2004:3004:participant`);
      const { config, warnings: loadWarnings } = loadConfig({ file });
      expect([...(config.ensemble?.config.servers.keys() ?? [])]).to.deep.equal([1n, 2n, 3n, 4n]);
      expect(loadWarnings.join()).to.match(/has other members .*, delete .*zoo\.cfg\.dynamic\.100000005/);
    });

    it("cause only a warning if zoo.cfg.bak cannot be written", () => {
      const log = { warn: (text: string) => warnings.push(text) };
      backUpConfig(file, log as unknown as Log);
      expect(warnings.join()).to.match(/cannot write .*zoo\.cfg\.bak \(/);
    });
  });

  it("stay intact if replaceFile() fails with ENOSPC", () => {
    const originalText = readFileText("zoo.cfg");
    let freeBytes = 100;
    const writeUntilFull: WriteFunction = (fd, bytes, offset, length, position) => {
      if (freeBytes === 0) throw createDiskError("ENOSPC", file);
      const writableBytes = Math.min(freeBytes, length);
      freeBytes -= writableBytes;
      return writeSync(fd, bytes, offset, writableBytes, position);
    };
    const text = Buffer.from("x=1\n".repeat(50));
    expect(() => replaceFile(file, text, { write: writeUntilFull })).to.throw("ENOSPC");
    expect(readFileText("zoo.cfg")).to.equal(originalText);
    expect(readdirSync(dir).sort()).to.deep.equal(["myid", "zoo.cfg"]);
    const writeInSmallChunks: WriteFunction = (fd, bytes, offset, length, position) =>
      writeSync(fd, bytes, offset, Math.min(length, 7), position);
    replaceFile(file, text, { write: writeInSmallChunks });
    expect(readFileText("zoo.cfg")).to.equal(text.toString());
  });

  it("prevent startup if zoo.cfg.dynamic.next or myid exists but cannot be read", function () {
    skipUnless(this, "symlinks");
    const config = QuorumConfig.fromText(linesWithClientPorts.join("\n")).withVersion(0x100000005n);
    createDynamicFiles().saveCommitted(config, true);
    const nextConfigPath = join(dir, "zoo.cfg.dynamic.next");
    symlinkSync(nextConfigPath, nextConfigPath);
    expect(() => loadConfig({ file })).to.throw(/dynamic\.next exists but cannot be read \(ELOOP\)/);
    rmSync(nextConfigPath);
    loadConfig({ file });
    rmSync(join(dir, "myid"));
    symlinkSync(join(dir, "off/myid"), join(dir, "myid"));
    expect(() => loadConfig({ file })).to.throw(
      /myid exists but cannot be read .* it is a broken symbolic link/,
    );
  });

  it("encode their version in the file name suffix", () => {
    expect(parseFileVersion("/etc/zoo.cfg.dynamic.10000000a")).to.equal(0x10000000an);
    expect(parseFileVersion("zoo.cfg.dynamic")).to.equal(null);
  });
});
