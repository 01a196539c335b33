// Tests the Debian package under a real systemd, both on a clean Debian system and as a replacement for
// Debian's zookeeperd with existing data.
//
//   npx tsx compat/deployments/containers/debianPackage.ts [FILE.deb [EARLIER.deb]]
//
// Without FILE.deb, the package is built with `npm run release`. Without EARLIER.deb, the upgrade starts from
// FILE.deb with the maintainer scripts of the last release.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { cpSync, mkdtempSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { baseline } from "../../releases/baseline.ts";
import { eventually, getSkipReason, run, skipIfNeeded } from "./commands.ts";
import { buildSelectConfigCommand, removeWithRetryCommand, runAllTransitions } from "./debianTransitions.ts";
import { getSystemdRoot, getZookeeperdRoot, Machine } from "./machine.ts";

skipIfNeeded(
  getSkipReason("debootstrap", "systemd-nspawn", "lintian", "unshare", "nsenter", "setpriv", "pgrep"),
);

async function buildReleasePackage(): Promise<string> {
  const env = { DEBFULLNAME: "Test Build", DEBEMAIL: "test@zabra.test", ...process.env };
  await run(["npm", "run", "release", "--", "deb"], { cwd: repoRoot, env });
  const releaseDir = join(repoRoot, "dist", "release");
  return join(releaseDir, readdirSync(releaseDir).filter((name) => name.endsWith(".deb"))[0]);
}

const tempDir = mkdtempSync(join(tmpdir(), "zabra-debian-"));
let machine = await Machine.create(await getSystemdRoot(), join(tempDir, "clean"));
await machine.boot().catch(async (error: unknown) => {
  await machine.halt();
  await run(["rm", "-r", tempDir]);
  throw error;
});
const debFile = process.argv[2] ?? (await buildReleasePackage());

/**
 * Builds a variant of the package. `patchScript` is a shell script that runs in the unpacked package
 * directory.
 */
async function repack(name: string, patchScript: string): Promise<string> {
  const script = `dpkg-deb -R "$0" "$1"; (cd "$1"; ${patchScript}); dpkg-deb -Znone -b "$1"; rm -r "$1"`;
  await run(["sh", "-ec", script, debFile, join(tempDir, name)], { env: { ...process.env, ROOT: repoRoot } });
  return join(tempDir, `${name}.deb`);
}

const removeBinaryCommand = "rm usr/lib/zabra/zabra";
const packageVariants = {
  "zabra.deb": debFile,
  // This variant omits the server binary so that it installs quickly. It is used by checks that do not start
  // a server.
  "light.deb": await repack("light", removeBinaryCommand),
  // This variant fails to unpack because it contains a file that belongs to another package.
  "broken.deb": await repack("broken", `${removeBinaryCommand}; touch usr/bin/dpkg`),
  "earlier.deb":
    process.argv[3] ??
    (await repack(
      "earlier",
      `for name in preinst postinst prerm postrm; do
        git -C "$ROOT" show ${baseline.commit}:deploy/debian/$name >DEBIAN/$name
      done`,
    )),
};

function copyPackages(): void {
  for (const [name, file] of Object.entries(packageVariants)) cpSync(file, join(machine.root, "root", name));
}

/** Replaces the current test machine with a fresh one that runs Debian's zookeeperd. */
async function bootWithApache(name: string): Promise<void> {
  await machine.halt();
  machine = await Machine.create(await getZookeeperdRoot(), join(tempDir, name));
  copyPackages();
  await machine.boot();
}

/**
 * Lists every path with its owner, mode and link target, plus checksums of the configuration files and dpkg's
 * database.
 */
async function snapshotSystemState(): Promise<string[]> {
  const listing = await machine.exec(`find /etc /usr /var /opt /srv /home -xdev -printf '%p %M %u:%g %l\\n'
    find /etc /var/lib/dpkg /var/lib/systemd/deb-* -type f -exec md5sum {} +`);
  // Ignore logs, caches and backup files written by the system's own tools.
  const volatilePathPattern =
    /\/var\/(cache|tmp|lib\/apt|log\/(apt|journal|dpkg|alternatives|faillog|lastlog))|\/var\/lib\/dpkg\/(status|.*-old)|\/etc\/(passwd|group|g?shadow|sub[ug]id)-/;
  return listing.split("\n").filter((line) => !volatilePathPattern.test(line));
}

