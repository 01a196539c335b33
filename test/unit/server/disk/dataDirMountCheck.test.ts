import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import type { ServerConfig } from "../../../../src/server/config/serverConfig.ts";
import { checkDataDirPersistence, watchMounts } from "../../../../src/server/disk/dataDirMountCheck.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { join } from "../../../harness/portablePaths.ts";

const overlayDir = "/var/lib/docker/overlay2";
/** Sample contents of /proc/self/mountinfo and /etc/fstab. See proc(5) and fstab(5) for the formats. */
const mountInfo = [
  "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw",
  "23 22 0:21 / /dev/shm rw - tmpfs tmpfs rw",
  "24 22 8:1 /tmp/systemd-private-a1-zookeeper.service-b2/tmp /tmp rw - ext4 /dev/sda1 rw",
  "25 22 8:1 /volumes/kubernetes.io~empty-dir/data /pod rw - ext4 /dev/sda1 rw",
  `26 22 8:1 /docker/volumes/${"a1".repeat(32)}/_data /unnamed rw - ext4 /dev/sda1 rw`,
  "27 22 8:1 /docker/volumes/zookeeper/_data /named rw - ext4 /dev/sda1 rw",
  `28 22 0:30 / /layer rw - overlay overlay rw,lowerdir=${overlayDir}/l/A,upperdir=${overlayDir}/b/diff,workdir=/w`,
  "29 22 0:31 / /router rw - overlay overlay rw,lowerdir=/rom,upperdir=/overlay/upper",
  "30 22 8:17 / /my\\040disk rw - ext4 /dev/sdb1 rw",
].join("\n");
const fstab =
  "# disks\nUUID=1 / ext4 defaults 0 1\n/dev/sdc1\t/srv/data/ ext4 nofail 0 2\n/dev/sdb1 /my\\040disk ext4";

describe("data directories configured in zoo.cfg", () => {
  function getNotices(
    dataDir: string,
    file: string | null = "/etc/zookeeper/zoo.cfg",
    origin = file,
  ): string[] {
    const config = {
      disk: { dataDir, dataLogDir: dataDir, memoryOnly: false },
      source: { file, effective: new Map([["dataDir", { value: dataDir, origin: `${origin} line 3` }]]) },
    };
    const notices = checkDataDirPersistence(config as unknown as ServerConfig, {
      mountinfo: mountInfo,
      fstab,
    });
    return notices.map(({ level, text }) => `${level}: ${text}`);
  }

  it("cause a warning if they are on non-persistent storage", function () {
    skipUnless(this, "posix");
    for (const [dataDir, expected] of [
      ["/tmp/zookeeper", /deleted when the service stops.*backup before you stop/],
      ["/var/tmp/zookeeper", /is under \/var\/tmp, which the system may clear/],
      ["/dev/shm/zookeeper", /is in memory .*backup before you stop/],
      ["/pod", /is an emptyDir/],
      ["/layer/data", /will be deleted with this container/],
    ] as const) {
      const [warning, ...otherNotices] = getNotices(dataDir);
      expect(warning)
        .to.match(expected)
        .and.include(`warn: /etc/zookeeper/zoo.cfg line 3: dataDir=${dataDir} `);
      expect(otherNotices).to.deep.equal([`info: no data in ${dataDir}: starting with an empty tree`]);
    }
  });

  it("cause no warning if they are persistent or intentionally temporary", function () {
    skipUnless(this, "posix");
    for (const dataDir of ["/var/lib/nowhere", "/named", "/router/data", "/my disk/data"])
      expect(getNotices(dataDir).join()).to.match(/^info: no data in [^,]*$/);
    expect(getNotices("/tmp/zookeeper", "/tmp/zookeeper/zoo.cfg").join()).to.match(
      /^info: no data in [^,]*$/,
    );
    expect(getNotices("/tmp/test/data", "/tmp/test/conf/zoo.cfg").join()).to.match(
      /^info: no data in [^,]*$/,
    );
    expect(getNotices("/tmp/zookeeper", "/etc/zoo.cfg", "--data").join()).to.match(
      /^info: no data in [^,]*$/,
    );
    expect(getNotices("/tmp/zookeeper", null)).to.deep.equal([]);
  });

  it("prevent starting with an empty database under the mount point of an unmounted disk", function () {
    skipUnless(this, "posix");
    expect(() => getNotices("/srv/data/zookeeper"))
      .to.throw(
        /dataDir=\/srv\/data\/zookeeper is under \/srv\/data, which .* not mounted, and the directory has no data: mount the disk/,
      )
      .with.property("exitCode", 3);
  });

  it("cause a warning if a relative path has data only when resolved against zoo.cfg", () => {
    const dir = mkdtempSync(join(tmpdir(), "zabra-relative-"));
    try {
      mkdirSync(join(dir, "conf"));
      mkdirSync(join(dir, "own-data", "version-2"), { recursive: true });
      const file = join(dir, "conf", "zoo.cfg");
      expect(getNotices("./own-data", file).at(-1)).to.match(/^info: no data in/);
      writeFileSync(join(dir, "own-data", "version-2", "snapshot.0"), "");
      expect(getNotices("./own-data", file).at(-1))
        .to.match(/^warn: no data in .* but .* contains data/)
        .and.include(`set dataDir=${join(dir, "own-data")}`);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});

describe("watchMounts", () => {
  it("finds a volume that was unmounted, until any volume is mounted there again", function () {
    skipUnless(this, "posix");
    const root = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n";
    let mountinfo = `${root}2 1 8:1 /volume /no-such-dir/logs rw - ext4 /dev/sda1 rw\n`;
    const dirs = ["/no-such-dir/data/version-2", "/no-such-dir/logs/version-2"];
    const findUnmountedVolume = watchMounts(dirs, () => ({ mountinfo, fstab: "" }));
    expect(findUnmountedVolume()).to.equal(undefined);
    mountinfo = root;
    expect(findUnmountedVolume()).to.equal("/no-such-dir/logs");
    mountinfo = `${root}3 1 8:2 / /no-such-dir/logs rw - xfs /dev/sdb1 rw\n`;
    expect(findUnmountedVolume()).to.equal(undefined);
  });
});
