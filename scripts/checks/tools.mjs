// @ts-check
// Finds and installs the outside tools that checks need. No probe runs a file of the repository, so that a
// fault of ours cannot look like a missing tool.
import { spawnSync } from "node:child_process";
import { UserError } from "../commands.mjs";

/** Commands that are looked up on the PATH, and are not installed if they are missing. */
const plainCommands =
  "apt-get ctr curl dpkg-deb flock gcc git go ip jar java jlink micromamba mount mvn nsenter openssl pgrep " +
  "prlimit python3 setpriv tar useradd";

/**
 * All tools. `probe` is a Bash command that succeeds if the tool is present; the default looks for a command
 * with the tool's name. `package` is the Debian package that provides the tool.
 *
 * @type {Record<string, { description?: string, probe?: string, package?: string } | undefined>}
 */
const tools = {
  ...Object.fromEntries(plainCommands.split(" ").map((name) => [name, {}])),
  "aardvark-dns": { probe: "compgen -G '/usr/lib*/podman/aardvark-dns'", package: "aardvark-dns" },
  actionlint: { description: "actionlint or micromamba", probe: "command -v actionlint micromamba" },
  "arm64-libatomic": {
    probe: "test -e /usr/aarch64-linux-gnu/lib/libatomic.so.1",
    package: "libatomic1-arm64-cross",
  },
  "arm64-libstdc++": {
    probe: "test -e /usr/aarch64-linux-gnu/lib/libstdc++.so.6",
    package: "libstdc++6-arm64-cross",
  },
  bwrap: { package: "bubblewrap" },
  chromium: {
    probe: 'command -v "${CHROMIUM:-chromium}" chromium-browser google-chrome',
    package: "chromium",
  },
  containerd: { package: "containerd" },
  debootstrap: { package: "debootstrap" },
  fish: { package: "fish" },
  "git-history": {
    description: "a clone with the full Git history",
    probe: 'test -e .git && test "$(git rev-parse --is-shallow-repository)" = false',
  },
  iptables: { package: "iptables" },
  jdk: { description: "a JDK", probe: "java -version && command -v javac" },
  jdk17: { description: "JDK 17 or later", probe: "javac --release 17 -version" },
  "kadmin.local": { package: "krb5-admin-server" },
  kinit: { package: "krb5-user" },
  krb5kdc: { package: "krb5-kdc" },
  "large-machine": {
    description: "14 GB of free memory and 21 GB of disk space",
    probe:
      "test $(awk '/^MemAvailable/ { print $2 }' /proc/meminfo) -ge 13700000 && " +
      "test $(df -Pk \"${TMPDIR:-/tmp}\" | awk 'END { print $4 }') -ge 20600000",
  },
  lintian: { package: "lintian" },
  linux: { description: "Linux", probe: 'test "$(uname)" = Linux' },
  "linux-x64": { description: "Linux on x64", probe: 'test "$(uname -sm)" = "Linux x86_64"' },
  namespaces: {
    description: "unshare, and the permission to create namespaces",
    probe: "unshare --map-root-user --net --mount --pid --fork --mount-proc true",
  },
  nc: { package: "netcat-openbsd" },
  netavark: { probe: "compgen -G '/usr/lib*/podman/netavark'", package: "netavark" },
  nft: { package: "nftables" },
  nginx: { probe: "command -v nginx /usr/sbin/nginx", package: "nginx-light" },
  podman: { package: "podman" },
  prometheus: { package: "prometheus" },
  "qemu-aarch64": { package: "qemu-user" },
  root: { probe: "test $(id -u) = 0" },
  runc: { package: "runc" },
  shellcheck: { package: "shellcheck" },
  "systemd-nspawn": { package: "systemd-container" },
  "thread-cpu-time": { description: "the CPU time of threads", probe: "test -e /proc/thread-self/schedstat" },
  unzip: { package: "unzip" },
  valgrind: { package: "valgrind" },
  venv: { description: "Python 3 with venv", probe: "python3 -c 'import ensurepip'" },
  wine: { package: "wine" },
  wineserver: { package: "wine64" },
  zsh: { package: "zsh" },
};

/**
 * @param {string} need The name of a tool, with a final "?" if it is optional.
 */
export function getTool(need) {
  const name = need.replace(/\?$/, "");
  const tool = tools[name];
  if (tool === undefined)
    throw new UserError(`a check needs "${name}", which scripts/checks/tools.mjs lacks`);
  return { name, description: name, probe: `command -v ${name}`, ...tool };
}

/**
 * @param {string} need
 * @returns {boolean}
 */
function hasTool(need) {
  const { status, error } = spawnSync("bash", ["-c", getTool(need).probe], { stdio: "ignore" });
  if (error !== undefined) throw error;
  return status === 0;
}

/**
 * Returns a description of the first required tool that is missing.
 *
 * @param {readonly string[]} needs
 * @returns {string | undefined}
 */
export function findMissingTool(needs) {
  const name = needs.find((need) => !need.endsWith("?") && !hasTool(need));
  return name === undefined ? undefined : getTool(name).description;
}

/**
 * Returns the Debian packages of the missing tools, or none if this user cannot install them.
 *
 * @param {readonly string[]} needs
 * @returns {string[]}
 */
export function listMissingPackages(needs) {
  const packages = needs.flatMap((need) => {
    const packageName = getTool(need).package;
    return packageName === undefined || hasTool(need) ? [] : packageName;
  });
  return packages.length > 0 && hasTool("root") && hasTool("apt-get") ? packages : [];
}

/**
 * @param {readonly string[]} packages
 * @returns {string}
 */
export function formatInstallCommand(packages) {
  const install = "DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends";
  return `apt-get update -qq && ${install} ${packages.join(" ")}`;
}
