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
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { backUpConfig, DynamicFiles, replaceFile } from "../../../../src/server/config/dynamicFiles.ts";
import { versionOfFile } from "../../../../src/server/config/dynamicFileNames.ts";
import type { WriteSome } from "../../../../src/node/writeWhole.ts";
import type { Log } from "../../../../src/server/log/log.ts";
import { createLog } from "../../../../src/server/log/log.ts";
import { diskError } from "../../../simulation/simulatedDisk.ts";
import { skipUnless } from "../../../support/platform.ts";
import { join } from "../../../support/portablePaths.ts";
import { escapedPath } from "../../../../src/server/config/correctedPath.ts";

const lines = [1, 2, 3].map((sid) => `server.${sid}=127.0.0.1:${2000 + sid}:${3000 + sid}:participant`);
const withClients = lines.map((line, i) => `${line};127.0.0.1:${4001 + i}`);

describe("dynamic configuration files", () => {
  let folder: string;
  let file: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-dynamic-"));
    file = join(folder, "zoo.cfg");
    writeFileSync(join(folder, "myid"), "2\n");
    const own = [
      "# ours",
      "tickTime=200",
      "clientPort=4002",
      "clientPortAddress=127.0.0.1",
      "peerType=participant",
    ];
    const limits = ["initLimit=5", "syncLimit=5", "reconfigEnabled=true", `dataDir=${folder}`];
    writeFileSync(file, [...own, ...limits, ...lines].join("\n"));
  });

  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  function files(): DynamicFiles {
    return new DynamicFiles(file, 2n, createLog({ level: "silent", terminal: false }));
  }

  function content(name: string): string {
    return readFileSync(join(folder, name), "utf8");
  }

  it("replace the server lines in zoo.cfg once a configuration is committed", () => {
    const config = QuorumConfig.fromText(lines.join("\n")).withVersion(0x100000000n);
    files().saveProposed(config);
    expect(content("zoo.cfg.dynamic.next")).to.equal([...lines, "version=100000000"].join("\n"));
    files().saveCommitted(config, true);
    expect(content("zoo.cfg.dynamic.100000000")).to.equal(lines.join("\n"));
    // The order matches ZooKeeper's hash table.
    expect(content("zoo.cfg").split("\n")).to.deep.equal([
      `dataDir=${folder}`,
      "tickTime=200",
      "clientPort=4002",
      "initLimit=5",
      "syncLimit=5",
      "reconfigEnabled=true",
      "clientPortAddress=127.0.0.1",
      `dynamicConfigFile=${escapedPath(file)}.dynamic.100000000`,
      "",
    ]);
    expect(readdirSync(folder).sort()).to.deep.equal(["myid", "zoo.cfg", "zoo.cfg.dynamic.100000000"]);
  });

  it("are read on the next start, including the proposed configuration", () => {
    const committed = QuorumConfig.fromText(withClients.join("\n")).withVersion(0x100000005n);
    const proposed = QuorumConfig.fromText(withClients.slice(1).join("\n")).withVersion(0x100000009n);
    files().saveProposed(committed);
    files().saveProposed(proposed);
    files().saveCommitted(committed, false);
    expect(content("zoo.cfg")).not.to.contain("clientPort");
    const { ensemble, network } = loadConfig({ file }).config;
    expect(network.clientAddress).to.deep.equal({ host: "127.0.0.1", port: 4002 });
    expect(ensemble?.config.version).to.equal(0x100000005n);
    expect(ensemble?.lastSeenConfig?.text).to.equal(proposed.text);
    files().saveCommitted(proposed, true);
    expect(loadConfig({ file }).config.ensemble?.lastSeenConfig).to.equal(null);
  });

  it("do not stop a server whose configuration directory is not writable", () => {
    const nowhere = new DynamicFiles(
      join(folder, "missing", "zoo.cfg"),
      2n,
      createLog({ level: "silent", terminal: false }),
      undefined,
      folder,
    );
    nowhere.saveProposed(QuorumConfig.fromText(lines.join("\n")));
  });

  describe("when a copy is stored in dataDir", () => {
    const first = (): string => readFileSync(`${file}.first`, "utf8");
    const saved = QuorumConfig.fromText(withClients.slice(1).join("\n")).withVersion(0x100000005n);
    const sids = (): bigint[] => [...(loadConfig({ file }).config.ensemble?.config.servers.keys() ?? [])];

    /**
     * Moves zoo.cfg to its own directory, saves the original for the tests to restore, and has the server
     * commit its member list.
     */
    beforeEach(() => {
      mkdirSync(join(folder, "conf"));
      renameSync(file, join(folder, "conf", "zoo.cfg"));
      file = join(folder, "conf", "zoo.cfg");
      writeFileSync(`${file}.first`, readFileSync(file));
      const log = createLog({ level: "silent", terminal: false });
      const stored = new DynamicFiles(file, 2n, log, undefined, folder);
      stored.saveCommitted(QuorumConfig.fromText(lines.join("\n")).withVersion(0x100000000n), true);
      expect(content("conf/zoo.cfg")).to.match(/^dynamicConfigFile=.*100000000$/m);
      stored.saveCommitted(saved, true);
      expect(readdirSync(folder).sort()).to.deep.equal(["conf", "myid", "zoo.cfg.dynamic.100000005"]);
    });

    it("take precedence if a template restores the initial member list or an older generated one", () => {
      expect(loadConfig({ file }).warnings.join()).not.to.contain("older list");
      writeFileSync(file, first());
      expect(sids()).to.deep.equal([2n, 3n]);
      expect(loadConfig({ file }).warnings.join()).to.match(/counts instead of the older list/);
      const own = first().replaceAll(/^server.*$/gm, "");
      writeFileSync(file, `${own}\ndynamicConfigFile=${file}.dynamic.100000000`);
      expect(sids()).to.deep.equal([2n, 3n]);
    });

    it("take precedence without a warning if zoo.cfg lists the same members", () => {
      writeFileSync(file, `${first().replaceAll(/^server.*$/gm, "")}\n${withClients.slice(1).join("\n")}`);
      const { config, warnings } = loadConfig({ file });
      expect(config.ensemble?.config.version).to.equal(0x100000005n);
      expect(warnings.join()).not.to.match(/older list|other members/);
    });

    it("leave zoo.cfg unchanged if this server was removed, so that it keeps using its own line", () => {
      writeFileSync(file, first());
      const without = QuorumConfig.fromText(lines[0]).withVersion(0x100000009n);
      new DynamicFiles(
        file,
        2n,
        createLog({ level: "silent", terminal: false }),
        undefined,
        folder,
      ).saveCommitted(without, true);
      expect(readFileSync(file, "utf8")).to.equal(first());
      const { config, warnings } = loadConfig({ file });
      // The server is not standalone, even though there is only one voter.
      expect(config.ensemble?.config.text).to.equal(without.text);
      expect(config.ensemble?.addresses).to.deep.equal([
        { host: "127.0.0.1", quorumPort: 2002, electionPort: 3002 },
      ]);
      expect(config.network.clientAddress?.port).to.equal(4002);
      expect(warnings.join()).not.to.contain("older list");
    });

    it("are overridden if the initial member list is restored by hand without reconfigEnabled", () => {
      writeFileSync(file, first().replace("reconfigEnabled=true", "reconfigEnabled=false"));
      expect(sids()).to.deep.equal([1n, 2n, 3n]);
      rmSync(`${file}.dynamic.100000005`);
      expect(sids()).to.deep.equal([2n, 3n]);
    });
  });

  describe("in a data directory whose zoo.cfg refers to a dynamic file", () => {
    const moved = lines.map((line) => line.replace("127.0.0.1", "127.0.0.9"));
    const configure = (servers: string[], name: string): void => {
      writeFileSync(join(folder, "conf", name), servers.join("\n"));
      const settings = [
        `dataDir=${folder}`,
        "initLimit=5",
        "syncLimit=5",
        "reconfigEnabled=true",
        "clientPort=4002",
      ];
      writeFileSync(file, [...settings, `dynamicConfigFile=${join(folder, "conf", name)}`].join("\n"));
    };
    const commit = (servers: string[], version: bigint): void =>
      new DynamicFiles(
        file,
        2n,
        createLog({ level: "silent", terminal: false }),
        undefined,
        folder,
      ).saveCommitted(QuorumConfig.fromText(servers.join("\n")).withVersion(version), true);

    beforeEach(() => {
      mkdirSync(join(folder, "conf"));
      file = join(folder, "conf", "zoo.cfg");
    });

    for (const name of ["zoo.cfg.dynamic", "zoo.cfg.dynamic.100000000"]) {
      it(`are rejected if the data was copied from an ensemble with a different ${name}`, () => {
        configure(lines, name);
        commit(lines, 0x200000000n);
        configure(moved, name);
        expect(() => loadConfig({ file })).to.throw(
          /members of another ensemble.*delete .*zoo\.cfg\.dynamic\.\* on all/,
        );
        rmSync(join(folder, "zoo.cfg.dynamic.200000000"));
        expect(loadConfig({ file }).config.ensemble?.addresses[0].host).to.equal("127.0.0.9");
      });

      it(`take precedence over a restored ${name} after reconfigurations changed every address`, () => {
        configure(lines, name);
        commit(lines.slice(1), 0x200000000n);
        commit(moved, 0x200000001n);
        configure(lines, name);
        expect(loadConfig({ file }).config.ensemble?.addresses[0].host).to.equal("127.0.0.9");
      });
    }
  });

  describe("when the directory of zoo.cfg is not writable", () => {
    const committed = QuorumConfig.fromText(withClients.slice(1).join("\n")).withVersion(0x100000005n);
    let warnings: string[] = [];

    /** Creates a directory in place of each file to be written, which blocks writes even for root. */
    beforeEach(() => {
      const conf = join(folder, "conf");
      mkdirSync(conf);
      renameSync(file, join(conf, "zoo.cfg"));
      file = join(conf, "zoo.cfg");
      for (const name of ["bak", "dynamic.100000005", "dynamic.100000009", "dynamic.next"])
        mkdirSync(`${file}.${name}.tmp`);
      warnings = [];
    });

    function unwritable(): DynamicFiles {
      const log = {
        ...createLog({ level: "silent", terminal: false }),
        warn: (text: string) => warnings.push(text),
      };
      return new DynamicFiles(file, 2n, log as unknown as Log, undefined, folder);
    }

    it("are stored in dataDir and used on the next start, including their client port", () => {
      unwritable().saveCommitted(committed, true);
      expect(warnings.join()).to.match(/zoo\.cfg .*: it is in .*, where the next start finds it/);
      const other = readFileSync(file, "utf8").replace("clientPort=4002", "clientPort=4009");
      writeFileSync(file, other);
      const { config, warnings: told } = loadConfig({ file });
      expect(config.ensemble?.config.text).to.equal(committed.text);
      expect(config.network.clientAddress?.port).to.equal(4002);
      expect(told.join()).to.match(/counts instead of the older list/);
    });

    it("are stored in dataDir along with the proposed configuration", () => {
      const proposed = QuorumConfig.fromText(withClients.join("\n")).withVersion(0x100000009n);
      unwritable().saveProposed(proposed);
      unwritable().saveCommitted(committed, false);
      expect(loadConfig({ file }).config.ensemble?.lastSeenConfig?.text).to.equal(proposed.text);
      unwritable().saveCommitted(proposed, true);
      expect(loadConfig({ file }).config.ensemble?.lastSeenConfig).to.equal(null);
      expect(loadConfig({ file }).config.ensemble?.config.version).to.equal(0x100000009n);
    });

    it("throw on save if dataDir is not writable either", () => {
      const log = createLog({ level: "silent", terminal: false });
      const files = new DynamicFiles(file, 2n, log, undefined, join(folder, "missing"));
      expect(() => files.saveProposed(committed)).to.throw(/cannot be kept beside .*, nor in /);
      expect(() => files.saveCommitted(committed, true)).to.throw(/cannot be kept beside .*, nor in /);
    });

    it("are overridden once the members in zoo.cfg are edited", () => {
      unwritable().saveCommitted(committed, true);
      writeFileSync(file, `${readFileSync(file, "utf8")}\nserver.4=127.0.0.1:2004:3004:participant`);
      const { config, warnings: told } = loadConfig({ file });
      expect([...(config.ensemble?.config.servers.keys() ?? [])]).to.deep.equal([1n, 2n, 3n, 4n]);
      expect(told.join()).to.match(/has other members .*; remove .*zoo\.cfg\.dynamic\.100000005/);
    });

    it("only log a warning if zoo.cfg cannot be backed up", () => {
      const log = { warn: (text: string) => warnings.push(text) };
      backUpConfig(file, log as unknown as Log);
      expect(warnings.join()).to.match(/zoo\.cfg\.bak cannot be written/);
    });
  });

  it("are written atomically, so that a full disk leaves only the old file", () => {
    const before = content("zoo.cfg");
    let room = 100;
    const fillUp: WriteSome = (fd, bytes, offset, length, at) => {
      if (room === 0) throw diskError("ENOSPC", file);
      const taken = Math.min(room, length);
      room -= taken;
      return writeSync(fd, bytes, offset, taken, at);
    };
    const text = Buffer.from("x=1\n".repeat(50));
    expect(() => replaceFile(file, text, undefined, fillUp)).to.throw("ENOSPC");
    expect(content("zoo.cfg")).to.equal(before);
    expect(readdirSync(folder).sort()).to.deep.equal(["myid", "zoo.cfg"]);
    const slowly: WriteSome = (fd, bytes, offset, length, at) =>
      writeSync(fd, bytes, offset, Math.min(length, 7), at);
    replaceFile(file, text, undefined, slowly);
    expect(content("zoo.cfg")).to.equal(text.toString());
  });

  it("prevent startup if the proposed configuration or myid exists but cannot be read", function () {
    skipUnless(this, "symlinks");
    const config = QuorumConfig.fromText(withClients.join("\n")).withVersion(0x100000005n);
    files().saveCommitted(config, true);
    const next = join(folder, "zoo.cfg.dynamic.next");
    symlinkSync(next, next);
    expect(() => loadConfig({ file })).to.throw(/dynamic\.next is there and cannot be read \(ELOOP\)/);
    rmSync(next);
    loadConfig({ file });
    rmSync(join(folder, "myid"));
    symlinkSync(join(folder, "off/myid"), join(folder, "myid"));
    expect(() => loadConfig({ file })).to.throw(
      /myid is there and cannot be read .* it is a link to nothing/,
    );
  });

  it("carry their version, if any, in the file name", () => {
    expect(versionOfFile("/etc/zoo.cfg.dynamic.10000000a")).to.equal(0x10000000an);
    expect(versionOfFile("zoo.cfg.dynamic")).to.equal(null);
  });
});