/** Runs commands and asserts that the system is unchanged afterward. */
async function expectSystemUnchanged(commands: string): Promise<void> {
  const stateBefore = new Set(await snapshotSystemState());
  await machine.exec(commands);
  const stateAfter = await snapshotSystemState();
  const addedLines = stateAfter.filter((line) => !stateBefore.delete(line));
  assert.deepEqual({ added: addedLines, removed: [...stateBefore] }, { added: [], removed: [] });
}

const blockStartsCommand =
  "printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d";
const allowStartsCommand = "rm /usr/sbin/policy-rc.d";
const abortInstallCommand = "if dpkg -i broken.deb; then exit 1; fi";
const installCommand = "apt-get install --yes ./zabra.deb";
const zkCli = "/usr/share/zookeeper/bin/zkCli.sh";

/** Runs commands and asserts that their output matches every pattern. */
async function expectOutput(commands: string, ...patterns: readonly RegExp[]): Promise<void> {
  const output = await machine.exec(commands);
  for (const pattern of patterns) assert.match(output, pattern);
}

/** Asserts that `command` fails with output that matches `errorPattern`. */
async function expectCommandFails(command: string, errorPattern: RegExp): Promise<void> {
  await expectOutput(`if ${command}; then exit 1; fi`, errorPattern);
}

async function reboot(): Promise<void> {
  await machine.halt();
  await machine.boot();
}

copyPackages();

await check("lintian reports no errors or warnings", async () => {
  await run(["lintian", "--fail-on", "error,warning", debFile]);
});

await check("an aborted installation leaves the system unchanged", () =>
  expectSystemUnchanged(abortInstallCommand),
);

await check("the installation does not start the service if policy-rc.d forbids it", () =>
  expectSystemUnchanged(`${blockStartsCommand}; ${installCommand}; test "$(systemctl is-active zookeeper)" = inactive
    apt-get purge --yes zabra; ${allowStartsCommand}`),
);

await check("installing and purging leaves an existing configuration directory unchanged", async () => {
  await machine.exec(`${blockStartsCommand}; mkdir -p /etc/zookeeper/conf; touch /etc/zookeeper/conf/zoo.cfg
    useradd --system zookeeper`);
  await expectSystemUnchanged("dpkg -i light.deb; dpkg -P zabra");
  await machine.exec(`${allowStartsCommand}; rm -r /etc/zookeeper; userdel zookeeper`);
});

await check("Zabra can be reinstalled after a purge that left a file in /etc/zookeeper/conf", async () => {
  await machine.exec(`${blockStartsCommand}; dpkg -i light.deb; touch /etc/zookeeper/conf/zoo.cfg.bak; dpkg -P zabra
    dpkg -i light.deb; test -s /etc/zookeeper/conf/zoo.cfg; dpkg -P zabra
    ${allowStartsCommand}; rm -r /etc/zookeeper`);
});

await check("a purge keeps the zookeeper user if /etc/default/zookeeper still exists", async () => {
  await machine.exec(`${blockStartsCommand}; userdel zookeeper; rm -rf /var/{lib,log}/zookeeper
    echo ZOOCFG=/srv/zoo.cfg >/etc/default/zookeeper; dpkg -i light.deb; dpkg -P zabra; id zookeeper
    ${allowStartsCommand}; rm /etc/default/zookeeper`);
});

await check(
  "a purge deletes the dpkg hook after an interrupted installation followed by a downgrade",
  async () => {
    await machine.exec(`${blockStartsCommand}; dpkg --unpack light.deb; dpkg --unpack earlier.deb; dpkg -P zabra
    ${allowStartsCommand}; test ! -e /etc/dpkg/dpkg.cfg.d/zabra; test ! -e /var/lib/zabra-package`);
  },
);

await check("a purge removes all package files after a downgrade and an upgrade", () =>
  expectSystemUnchanged(`${blockStartsCommand}; dpkg -i light.deb; dpkg -i earlier.deb; dpkg -i light.deb; dpkg -P zabra
    ${allowStartsCommand}`),
);

await check("a disabled service stays disabled after a removal and a reinstallation", async () => {
  await expectOutput(
    `${blockStartsCommand}; dpkg -i light.deb; systemctl disable zookeeper; dpkg -r zabra; dpkg -i light.deb
    systemctl is-enabled zookeeper || :; dpkg -P zabra; ${allowStartsCommand}`,
    /^disabled$/m,
  );
});

