import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect } from "chai";
import { planStart } from "../../src/cli/container/startPlan.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { skipUnless } from "../harness/platform.ts";
import {
  expectRecovered,
  forgetMarkerFiles,
  getStartError,
  moveFiles,
  readAdvice,
  write,
  type Dirs,
} from "./helpers.ts";

type Env = Readonly<Record<string, string>>;

describe("advice from the container's entry point", function () {
  this.timeout(60_000);
  const paths = ["/a", "/b"];
  const confluent = { ZOOKEEPER_CLIENT_PORT: "2181" };
  let root = "";
  let mountPoints: string[] = [];
  let official: Dirs;
  let confluentDirs: Dirs;

  function mount(...dirs: string[]): void {
    for (const dir of dirs) mkdirSync(dir, { recursive: true });
    mountPoints.push(...dirs);
  }

  function unmount(dir: string): void {
    renameSync(dir, join(mkdtempSync(join(root, "volume-")), "_data"));
    mountPoints = mountPoints.filter((path) => path !== dir);
  }

  /** Runs the entry point. Returns its warnings, and the directories that the server would use. */
  function enter(env: Env): Dirs & { readonly warnings: string } {
    const anonymousVolumes = Object.values(official).filter((dir) => !mountPoints.includes(dir));
    const plan = planStart(env, { root, mountPoints, anonymousVolumes });
    for (const { path, contents } of plan.files) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, contents);
    }
    const { disk } = loadConfig({
      file: join(root, "conf/zoo.cfg"),
      env: { ...env, ...plan.exports },
    }).config;
    return { dataDir: disk.dataDir, dataLogDir: disk.dataLogDir, warnings: plan.warnings.join("\n") };
  }

  const getError = (env: Env): Promise<string> => Promise.resolve(env).then(enter).then(String, String);

  async function expectServed(env: Env, expectedPaths = paths): Promise<void> {
    const { dataDir, dataLogDir } = enter(env);
    await expectRecovered({ dataDir, dataLogDir }, expectedPaths);
    for (let restart = 0; restart < 2; restart++) expect(enter(env)).to.include({ dataDir, dataLogDir });
  }

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "zabra-advice-"));
    mountPoints = [];
    official = { dataDir: join(root, "data"), dataLogDir: join(root, "datalog") };
    const baseDir = join(root, "var/lib/zookeeper");
    confluentDirs = { dataDir: join(baseDir, "data"), dataLogDir: join(baseDir, "log") };
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  for (const choice of ["renamed", "unmounted"])
    it(`serves the chosen data after the other data is ${choice}`, async () => {
      mount(...Object.values(official), ...Object.values(confluentDirs));
      await write(confluentDirs, paths);
      await write(official, ["/other"]);
      expect(await getError(confluent)).to.match(
        /rename the version-2 directories .*, or remove its volumes/,
      );
      for (const dir of Object.values(official))
        if (choice === "unmounted") unmount(dir);
        else renameSync(join(dir, "version-2"), join(dir, "unused"));
      await expectServed(confluent);
    });

  for (const choice of ["renamed", "unmounted"])
    it(`serves the latest logs after the logs of the other image are ${choice}`, async () => {
      mount(...Object.values(official), confluentDirs.dataLogDir);
      symlinkSync(official.dataDir, confluentDirs.dataDir);
      mountPoints.push(confluentDirs.dataDir);
      await write(official, ["/other"]);
      forgetMarkerFiles(official);
      mkdirSync(join(confluentDirs.dataLogDir, "version-2"));
      await write(confluentDirs, paths);
      forgetMarkerFiles(confluentDirs);
      expect(await getError(confluent)).to.include(
        "rename version-2 in the log directory of the image that did not run last",
      );
      if (choice === "renamed")
        renameSync(join(official.dataLogDir, "version-2"), join(official.dataLogDir, "unused"));
      else {
        // The volume stays mounted at Confluent's path.
        rmSync(confluentDirs.dataDir);
        moveFiles(official.dataDir, confluentDirs.dataDir);
        for (const dir of Object.values(official)) unmount(dir);
      }
      await expectServed(confluent);
    });

  for (const choice of ["file", "volume"])
    it(`serves the chosen data after the conflicting ${choice} is unmounted`, async () => {
      const file = join(root, "conf/zoo.cfg");
      mount(...Object.values(confluentDirs), ...(choice === "volume" ? Object.values(official) : []));
      await write(confluentDirs, choice === "file" ? paths : ["/other"]);
      if (choice === "volume") await write(official, paths);
      mkdirSync(dirname(file));
      writeFileSync(
        file,
        `dataDir=${official.dataDir}\ndataLogDir=${official.dataLogDir}\nclientPort=2181\n`,
      );
      expect(await getError(confluent)).to.include("remove the mount of that file");
      if (choice === "file") rmSync(file);
      else
        for (const _ of Object.values(confluentDirs))
          unmount(readAdvice(await getError(confluent), /remove the volume that contains (\S+)/)[0]);
      await expectServed(confluent);
    });

  for (const hasRun of [false, true])
    it(`serves all writes after Confluent's log volume is mounted ${hasRun ? "again" : "in a swap"}`, async () => {
      mount(...Object.values(confluentDirs));
      await write(hasRun ? enter(confluent) : confluentDirs, paths);
      moveFiles(confluentDirs.dataLogDir, join(root, "dangling"));
      if (hasRun) expect(await getStartError(enter(confluent))).to.include("mount the log volume");
      else expect(await getError(confluent)).to.include("docker volume ls --filter dangling=true");
      rmSync(join(confluentDirs.dataLogDir, "version-2"), { recursive: true, force: true });
      moveFiles(join(root, "dangling"), confluentDirs.dataLogDir);
      await expectServed(confluent);
    });

  it("serves the last snapshot after one start that accepts the missing logs", async () => {
    mount(confluentDirs.dataDir);
    await write(confluentDirs, paths);
    await write(confluentDirs, [], { snapCount: 2 });
    await write(confluentDirs, ["/lost"]);
    rmSync(confluentDirs.dataLogDir, { recursive: true });
    const [name, value] = readAdvice(await getError(confluent), /without those writes, set (\w+)=(\w+)/);
    enter({ ...confluent, [name]: value });
    await expectServed(confluent);
  });

  it("keeps all writes if a new container that mounts only /data crashes and is re-created", async () => {
    mount(official.dataDir);
    await write(enter({}), []);
    for (const path of paths) {
      rmSync(join(root, "conf"), { recursive: true });
      rmSync(official.dataLogDir, { recursive: true, force: true });
      const dirs = enter({});
      await write(dirs, [path]);
    }
    await expectServed({});
  });

  it("serves a backup that is copied into the only volume", async () => {
    mount(official.dataDir);
    await write({ ...official, dataLogDir: official.dataDir }, paths);
    await expectServed({});
  });

  it("keeps the logs in the only volume after a backup without logs is copied there", async () => {
    await write(confluentDirs, paths);
    await write(confluentDirs, [], { snapCount: 2 });
    const backupDir = join(confluentDirs.dataDir, "version-2");
    const name = readdirSync(backupDir).findLast((file) => /^snapshot\.[1-9a-f]$/.test(file)) ?? "";
    mount(official.dataDir);
    moveFiles(backupDir, join(official.dataDir, "version-2"), name);
    rmSync(join(root, "var"), { recursive: true });
    await write(enter({}), ["/c"]);
    rmSync(join(root, "conf"), { recursive: true });
    rmSync(official.dataLogDir, { recursive: true, force: true });
    await expectServed({}, [...paths, "/c"]);
  });

  it("keeps the layout of an existing container that mounts only /data, and accepts lost logs on request", async () => {
    mount(official.dataDir);
    await write(official, paths);
    await write(official, [], { snapCount: 2 });
    await write(official, ["/lost"]);
    // The data can come from a former member.
    for (const name of ["acceptedEpoch", "currentEpoch"])
      writeFileSync(join(official.dataDir, "version-2", name), "0");
    rmSync(official.dataLogDir, { recursive: true });
    const { dataDir, dataLogDir } = enter({});
    expect({ dataDir, dataLogDir }).to.deep.equal(official);
    expect(await getStartError(official)).to.include("mount the log volume");
    enter({ ZABRA_ACCEPT_MISSING_LOGS: "true" });
    await expectServed({});
  });

  // Only the nightly run has the rest.
  if (process.env["WHOLE"] !== "1") return;

  /** Does what `--renew-anon-volumes` does to the volumes that the image declares. */
  function renewAnonymousVolumes(): void {
    for (const dir of Object.values(official))
      if (!mountPoints.includes(dir)) rmSync(dir, { recursive: true, force: true });
  }

  it("serves the data on named volumes after the anonymous volumes are renewed", async () => {
    mount(...Object.values(confluentDirs));
    await write(confluentDirs, paths);
    await write(official, ["/other"]);
    expect(await getError(confluent)).to.match(/are not on anonymous volumes, .* --renew-anon-volumes/);
    renewAnonymousVolumes();
    await expectServed(confluent);
  });

  it("serves all writes after Confluent's volumes are reattached and the anonymous ones renewed", async () => {
    mount(confluentDirs.dataDir);
    await write(confluentDirs, paths);
    moveFiles(confluentDirs.dataLogDir, join(root, "dangling"));
    expect(await getError(confluent)).to.match(/mount them at .* --renew-anon-volumes/);
    // An earlier attempt with the default image has left data in that image's anonymous volumes.
    await write(official, ["/other"]);
    mount(confluentDirs.dataLogDir);
    moveFiles(join(root, "dangling"), confluentDirs.dataLogDir);
    renewAnonymousVolumes();
    await expectServed(confluent);
  });

  for (const hasLogDir of [false, true])
    it(`serves Bitnami's data after it is moved to Confluent's volumes, ${hasLogDir ? "with" : "without"} a log volume`, async () => {
      const tlsOnly = { ZOOKEEPER_SECURE_CLIENT_PORT: "2281" };
      const dataDir = join(root, "bitnami/zookeeper/data");
      const dataLogDir = hasLogDir ? official.dataLogDir : dataDir;
      mount(...new Set([dataDir, dataLogDir]));
      await write({ dataDir, dataLogDir }, paths);
      const { warnings } = planStart(tlsOnly, { root, mountPoints, anonymousVolumes: [] });
      const steps = warnings.join().matchAll(/move the \w+ in (\S+) to a volume at ([\w/]+)/g);
      for (const [, from, to] of steps) {
        mount(join(root, to));
        moveFiles(from, join(root, to));
      }
      expect(warnings.join()).to.include("unmount the old directory");
      unmount(dataDir);
      expect(planStart(tlsOnly, { root, mountPoints, anonymousVolumes: [] }).warnings.join()).not.to.include(
        "plaintext",
      );
      // The variables of a server with a key store would select the same directories.
      await expectServed(confluent);
    });
});
