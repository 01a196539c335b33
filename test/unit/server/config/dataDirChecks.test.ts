import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync, type statSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { expect } from "chai";
import { checkDataDirAccess, checkWriteAccess } from "../../../../src/server/config/dataDirChecks.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../../../src/server/config/serverConfig.ts";
import { ConfigNotices, Settings } from "../../../../src/server/config/settingsStore.ts";
import { ExitCode } from "../../../../src/util/exitCodes.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { join } from "../../../harness/portablePaths.ts";

describe("data directory validation", () => {
  let dir: string;
  beforeEach(() => (dir = mkdtempSync(join(tmpdir(), "zabra-rights-"))));
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  const load = (text: string): ServerConfig => {
    writeFileSync(join(dir, "zoo.cfg"), text.replaceAll("F/", `${dir}/`));
    return loadConfig({ file: join(dir, "zoo.cfg") }).config;
  };
  const denyAccessTo = (deniedPath: string) => (path: unknown) => {
    if (path === resolve(dir, deniedPath)) throw Object.assign(new Error("denied"), { code: "EACCES" });
  };

  it("reports an inaccessible dataDir with the zoo.cfg line number and the cause", () => {
    const settings = new Settings(new Map(), new ConfigNotices());
    settings.byName.set("dataDir", { value: "/closed/data", origin: "zoo.cfg line 2" });
    const throwAccessDenied = (): never => {
      throw Object.assign(new Error("denied"), { code: "EACCES" });
    };
    expect(() =>
      checkDataDirAccess(settings, "/closed/data", throwAccessDenied as unknown as typeof statSync),
    )
      .to.throw(
        /^zoo\.cfg line 2: dataDir=\/closed\/data is not accessible \(EACCES\): permission denied for the current user/,
      )
      .with.property("exitCode", ExitCode.UNABLE_TO_ACCESS_DATADIR);
  });

  it("reports which of dataDir and dataLogDir is not writable", () => {
    mkdirSync(join(dir, "data/version-2"), { recursive: true });
    const config = load("dataDir=F/data\ndataLogDir=F/logs/x\nclientPort=1");
    const filesBefore = readdirSync(dir, { recursive: true });
    expect(() => checkWriteAccess(config, denyAccessTo("data/version-2"))).to.throw(
      /line 1: dataDir=.*version-2 is not writable \(EACCES\)/,
    );
    expect(() => checkWriteAccess(config, denyAccessTo("."))).to.throw(
      /line 2: dataLogDir=.* is not writable, so .*[\\/]logs[\\/]x[\\/]version-2 cannot be created \(EACCES\)/,
    );
    checkWriteAccess(config);
    expect(readdirSync(dir, { recursive: true })).to.deep.equal(filesBefore);
  });

  it("rejects a directory whose parent is a file", function () {
    skipUnless(this, "posix");
    expect(() => load("dataDir=F/zoo.cfg/x\nclientPort=1")).to.throw(/a path component is not a directory/);
  });
});