await check("a service with a custom unit file stays enabled after a reinstallation", () =>
  expectSystemUnchanged(`${blockStartsCommand}; dpkg -i light.deb; cp /lib/systemd/system/zookeeper.service /etc/systemd/system
    dpkg -r zabra; dpkg -i light.deb; systemctl is-enabled zookeeper
    rm /etc/systemd/system/zookeeper.service; dpkg -P zabra; ${allowStartsCommand}`),
);

await check("a masked service stays masked after an installation and a purge", () =>
  expectSystemUnchanged(`systemctl mask zookeeper; dpkg -i light.deb; dpkg -P zabra
    test -L /etc/systemd/system/zookeeper.service; systemctl unmask zookeeper`),
);

await check("the server starts at boot on a clean Debian system", async () => {
  await machine.exec(`${installCommand}; ${zkCli} create /clean kept`);
  await reboot();
  await expectOutput(
    `${zkCli} get /clean; /usr/share/zookeeper/bin/zkServer.sh status; ps -o user:20= -p $(pgrep -f 'QuorumPeer[M]ain')
    journalctl --sync; journalctl --unit zookeeper --no-pager`,
    /^kept$/m,
    /^Mode: standalone$/m,
    /^zookeeper$/m,
    / zookeeper\[\d+\]: .*ready: serving/,
  );
  assert.doesNotMatch(await machine.exec("journalctl --unit zookeeper"), /"level":"(warn|error|fatal)"/);
});

await check("an upgrade restarts a running service but does not start a disabled service", async () => {
  const mainPidCommand = "systemctl show --value --property MainPID zookeeper";
  const previousPid = await machine.exec(mainPidCommand);
  await expectOutput(`dpkg -i zabra.deb; ${zkCli} get /clean; test -z "$(dpkg --verify zabra)"`, /^kept$/m);
  assert.notEqual(await machine.exec(mainPidCommand), previousPid);
  await expectOutput(
    `systemctl disable --now zookeeper; dpkg -i zabra.deb; ${mainPidCommand}; systemctl enable --now zookeeper`,
    /^0$/m,
  );
});

await check("the service requires /var/log/zookeeper only if it is the dataLogDir", async () => {
  const configFile = "/etc/zookeeper/conf/zoo.cfg";
  await machine.exec(`rm -r /var/log/zookeeper; systemctl restart zookeeper; systemctl stop zookeeper
    rm -rf /var/log/zookeeper; cp ${configFile} /srv/saved.cfg; install -d -o zookeeper /srv/snapshots
    printf 'dataDir=/srv/snapshots\\ndataLogDir=/var/log/zookeeper\\n' >>${configFile}`);
  await expectCommandFails("systemctl start zookeeper", /zookeeper.service/);
  await machine.exec(`systemctl stop zookeeper; test ! -e /var/log/zookeeper; mv /srv/saved.cfg ${configFile}
    install -d -o zookeeper -g zookeeper /var/log/zookeeper; systemctl restart zookeeper`);
});

await check("an upgrade fails if zoo.cfg is missing, empty or a dangling symlink", async () => {
  const configFile = "/etc/zookeeper/conf/zoo.cfg";
  const errorPattern = /conf\/zoo.cfg is missing or empty/;
  await machine.exec(`mv ${configFile} /srv/saved.cfg`);
  await expectCommandFails("dpkg -i zabra.deb", errorPattern);
  for (const change of [
    // A zoo.cfg at another path must not satisfy the check, because the server was not using that file.
    "cp /srv/saved.cfg /etc/zookeeper/zoo.cfg",
    `rm /etc/zookeeper/zoo.cfg; test ! -e ${configFile}; touch ${configFile}`,
    `ln -sf /missing ${configFile}`,
  ]) {
    await machine.exec(change);
    await expectCommandFails("dpkg --configure zabra", errorPattern);
  }
  await expectOutput(
    `mv /srv/saved.cfg ${configFile}; dpkg --configure zabra; ${zkCli} get /clean`,
    /^kept$/m,
  );
});

