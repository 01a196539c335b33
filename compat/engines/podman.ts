import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { whyNotWith } from "./programs.ts";

/*
 * A podman instance that stores all of its state in one directory, separate from the host's images and
 * containers.
 */

/**
 * Returns the environment for a podman instance in `folder`. The path must be short because it contains Unix
 * sockets.
 */
export function podmanIn(folder: string): NodeJS.ProcessEnv {
  const path = (name: string): string => JSON.stringify(join(folder, name));
  const engine = [
    "[containers]",
    'log_driver = "k8s-file"',
    "[network]",
    'network_backend = "netavark"',
    `network_config_dir = ${path("networks")}`,
    "[engine]",
    // crun does not support hosts that have both cgroup v1 and v2.
    'runtime = "runc"',
    'cgroup_manager = "cgroupfs"',
    'events_logger = "file"',
    'lock_type = "file"',
    `tmp_dir = ${path("tmp")}`,
  ];
  const storage = [
    "[storage]",
    'driver = "overlay"',
    `graphroot = ${path("store")}`,
    `runroot = ${path("run")}`,
  ];
  mkdirSync(join(folder, "networks"), { recursive: true });
  const files = {
    CONTAINERS_CONF: join(folder, "containers.conf"),
    CONTAINERS_STORAGE_CONF: join(folder, "storage.conf"),
  };
  writeFileSync(files.CONTAINERS_CONF, `${engine.join("\n")}\n`);
  writeFileSync(files.CONTAINERS_STORAGE_CONF, `${storage.join("\n")}\n`);
  return { ...process.env, ...files };
}

/**
 * A command prefix that gives the command private network, mount and PID namespaces, which are torn down when
 * it exits.
 */
export const apart = "unshare --net --mount --pid --fork --kill-child --mount-proc --uts".split(" ");

/**
 * Returns the reason that containers cannot run on this host, or null if they can. Tests this by running a
 * container built from the host's binaries.
 */
export function whyNoPodman(): string | null {
  const missing = whyNotWith("podman", "runc", "debootstrap", "unshare", "flock", "ip", "iptables");
  if (missing !== null) return missing;
  const folder = mkdtempSync(join(tmpdir(), "podman-"));
  const script = `mkdir "$0/root" && for name in bin lib lib64; do ln -s usr/$name "$0/root"; done
    ip link set lo up && podman network create trial >/dev/null &&
    podman run --rm --network trial --volume /usr:/usr:ro --rootfs "$0/root:O" /usr/bin/true`;
  const { status, stderr } = spawnSync(apart[0], [...apart.slice(1), "sh", "-c", script, folder], {
    env: podmanIn(folder),
    encoding: "utf8",
    timeout: 120_000,
    killSignal: "SIGKILL",
  });
  rmSync(folder, { recursive: true, force: true });
  return status === 0 ? null : `podman cannot run a container here: ${stderr.trim().split("\n").at(-1)}`;
}
