// Runs the manual's examples that build and install the npm package, the single executable, the image and the
// Debian package, in a copy of the checkout.
//
//   npx tsx compat/deployments/containers/installExamples.ts
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { findShellExample, selectCommands } from "../manual/commands.ts";
import { getHostNpmArgs, prepareBuildEnv } from "./buildImage.ts";
import { copyCheckout, eventually, getCacheDir, getSkipReason, run, skipIfNeeded } from "./commands.ts";
import { getZookeeperdRoot, Machine } from "./machine.ts";
import { getPodmanSkipReason, unsharePrefix } from "./podman.ts";

skipIfNeeded(
  getSkipReason("git", "dpkg-deb", "systemd-nspawn", "nsenter", "setpriv", "pgrep") ?? getPodmanSkipReason(),
);
const tempDir = mkdtempSync(join(tmpdir(), "zabra-examples-"));
const checkoutCopy = join(tempDir, "copy");
const env = { ...(await prepareBuildEnv()), DEBFULLNAME: "Test Build", DEBEMAIL: "test@zabra.test" };
const zkCli = "/usr/share/zookeeper/bin/zkCli.sh";

const findExample = (marker: string): string => findShellExample("docs/installing.md", marker);
const findDebianExample = (marker: string): string =>
  findShellExample("docs/reference/debian-package.md", marker);
const runScript = (script: string, prefix: readonly string[] = [], ...args: string[]): Promise<string> =>
  run([...prefix, "bash", "-ec", script, "bash", ...args], { cwd: checkoutCopy, env });

await copyCheckout(checkoutCopy);
await runScript("git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm a");

await check("the npm pack example builds the package from an unbuilt checkout", async () => {
  await runScript(findExample("npm pack"));
  assert.match(await runScript("tar -tf zabra-*.tgz"), /^package\/dist\/bin\/zabra\.js$/m);
});

await check("the single executable example builds a server and starts it", async () => {
  const example = findExample("./dist/zabra-linux-x64");
  await runScript(selectCommands(example, "npm "));
  // A private network namespace keeps port 2181 free, and its PID namespace stops the server.
  const script = `ip link set lo up
    grep -m 1 'ready: serving clients' <(timeout 60 ${selectCommands(example, "./dist/")})`;
  assert.match(await runScript(script, unsharePrefix), /127\.0\.0\.1:2181/);
});

await check("the cross-build example builds an executable for macOS", async () => {
  await runScript(findExample("--platform darwin-arm64"));
  const machOMagic = 0xfeedfacf;
  assert.equal(readFileSync(join(checkoutCopy, "dist", "zabra-darwin-arm64")).readUInt32LE(0), machOMagic);
});

await check("the docker examples build and push the image", async () => {
  // Podman stands in for Docker, and a directory for the registry. compose.ts and chartExamples.ts run the
  // remaining commands of these examples.
  const script = `REGISTRY=registry.test npm_args=("$@")
    trap 'podman rmi --ignore --no-prune localhost/zabra{,:confluent,:wurstmeister} "$REGISTRY/zabra:1"' EXIT
    docker() {
      case $1 in
        # The base image is local, so drop the example's --pull.
        build) [ "$2" = --pull ] && podman build --pull-never --layers "\${npm_args[@]}" "\${@:3}" ;;
        push) podman "$@" dir:../pushed ;;
      esac
    }
    ${selectCommands(findShellExample("deploy/chart/README.md", "docker push"), "docker ")}
    ${selectCommands(findShellExample("docs/deploying.md", "docker compose"), "docker build ")}
    ${findShellExample("docs/containers.md", "-t zabra .")}
    ${findShellExample("docs/containers.md", "--target")}
    volumes() { podman image inspect --format '{{.Config.Volumes}}' "$1"; }
    [[ $(volumes zabra) = 'map[/data:{} /datalog:{} /logs:{}]' ]]
    [[ $(volumes zabra:confluent) = *'/var/lib/zookeeper/data:{} /var/lib/zookeeper/log:'* ]]
    [[ $(volumes zabra:wurstmeister) = */opt/zookeeper-3.4.13/data:* ]]`;
  const lockPrefix = ["flock", join(getCacheDir(), "build.lock"), "unshare", "--mount"];
  await runScript(script, lockPrefix, ...(await getHostNpmArgs(tempDir)));
  assert.ok(existsSync(join(tempDir, "pushed", "manifest.json")));
});

const debExample = findExample("apt install");
const installCommand = selectCommands(debExample, "apt ");

/** Runs `scenario` on a new machine that has the Debian package in ./dist/release and a znode /old. */
async function withZookeeperd(name: string, scenario: (machine: Machine) => Promise<void>): Promise<void> {
  const machine = await Machine.create(await getZookeeperdRoot(), join(tempDir, name));
  const releaseDir = join("dist", "release");
  cpSync(join(checkoutCopy, releaseDir), join(machine.root, "root", releaseDir), { recursive: true });
  await machine.boot();
  try {
    await machine.exec(`echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/assume-yes`);
    await eventually(() => machine.exec(`${zkCli} create /old`));
    await scenario(machine);
    await machine.exec("systemctl restart zookeeper");
    assert.match(await eventually(() => machine.exec("/usr/bin/zabra shell ls /")), /\bold\b/);
  } finally {
    await machine.halt();
  }
}

await check("the Debian examples replace zookeeperd, and then remove ZooKeeper and Java", async () => {
  await runScript(selectCommands(debExample, "npm "));
  await withZookeeperd("replaced", async (machine) => {
    await machine.exec(installCommand);
    await machine.exec(findDebianExample("apt remove --autoremove"));
    await assert.rejects(machine.exec("command -v java"));
  });
});

await check("the update-alternatives example finishes an installation after zookeeper was removed", () =>
  withZookeeperd("removed", async (machine) => {
    await machine.exec("apt remove zookeeper");
    await assert.rejects(machine.exec(installCommand), /update-alternatives/);
    await machine.exec(findDebianExample("update-alternatives"));
  }),
);

finishAndExit(tempDir);