await check("an upgrade fails if the data disk is not mounted", async () => {
  const mountUnitFile = "/run/systemd/system/srv-zk.mount";
  await machine.exec(`systemctl stop zookeeper; mv /var/lib/zookeeper /srv/disk; mkdir /srv/zk
    ln -s /srv/zk /var/lib/zookeeper`);
  await expectCommandFails("dpkg -i zabra.deb", /\/var\/lib\/zookeeper belongs to root/);
  // Once the zookeeper user owns the empty mount point, the server could start there without its data.
  await machine.exec(`systemctl stop zookeeper; test "$(stat -c %U /srv/zk)" = root; chown zookeeper /srv/zk
    printf '[Mount]\\nWhat=/srv/disk\\nWhere=/srv/zk\\nOptions=bind\\n' >${mountUnitFile}; systemctl daemon-reload`);
  await expectCommandFails("dpkg --configure zabra", /is on \/srv\/zk, which is not mounted/);
  await expectOutput(`systemctl start srv-zk.mount; dpkg --configure zabra; ${zkCli} get /clean`, /^kept$/m);
  // A single command would stop both units in parallel, while the server still has files open on the mount.
  await machine.exec(`systemctl stop zookeeper; systemctl stop srv-zk.mount
    rm ${mountUnitFile} /var/lib/zookeeper; rmdir /srv/zk
    mv /srv/disk /var/lib/zookeeper; systemctl daemon-reload; systemctl start zookeeper`);
});

await check("the service fails to start while another server holds the port", async () => {
  await machine.exec(`systemctl stop zookeeper; systemd-run --unit other zabra --port 2181 --memory`);
  await eventually(() => machine.exec("/usr/lib/zabra/service status"));
  await machine.exec(`for _ in {1..6}; do if systemctl restart zookeeper; then exit 1; fi; done
    systemctl stop other; systemctl restart zookeeper`);
});

await check("the service starts if a systemd drop-in grants extra capabilities", async () => {
  const dropInDir = "/etc/systemd/system/zookeeper.service.d";
  const buildRestartCommand = (setting: string): string =>
    `printf '[Service]\\nCapabilityBoundingSet=CAP_NET_BIND_SERVICE\\n${setting}\\n' >${dropInDir}/test.conf
    systemctl daemon-reload; timeout 60 systemctl restart zookeeper; /usr/lib/zabra/service status`;
  await machine.exec(
    `mkdir ${dropInDir}; ${buildRestartCommand("AmbientCapabilities=CAP_NET_BIND_SERVICE")}`,
  );
  // Simulate file capabilities by making the executable unreadable. In both cases, the kernel hides
  // /proc/PID/fd from the process's own user.
  await machine.exec(`chmod 711 /usr/lib/zabra/zabra; ${buildRestartCommand("")}
    chmod 755 /usr/lib/zabra/zabra; rm -r ${dropInDir}; systemctl daemon-reload`);
});

await check("the installation prints systemd's reason for a failed start", async () => {
  await machine.exec(`mkdir /run/systemd/system/zookeeper.service.d
    printf '[Service]\\nWorkingDirectory=/missing\\n' >/run/systemd/system/zookeeper.service.d/test.conf`);
  await expectCommandFails("dpkg -i zabra.deb", /200\/CHDIR/);
  await machine.exec("rm -r /run/systemd/system/zookeeper.service.d; dpkg --configure zabra");
});

await check("deploy/zookeeper.service persists data for any dataDir location", async () => {
  cpSync(
    join(repoRoot, "deploy", "zookeeper.service"),
    join(machine.root, "etc/systemd/system/zookeeper.service"),
  );
  await machine.exec("systemctl daemon-reload");
  for (const tempDir of ["tmp", "var/tmp", "home", "srv", "opt", "etc", "usr/share", "run", "dev/shm"])
    await expectOutput(
      `install -d -o zookeeper /${tempDir}/zk
      printf 'dataDir=/${tempDir}/zk\\nclientPort=2181\\n' >/etc/zookeeper/zoo.cfg
      systemctl restart zookeeper; ${zkCli} create /place ${tempDir}
      systemctl restart zookeeper; ${zkCli} get /place; ls /${tempDir}/zk/version-2`,
      new RegExp(`^${tempDir}$`, "m"),
      /^log\.1$/m,
    );
  await expectOutput("journalctl --sync; journalctl --identifier zookeeper", /\/dev\/shm\/zk/);
  await machine.exec(
    "rm /etc/zookeeper/zoo.cfg /etc/systemd/system/zookeeper.service; systemctl daemon-reload",
  );
});

await check("a purge stops the server and keeps the data", async () => {
  await machine.exec(`apt-get purge --yes zabra
    test -z "$(pgrep -f 'QuorumPeer[M]ain')$(dpkg-divert --list zabra)"; test ! -e /usr/lib/zabra`);
  await expectOutput(`${installCommand}; ${zkCli} get /clean`, /^kept$/m);
});

