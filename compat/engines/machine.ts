import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { cached, cleanDebian } from "./debian.ts";
import { eventually, run } from "./programs.ts";

/* A Debian machine that runs under systemd-nspawn, with systemd as PID 1 and only a loopback network. */

const path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const variables = ["env", "-i", path, "HOME=/root", "DEBIAN_FRONTEND=noninteractive"];

/** Copies a root directory and installs packages in the copy without starting their services. */
async function install(from: string, folder: string, packages: string): Promise<void> {
  await run(["cp", "-a", `${from}/.`, folder]);
  const policy = join(folder, "usr", "sbin", "policy-rc.d");
  writeFileSync(policy, "#!/bin/sh\nexit 101\n", { mode: 0o755 });
  writeFileSync(join(folder, "etc", "hosts"), `127.0.0.1 localhost ${hostname()}\n`);
  const script = `mount -t proc proc /proc && apt-get update &&
    apt-get install --yes --no-install-recommends -o Dpkg::Options::=--force-unsafe-io ${packages}`;
  await run(["unshare", "--mount", "chroot", folder, ...variables, "sh", "-c", script]);
  rmSync(policy);
}

/** Returns the root directory of a bootable Debian system. */
export function debianWithSystemd(): Promise<string> {
  return cached("systemd", async (folder) =>
    install(await cleanDebian(), folder, "systemd systemd-sysv dbus procps"),
  );
}

/**
 * Like `debianWithSystemd`, but with Debian's zookeeperd installed. The package files stay in apt's cache for
 * rollback tests.
 */
export function debianWithApache(): Promise<string> {
  return cached("zookeeperd", async (folder) => install(await debianWithSystemd(), folder, "zookeeperd"));
}

export class Machine {
  readonly root: string;
  #nspawn: ChildProcess | null = null;
  #init = "";

  private constructor(root: string) {
    this.root = root;
  }

  /** Creates a machine in `folder` from a copy of the root directory `from`. */
  static async of(from: string, folder: string): Promise<Machine> {
    await run(["cp", "-a", from, folder]);
    return new Machine(folder);
  }

  /** Boots the machine. On failure, throws an error with the output of systemd-nspawn. */
  async boot(): Promise<void> {
    const words = [
      "--mount",
      "setpriv",
      "--pdeathsig=TERM",
      "systemd-nspawn",
      "--directory",
      this.root,
      "--boot",
    ];
    words.push("--register=no", "--keep-unit", "--console=pipe", "--private-network");
    const isUnified = readFileSync("/proc/self/cgroup", "utf8").startsWith("0::");
    const nspawn = spawn("unshare", [...words, "--link-journal=no"], {
      env: { ...process.env, SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: isUnified ? "1" : "0" },
      stdio: ["ignore", "ignore", "pipe"],
    });
    let said = "";
    nspawn.stderr.on("data", (chunk: Buffer) => (said += chunk.toString()));
    this.#nspawn = nspawn;
    await eventually(async () => {
      if (nspawn.exitCode !== null) return;
      this.#init = (await run(["pgrep", "--parent", String(nspawn.pid), "--exact", "systemd"])).trim();
      await this.type("systemctl is-system-running | grep -x -e running -e degraded");
    });
    if (nspawn.exitCode !== null) throw new Error(`systemd-nspawn cannot boot here: ${said.trim()}`);
  }

  /** Runs commands as root. Returns their combined output, or throws if a command fails. */
  type(commands: string): Promise<string> {
    const words = ["nsenter", "--all", "--target", this.#init, ...variables];
    return run([...words, "bash", "-ec", `exec 2>&1; cd /root\n${commands}`], { timeout: 600_000 });
  }

  async halt(): Promise<void> {
    if (this.#nspawn?.kill("SIGTERM") === true) await once(this.#nspawn, "close");
  }
}
