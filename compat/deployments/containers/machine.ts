import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { eventually, run } from "./commands.ts";
import { getCachedDir, getCleanDebianRoot } from "./debianRootfs.ts";

/* A Debian machine that runs under systemd-nspawn, with systemd as PID 1 and only a loopback network. */

const pathEnvVar = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const envPrefix = ["env", "-i", pathEnvVar, "HOME=/root", "DEBIAN_FRONTEND=noninteractive"];

/**
 * Copies the root file system `sourceRoot` to `dir` and installs packages there without starting their
 * services.
 */
async function installPackages(sourceRoot: string, dir: string, packages: string): Promise<void> {
  await run(["cp", "-a", `${sourceRoot}/.`, dir]);
  const policyFile = join(dir, "usr", "sbin", "policy-rc.d");
  writeFileSync(policyFile, "#!/bin/sh\nexit 101\n", { mode: 0o755 });
  writeFileSync(join(dir, "etc", "hosts"), `127.0.0.1 localhost ${hostname()}\n`);
  const script = `mount -t proc proc /proc && apt-get update &&
    apt-get install --yes --no-install-recommends -o Dpkg::Options::=--force-unsafe-io ${packages}`;
  await run(["unshare", "--mount", "chroot", dir, ...envPrefix, "sh", "-c", script]);
  rmSync(policyFile);
}

/** Returns the root directory of a bootable Debian system. */
export function getSystemdRoot(): Promise<string> {
  return getCachedDir("systemd", async (dir) =>
    installPackages(await getCleanDebianRoot(), dir, "systemd systemd-sysv dbus procps"),
  );
}

/**
 * Like `getSystemdRoot`, but with Debian's zookeeperd installed. The package files stay in apt's cache for
 * rollback tests.
 */
export function getZookeeperdRoot(): Promise<string> {
  return getCachedDir("zookeeperd", async (dir) =>
    installPackages(await getSystemdRoot(), dir, "zookeeperd"),
  );
}

export class Machine {
  readonly root: string;
  #nspawn: ChildProcess | null = null;
  #initPid = "";

  private constructor(root: string) {
    this.root = root;
  }

  /** Creates a machine in `dir` from a copy of the root directory `sourceRoot`. */
  static async create(sourceRoot: string, dir: string): Promise<Machine> {
    await run(["cp", "-a", sourceRoot, dir]);
    return new Machine(dir);
  }

  /** Boots the machine. On failure, throws an error with the output of systemd-nspawn. */
  async boot(): Promise<void> {
    const args = [
      "--mount",
      "setpriv",
      "--pdeathsig=TERM",
      "systemd-nspawn",
      "--directory",
      this.root,
      "--boot",
    ];
    args.push("--register=no", "--keep-unit", "--console=pipe", "--private-network");
    const isCgroupV2 = readFileSync("/proc/self/cgroup", "utf8").startsWith("0::");
    const nspawn = spawn("unshare", [...args, "--link-journal=no"], {
      env: { ...process.env, SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: isCgroupV2 ? "1" : "0" },
      stdio: ["ignore", "ignore", "pipe"],
    });
    let stderr = "";
    nspawn.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
    this.#nspawn = nspawn;
    await eventually(async () => {
      if (nspawn.exitCode !== null) return;
      this.#initPid = (await run(["pgrep", "--parent", String(nspawn.pid), "--exact", "systemd"])).trim();
      await this.exec("systemctl is-system-running | grep -x -e running -e degraded");
    });
    if (nspawn.exitCode !== null)
      throw new Error(`systemd-nspawn cannot boot on this host: ${stderr.trim()}`);
  }

  /** Runs commands as root. Returns their combined output, or throws if a command fails. */
  exec(commands: string): Promise<string> {
    const args = ["nsenter", "--all", "--target", this.#initPid, ...envPrefix];
    return run([...args, "bash", "-ec", `exec 2>&1; cd /root\n${commands}`], { timeout: 600_000 });
  }

  async halt(): Promise<void> {
    if (this.#nspawn?.kill("SIGTERM") === true) await once(this.#nspawn, "close");
  }
}