await check("the single executable loads its Kerberos bindings", async () => {
  await expectOutput(
    `cd /tmp; echo 'Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true
      keyTab="/tmp/keys" principal="zookeeper/machine@EXAMPLE.COM" storeKey=true; };' >jaas.conf; touch keys
    timeout 60 zabra --port 0 --memory -Djava.security.auth.login.config=jaas.conf \\
      -Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider || true`,
    // A clean Debian system lacks libgssapi. The error comes from koffi, which proves that koffi was loaded.
    /libgssapi/,
  );
});

await bootWithApache("apache");

/** Reads /old, which is accessible only to the superuser configured in JAVA_OPTS. */
const readOldZnodeCommand = `printf 'addauth digest super:secret\\nget /old\\n' | ${zkCli} | grep -o 'of-.*'`;
const serverProcessCommand = "ps -o user:20=,args= -p $(pgrep -f 'QuorumPeer[M]ain')";

async function expectZabraServing(): Promise<void> {
  await expectOutput(
    `${readOldZnodeCommand}; ${serverProcessCommand}; cat /var/lib/zookeeper/myid`,
    /^of-Apache$/m,
    /^zookeeper +zabra /m,
    /^7$/m,
  );
}

await check("Debian's zookeeperd runs with a custom configuration and data", async () => {
  const digest = createHash("sha1").update("super:secret").digest("base64");
  await machine.exec(`systemctl stop zookeeper; cd /etc/zookeeper
    cp -r conf_example conf_own
    update-alternatives --install /etc/zookeeper/conf zookeeper-conf /etc/zookeeper/conf_own 50
    sed -i 's|^dataDir=.*|dataDir=/var/lib/zookeeper|' conf/zoo.cfg
    rm /var/lib/zookeeper/myid; echo 7 >/var/lib/zookeeper/myid
    echo 'JAVA_OPTS="$JAVA_OPTS -Dzookeeper.DigestAuthenticationProvider.superDigest=super:${digest}"' >>/etc/default/zookeeper
    systemctl start zookeeper`);
  await eventually(() => machine.exec(`${zkCli} create /old of-Apache digest:nobody:x:cdrwa`));
  await expectOutput(
    `${readOldZnodeCommand}; ${serverProcessCommand}`,
    /^of-Apache$/m,
    /^zookeeper +\S*java /m,
  );
});

await check("the installation fails and prints the rollback command if the server cannot start", async () => {
  await expectOutput(
    `chmod 600 /etc/default/zookeeper
    ${installCommand} || echo refused; chmod 644 /etc/default/zookeeper`,
    /the user zookeeper cannot read it/,
    /apt install zookeeperd/,
    /^refused$/m,
  );
  await machine.exec("apt-get install --yes zookeeperd");
  await eventually(() =>
    expectOutput(`${readOldZnodeCommand}; ${serverProcessCommand}`, /^of-Apache$/m, /^zookeeper +\S*java /m),
  );
});

await check("Zabra takes over the configuration, data and service of zookeeperd", async () => {
  await machine.exec(installCommand);
  await expectZabraServing();
  await expectOutput(
    `${zkCli} create /new of-Zabra; cat /var/log/zookeeper/zookeeper.log`,
    /INFO .* ready: serving/,
  );
  await machine.exec("service zookeeper restart");
  await expectZabraServing();
});

await check("data written by Zabra survives a rollback to ZooKeeper and a reinstallation", async () => {
  await machine.exec("apt-get install --yes zookeeperd");
  await reboot();
  await eventually(() =>
    expectOutput(`${zkCli} get /new; ${serverProcessCommand}`, /^of-Zabra$/m, /^zookeeper +\S*java /m),
  );
  await machine.exec("dpkg -i zabra.deb");
  await expectZabraServing();
});

await check("a rollback with a custom unit file prints the command that starts ZooKeeper", async () => {
  await machine.exec(`cp /lib/systemd/system/zookeeper.service /etc/systemd/system; systemctl daemon-reload
    apt-get install --yes zookeeperd 2>&1 | tr -d '\\r' | sed -n 's/^zabra: to finish a rollback, run: //p' | sh -e
    test ! -e /etc/systemd/system/zookeeper.service; systemctl is-enabled zookeeper || test -L /etc/rc2.d/S??zookeeper`);
  await eventually(() =>
    expectOutput(`${readOldZnodeCommand}; ${serverProcessCommand}`, /^of-Apache$/m, /^zookeeper +\S*java /m),
  );
  await machine.exec("dpkg -i zabra.deb");
});

