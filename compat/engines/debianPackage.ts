// The Debian package under a real systemd: on a clean Debian, and over Debian's zookeeperd with data.
//
//   npx tsx compat/engines/debianPackage.ts [FILE.deb]     without a file, `npm run release` makes one
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { cpSync, mkdtempSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../deploy/image.ts";
import { check, end } from "../ensemble/checks.ts";
import { debianWithApache, debianWithSystemd, Machine } from "./machine.ts";
import { eventually, run, skipFor, whyNotWith } from "./programs.ts";

skipFor(whyNotWith("debootstrap", "systemd-nspawn", "dpkg-deb", "unshare", "nsenter", "setpriv", "pgrep"));

async function released(): Promise<string> {
  await run(["npm", "run", "release", "--", "deb"], { cwd: root });
  const release = join(root, "dist", "release");
  return join(release, readdirSync(release).filter((name) => name.endsWith(".deb"))[0]);
}

const folder = mkdtempSync(join(tmpdir(), "zabra-debian-"));
let machine = await Machine.of(await debianWithSystemd(), join(folder, "clean"));
await machine.boot().catch(async (error: unknown) => {
  await machine.halt();
  await run(["rm", "-r", folder]);
  skipFor(String(error).replaceAll("\n", " "));
});
const deb = process.argv[2] ?? (await released());
cpSync(deb, join(machine.root, "root", "zabra.deb"));

const install = "apt-get install --yes ./zabra.deb";
const zkCli = "/usr/share/zookeeper/bin/zkCli.sh";

/** Types commands, and expects each pattern in what they print. */
async function expect(commands: string, ...patterns: readonly RegExp[]): Promise<void> {
  const told = await machine.type(commands);
  for (const pattern of patterns) assert.match(told, pattern);
}

async function reboot(): Promise<void> {
  await machine.halt();
  await machine.boot();
}

await check(
  "a clean Debian gets a server that starts with the machine, and has a name in the journal",
  async () => {
    await machine.type(`${install}; ${zkCli} create /clean kept`);
    await reboot();
    await expect(
      `${zkCli} get /clean; /usr/share/zookeeper/bin/zkServer.sh status; ps -o user:20= -p $(pgrep -f 'QuorumPeer[M]ain')
    journalctl --sync; journalctl --unit zookeeper --no-pager`,
      /^kept$/m,
      /^Mode: standalone$/m,
      /^zookeeper$/m,
      / zookeeper\[\d+\]: .*ready: serving/,
    );
    assert.doesNotMatch(await machine.type("journalctl --unit zookeeper"), /"level":"(warn|error|fatal)"/);
  },
);

await check("an upgrade starts the server again, and leaves a disabled one alone", async () => {
  const pid = "systemctl show --value --property MainPID zookeeper";
  const before = await machine.type(pid);
  await expect(`dpkg -i zabra.deb; ${zkCli} get /clean; test -z "$(dpkg --verify zabra)"`, /^kept$/m);
  assert.notEqual(await machine.type(pid), before);
  await expect(
    `systemctl disable --now zookeeper; dpkg -i zabra.deb; ${pid}; systemctl enable --now zookeeper`,
    /^0$/m,
  );
});

await check("the unit of the manual keeps data wherever zoo.cfg puts them", async () => {
  cpSync(
    join(root, "docs", "deploy", "zookeeper.service"),
    join(machine.root, "etc/systemd/system/zookeeper.service"),
  );
  await machine.type("systemctl daemon-reload");
  for (const place of ["tmp", "var/tmp", "home", "srv", "opt", "etc", "usr/share", "run", "dev/shm"])
    await expect(
      `install -d -o zookeeper /${place}/zk
      printf 'dataDir=/${place}/zk\\nclientPort=2181\\n' >/etc/zookeeper/zoo.cfg
      systemctl restart zookeeper; ${zkCli} create /place ${place}
      systemctl restart zookeeper; ${zkCli} get /place; ls /${place}/zk/version-2`,
      new RegExp(`^${place}$`, "m"),
      /^log\.1$/m,
    );
  await expect("journalctl --sync; journalctl --identifier zookeeper", /\/dev\/shm\/zk/);
  await machine.type(
    "rm /etc/zookeeper/zoo.cfg /etc/systemd/system/zookeeper.service; systemctl daemon-reload",
  );
});

await check("a purge stops the server and leaves the data", async () => {
  await machine.type(`apt-get purge --yes zabra
    test -z "$(pgrep -f 'QuorumPeer[M]ain')$(dpkg-divert --list zabra)"; test ! -e /usr/lib/zabra`);
  await expect(`${install}; ${zkCli} get /clean`, /^kept$/m);
});

await check("the single file finds what Kerberos needs", async () => {
  await expect(
    `cd /tmp; echo 'Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true
      keyTab="/tmp/keys" principal="zookeeper/machine@EXAMPLE.COM" storeKey=true; };' >jaas.conf; touch keys
    timeout 60 zabra --port 0 --memory -Djava.security.auth.login.config=jaas.conf \\
      -Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider || true`,
    // That library is not on a clean Debian, and it is koffi that finds this out.
    /libgssapi/,
  );
});

await machine.halt();
machine = await Machine.of(await debianWithApache(), join(folder, "apache"));
cpSync(deb, join(machine.root, "root", "zabra.deb"));
await machine.boot();

/** Only the user super of JAVA_OPTS may read /old. */
const readOld = `printf 'addauth digest super:secret\\nget /old\\n' | ${zkCli} | grep -o 'of-.*'`;
const server = "ps -o user:20=,args= -p $(pgrep -f 'QuorumPeer[M]ain')";

async function expectTakenOver(): Promise<void> {
  await expect(
    `${readOld}; ${server}; cat /var/lib/zookeeper/myid`,
    /^of-Apache$/m,
    /^zookeeper +zabra /m,
    /^7$/m,
  );
}

await check("Debian's zookeeperd runs, with a configuration of its owner's and data", async () => {
  const digest = createHash("sha1").update("super:secret").digest("base64");
  await machine.type(`systemctl stop zookeeper; cd /etc/zookeeper
    cp -r conf_example conf_own
    update-alternatives --install /etc/zookeeper/conf zookeeper-conf /etc/zookeeper/conf_own 50
    sed -i 's|^dataDir=.*|dataDir=/var/lib/zookeeper|' conf/zoo.cfg
    rm /var/lib/zookeeper/myid; echo 7 >/var/lib/zookeeper/myid
    echo 'JAVA_OPTS="$JAVA_OPTS -Dzookeeper.DigestAuthenticationProvider.superDigest=super:${digest}"' >>/etc/default/zookeeper
    systemctl start zookeeper`);
  await eventually(() => machine.type(`${zkCli} create /old of-Apache digest:nobody:x:cdrwa`));
  await expect(`${readOld}; ${server}`, /^of-Apache$/m, /^zookeeper +\S*java /m);
});

await check("a server that cannot start fails the installation, and the way back is named", async () => {
  await expect(
    `chmod 600 /etc/default/zookeeper
    ${install} || echo refused; chmod 644 /etc/default/zookeeper`,
    /the user zookeeper cannot read it/,
    /apt install zookeeperd/,
    /^refused$/m,
  );
  await machine.type("apt-get install --yes zookeeperd");
  await eventually(() => expect(`${readOld}; ${server}`, /^of-Apache$/m, /^zookeeper +\S*java /m));
});

await check("Zabra takes over configuration, options, data, user, log folder and service", async () => {
  await machine.type(install);
  await expectTakenOver();
  await expect(
    `${zkCli} create /new of-Zabra; cat /var/log/zookeeper/zookeeper.log`,
    /INFO .* ready: serving/,
  );
  await machine.type("service zookeeper restart");
  await expectTakenOver();
});

await check("Apache's server goes on with what Zabra has written, and Zabra again", async () => {
  await machine.type("apt-get install --yes zookeeperd");
  await reboot();
  await eventually(() => expect(`${zkCli} get /new; ${server}`, /^of-Zabra$/m, /^zookeeper +\S*java /m));
  await machine.type("dpkg -i zabra.deb");
  await expectTakenOver();
});

await check("a purge of Debian's packages takes nothing, also after an upgrade of them", async () => {
  await machine.type(`apt-get install --yes --reinstall zookeeper
    apt-get purge --yes --autoremove zookeeperd zookeeper
    test ! -e /usr/share/java/zookeeper.jar; test -s /var/log/zookeeper/zookeeper.log`);
  await reboot();
  await expectTakenOver();
});

await machine.halt();
machine = await Machine.of(await debianWithApache(), join(folder, "untouched"));
cpSync(deb, join(machine.root, "root", "zabra.deb"));
await machine.boot();

await check(
  "with the configuration as Debian ships it, one command may install Zabra and purge both",
  async () => {
    await eventually(() => machine.type(`${zkCli} create /old of-Apache`));
    await machine.type("touch /var/lib/zookeeper/mark");
    await machine.type(`${install} --purge zookeeperd- zookeeper-`);
    await expect(
      `${zkCli} get /old; ${server}; ls /var/lib/zookeeper/mark`,
      /^of-Apache$/m,
      /^zookeeper +zabra /m,
    );
  },
);

await machine.halt();
end(folder);
