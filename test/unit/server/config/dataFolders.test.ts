import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync, type statSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { expect } from "chai";
import { ExitCode } from "../../../../src/node/exitCodes.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { checkReach, checkWriteAccess } from "../../../../src/server/config/dataFolders.ts";
import { ConfigNotices } from "../../../../src/server/config/configNotices.ts";
import type { ServerConfig } from "../../../../src/server/config/serverConfig.ts";
import { Settings } from "../../../../src/server/config/typedValues.ts";
import { join } from "../../../support/portablePaths.ts";
import { skipUnless } from "../../../support/platform.ts";

describe("inaccessible data directories", () => {
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "zabra-rights-"))));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const load = (text: string): ServerConfig => {
    writeFileSync(join(folder, "zoo.cfg"), text.replaceAll("F/", `${folder}/`));
    return loadConfig({ file: join(folder, "zoo.cfg") }).config;
  };
  const forbid = (forbidden: string) => (path: unknown) => {
    if (path === resolve(folder, forbidden)) throw Object.assign(new Error("denied"), { code: "EACCES" });
  };

  it("reports an unreadable dataDir with its line number and the reason", () => {
    const settings = new Settings(new Map(), new ConfigNotices());
    settings.byName.set("dataDir", { value: "/closed/data", origin: "zoo.cfg line 2" });
    const denied = (): never => {
      throw Object.assign(new Error("denied"), { code: "EACCES" });
    };
    expect(() => checkReach(settings, "/closed/data", denied as unknown as typeof statSync))
      .to.throw(
        /^zoo\.cfg line 2: dataDir=\/closed\/data cannot be used \(EACCES\): the user of this process/,
      )
      .with.property("exitCode", ExitCode.UNABLE_TO_ACCESS_DATADIR);
  });

  it("reports the setting for a directory that cannot be written or created, and writes nothing", () => {
    mkdirSync(join(folder, "data/version-2"), { recursive: true });
    const config = load("dataDir=F/data\ndataLogDir=F/logs/x\nclientPort=1");
    const before = readdirSync(folder, { recursive: true });
    expect(() => checkWriteAccess(config, forbid("data/version-2"))).to.throw(
      /line 1: dataDir=.*version-2 cannot be written to \(EACCES\)/,
    );
    expect(() => checkWriteAccess(config, forbid("."))).to.throw(
      /line 2: dataLogDir=.* cannot be written to, so that .*[\\/]logs[\\/]x[\\/]version-2 cannot be made \(EACCES\)/,
    );
    checkWriteAccess(config);
    expect(readdirSync(folder, { recursive: true })).to.deep.equal(before);
  });

  it("rejects a directory whose parent is a file", function () {
    skipUnless(this, "posix");
    expect(() => load("dataDir=F/zoo.cfg/x\nclientPort=1")).to.throw(/a part of its path is a file/);
  });
});