await check("removing the zookeeper package keeps the active configuration for a rollback", async () => {
  await expectCommandFails("apt-get remove --yes zookeeper", /would delete the link \/etc\/zookeeper\/conf/);
  await machine.exec(`${removeWithRetryCommand}; systemctl restart zookeeper`);
  await expectZabraServing();
  await machine.exec("apt-get install --yes zookeeperd");
  await eventually(() =>
    expectOutput(`${readOldZnodeCommand}; ${serverProcessCommand}`, /^of-Apache$/m, /^zookeeper +\S*java /m),
  );
  await machine.exec(installCommand);
});

await check(
  "the command suggested by the dpkg hook preserves settings when Debian's packages are removed",
  async () => {
    await machine.exec("apt-get install --yes --reinstall zookeeper");
    await expectCommandFails("apt-get purge --yes zookeeperd", /settings in \/etc\/default\/zookeeper/);
    await machine.exec(`chown root:zookeeper /etc/default/zookeeper; chmod 640 /etc/default/zookeeper
    dpkg -P zookeeperd 2>&1 | sed -n 's/^zabra: first[^:]*: //p' | sh
    test -z "$(find /etc/default /etc/zookeeper -type f -perm -o=r -exec grep -l superDigest {} +)"
    apt-get purge --yes zookeeperd; apt-get remove --yes zookeeper; test -s /var/log/zookeeper/zookeeper.log`);
    await reboot();
    await expectZabraServing();
  },
);

await bootWithApache("untouched");

await check("installing Zabra while purging zookeeper and zookeeperd keeps the data", async () => {
  await eventually(() => machine.exec(`${zkCli} create /old of-Apache`));
  await machine.exec("touch /var/lib/zookeeper/mark");
  await expectCommandFails(
    `${installCommand} --purge zookeeperd- zookeeper-`,
    /there is no \/etc\/zookeeper\/conf/,
  );
  await expectCommandFails("dpkg -P zookeeper", /purging zookeeper would delete/);
  await machine.exec(`${buildSelectConfigCommand()}; dpkg --configure -a`);
  await expectOutput(
    `${zkCli} get /old; ${serverProcessCommand}; ls /var/lib/zookeeper/mark`,
    /^of-Apache$/m,
    /^zookeeper +zabra /m,
  );
});

await bootWithApache("links");

await check(
  "the installation fails if removing the zookeeper package deleted the configuration symlink",
  async () => {
    // The first dataDir entry names a missing directory, but the second entry overrides it.
    await machine.exec(`systemctl stop zookeeper; cp -aH /etc/zookeeper/conf /srv/conf; echo 1 >/srv/conf/myid
    printf 'dataDir=/missing\\ndataDir=/var/lib/zookeeper\\n' >>/srv/conf/zoo.cfg
    ${buildSelectConfigCommand("/srv/conf")}; install -d -o zookeeper /tmp/zookeeper
    for name in lib log; do mv /var/$name/zookeeper /srv/$name; ln -s /srv/$name /var/$name/zookeeper; done
    systemctl start zookeeper`);
    await eventually(() => machine.exec(`${zkCli} create /old of-Apache`));
    await expectCommandFails(`${installCommand} zookeeper-`, /there is no \/etc\/zookeeper\/conf/);
    await machine.exec(`test ! -e /etc/zookeeper/conf; ${buildSelectConfigCommand("/srv/conf")}`);
  },
);

const missingDataPattern = /data directory \/var\/lib\/zookeeper does not exist/;

await check(
  "the installation fails if removing the zookeeper package deleted the data directory symlink",
  async () => {
    await expectCommandFails("dpkg --configure zabra", missingDataPattern);
    await expectCommandFails("dpkg --configure zabra", /dataDir of \/srv\/conf\/zoo.cfg[^]*restore the link/);
    await machine.exec(`test ! -e /var/lib/zookeeper; test -z "$(pgrep -f 'QuorumPeer[M]ain')"`);
  },
);

await check("the server starts if the data and log directories are symlinks", async () => {
  await expectOutput(
    `for name in lib log; do ln -sT /srv/$name /var/$name/zookeeper; done
    dpkg --configure zabra; ${zkCli} get /old; ${serverProcessCommand}`,
    /^of-Apache$/m,
    /^zookeeper +zabra /m,
  );
});

await check("an upgrade from the last release fails if the data directory symlink is missing", async () => {
  await machine.exec(`systemctl stop zookeeper; systemctl disable zookeeper; dpkg -i earlier.deb
    rm /var/lib/zookeeper`);
  await expectCommandFails("dpkg -i light.deb", missingDataPattern);
  await machine.exec("test ! -e /var/lib/zookeeper");
});

await bootWithApache("upgrade");

const scriptChecksumsCommand = "md5sum /var/lib/dpkg/info/zookeeper.p*";
const originalScriptChecksums = await machine.exec(scriptChecksumsCommand);
/** Prints the state that must survive any removal of Debian's packages. */
const protectedStateCommand = `id zookeeper; cd /etc/zookeeper/conf; cat zoo.cfg environment /etc/default/zookeeper
  cat /var/lib/zookeeper/myid; ls /var/lib/zookeeper/mark /var/log/zookeeper/mark`;

async function expectStatePreserved(commands: string): Promise<void> {
  const protectedState = await machine.exec(protectedStateCommand);
  await machine.exec(commands);
  assert.equal(await machine.exec(protectedStateCommand), protectedState);
}

await check("replacing zookeeperd with Zabra and rolling back leaves the system unchanged", async () => {
  await machine.exec(`systemctl stop zookeeper; ${blockStartsCommand}; touch /var/{lib,log}/zookeeper/mark
    install -d -o zookeeper /tmp/zookeeper`);
  await expectSystemUnchanged(
    `${installCommand}; apt-get purge --yes zabra; apt-get install --yes zookeeperd`,
  );
});

await check("an aborted installation over zookeeperd leaves the system unchanged", () =>
  expectSystemUnchanged(abortInstallCommand),
);

await check("a purge after an interrupted upgrade removes all diversions", async () => {
  await machine.exec("dpkg -i earlier.deb; dpkg --unpack light.deb; dpkg -P zabra");
  assert.equal(await machine.exec(scriptChecksumsCommand), originalScriptChecksums);
  assert.equal(await machine.exec("dpkg-divert --list zabra"), "");
});

await check("an aborted upgrade from the last release leaves the system unchanged", async () => {
  await machine.exec("dpkg -i earlier.deb; apt-get install --yes --reinstall zookeeper");
  await expectSystemUnchanged(abortInstallCommand);
});

await check(
  "an upgrade from the last release keeps the data, the configuration and the dpkg hook",
  async () => {
    await expectStatePreserved(`${allowStartsCommand}; dpkg -i zabra.deb; ${zkCli} ls /`);
    assert.equal(await machine.exec(scriptChecksumsCommand), originalScriptChecksums);
    await expectCommandFails("dpkg -P zookeeper", /purging zookeeper would delete/);
    assert.equal(await machine.exec("find /etc -name '*.apache'; dpkg-divert --list '/etc/*'"), "");
    await expectSystemUnchanged(`${abortInstallCommand}; systemctl is-active zookeeper`);
  },
);

await check("a dry-run or rejected purge leaves the system unchanged", async () => {
  await machine.exec(`${blockStartsCommand}; apt-get install --yes zookeeperd; systemctl stop zookeeper`);
  await expectSystemUnchanged(`dpkg --no-act -P zookeeperd zookeeper; if dpkg -P zookeeper; then exit 1; fi
    mkdir -p /tmp/other/var/lib/dpkg; dpkg --root /tmp/other -P zookeeperd zookeeper`);
});

const purgeErrorPattern = /purging zookeeper would delete/;
/** Builds, installs and purges a package that has nothing to do with ZooKeeper. */
const unrelatedPackageScript = `mkdir -p other/DEBIAN
  printf 'Package: other\\nVersion: 1\\nArchitecture: all\\nMaintainer: none\\nDescription: none\\n' >other/DEBIAN/control
  dpkg-deb -b other; dpkg -i other.deb; apt-get purge --yes other; dpkg -i other.deb; dpkg -P other`;

await check(
  "the dpkg hook rejects purging zookeeper even if Zabra was removed or is being purged",
  async () => {
    await expectCommandFails("apt-get purge --yes zookeeperd zookeeper", purgeErrorPattern);
    await machine.exec("dpkg -i light.deb");
    await expectCommandFails("apt-get purge --yes zabra zookeeperd zookeeper", purgeErrorPattern);
    await expectStatePreserved(unrelatedPackageScript);
  },
);

await check("apt-get autoremove succeeds without removing the zookeeper package", () =>
  expectStatePreserved(
    "apt-mark auto zookeeper; apt-get autoremove --purge --yes; test -e /usr/bin/zooinspector",
  ),
);

await check("the dpkg hook rejects a purge even with --root, a concurrent dpkg or no /proc", async () => {
  await expectCommandFails(
    "unshare --mount sh -ec 'mount -t tmpfs none /proc; dpkg -P zookeeper'",
    purgeErrorPattern,
  );
  await expectCommandFails(
    "unshare --mount sh -ec 'mount --bind / /mnt; dpkg --root /mnt -P zookeeper'",
    purgeErrorPattern,
  );
  await expectStatePreserved("dpkg -P zookeeper & dpkg --configure -a || :; if wait $!; then exit 1; fi");
});

await check("the dpkg hook rejects a removal that would delete a symlink or its target", async () => {
  for (const [path, command] of [
    ["/etc/zookeeper", "dpkg -P zookeeper"],
    ["/etc/zookeeper/conf_example/zoo.cfg", "dpkg -P zookeeper"],
    ["/etc/zookeeper/conf", "dpkg -r zookeeper"],
    ["/etc/default/zookeeper", "dpkg -P zookeeperd"],
    ["/var/lib/zookeeper", "dpkg -r zookeeper"],
  ]) {
    await machine.exec(`mv ${path} /srv/moved; ln -s /srv/moved ${path}`);
    await expectCommandFails(command, /^zabra: .* would delete/m);
    await machine.exec(`dpkg --configure -a; test -e ${path}; rm ${path}; mv /srv/moved ${path}`);
  }
});

await check("a rejected purge or a corrupt dpkg hook does not block unrelated packages", async () => {
  await expectStatePreserved(removeWithRetryCommand);
  await expectCommandFails("apt-get purge --yes zookeeper", purgeErrorPattern);
  await expectStatePreserved(unrelatedPackageScript);
  await expectStatePreserved(`echo 'if (' >/var/lib/zabra-package/dpkg-hook; ${unrelatedPackageScript}`);
});

await check("a downgrade to the last release keeps the dpkg hook", async () => {
  await machine.exec("dpkg -i earlier.deb");
  await machine.exec("test -s /etc/dpkg/dpkg.cfg.d/zabra; test -s /var/lib/zabra-package/dpkg-hook");
});

await bootWithApache("orders");

await check("every sequence of install, remove and purge operations keeps the data", async () => {
  await machine.exec(`systemctl stop zookeeper; ${blockStartsCommand}`);
  // Create the dataDir of Debian's example configuration, in case ZooKeeper was stopped before creating it.
  await machine.exec("install -d -o zookeeper /tmp/zookeeper");
  await runAllTransitions(machine);
});

await check(
  "installing the zookeeper package does not override an existing /etc/zookeeper/zoo.cfg",
  async () => {
    await expectOutput(
      `dpkg -P zabra; dpkg -P zookeeperd zookeeper; rm -rf /etc/zookeeper; mkdir /etc/zookeeper
    echo dataDir=/srv/own >/etc/zookeeper/zoo.cfg; dpkg -i light.deb; apt-get install --yes zookeeper
    . /etc/zookeeper/conf/environment; cat "$ZOOCFG"`,
      /^dataDir=\/srv\/own$/m,
    );
  },
);

await check("zookeeperd reuses the data and myid of an earlier Zabra installation", async () => {
  await machine.exec(`dpkg -P zabra; dpkg -P zookeeper; ${allowStartsCommand}
    rm -rf /etc/zookeeper /etc/default/zookeeper /var/lib/zookeeper
    ${installCommand}; ${zkCli} create /first of-Zabra; echo 7 >/var/lib/zookeeper/myid
    apt-get install --yes zookeeperd; dpkg -P zabra; systemctl restart zookeeper`);
  await eventually(() =>
    expectOutput(
      `${zkCli} get /first; ${serverProcessCommand}; cat /var/lib/zookeeper/myid`,
      /^of-Zabra$/m,
      /java /,
      /^7$/m,
    ),
  );
});

await machine.halt();
finishAndExit(tempDir);
