import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getSkipReason } from "./commands.ts";

/*
 * A podman instance that stores all of its state in one directory, separate from the host's images and
 * containers.
 */

/**
 * Returns the environment for a podman instance in `dir`. Keep the path short, because podman creates Unix
 * sockets in `dir` and socket paths have a length limit.
 */
export function createPodmanEnv(dir: string): NodeJS.ProcessEnv {
  const quotePath = (name: string): string => JSON.stringify(join(dir, name));
  const containersConf = [
    "[containers]",
    'log_driver = "k8s-file"',
    "[network]",
    'network_backend = "netavark"',
    `network_config_dir = ${quotePath("networks")}`,
    "[engine]",
    // crun does not support hosts that have both cgroup v1 and v2.
    'runtime = "runc"',
    'cgroup_manager = "cgroupfs"',
    'events_logger = "file"',
    'lock_type = "file"',
    `tmp_dir = ${quotePath("tmp")}`,
  ];
  const storageConf = [
    "[storage]",
    'driver = "overlay"',
    `graphroot = ${quotePath("store")}`,
    `runroot = ${quotePath("run")}`,
  ];
  mkdirSync(join(dir, "networks"), { recursive: true });
  const configFileEnv = {
    CONTAINERS_CONF: join(dir, "containers.conf"),
    CONTAINERS_STORAGE_CONF: join(dir, "storage.conf"),
  };
  writeFileSync(configFileEnv.CONTAINERS_CONF, `${containersConf.join("\n")}\n`);
  writeFileSync(configFileEnv.CONTAINERS_STORAGE_CONF, `${storageConf.join("\n")}\n`);
  return { ...process.env, ...configFileEnv };
}

/**
 * A command prefix that runs a command in private network, mount and PID namespaces, which are torn down when
 * the command exits.
 */
export const unsharePrefix = "unshare --net --mount --pid --fork --kill-child --mount-proc --uts".split(" ");

/**
 * Tries to run a container built from the host's binaries. Returns the reason for a failure, or null on
 * success.
 */
export function getPodmanSkipReason(): string | null {
  const skipReason = getSkipReason("podman", "runc", "debootstrap", "unshare", "flock", "ip", "iptables");
  if (skipReason !== null) return skipReason;
  const dir = mkdtempSync(join(tmpdir(), "podman-"));
  const script = `mkdir "$0/root" && for name in bin lib lib64; do ln -s usr/$name "$0/root"; done
    ip link set lo up && podman network create trial >/dev/null &&
    podman run --rm --network trial --volume /usr:/usr:ro --rootfs "$0/root:O" /usr/bin/true`;
  const { status, stderr } = spawnSync(
    unsharePrefix[0],
    [...unsharePrefix.slice(1), "sh", "-c", script, dir],
    {
      env: createPodmanEnv(dir),
      encoding: "utf8",
      timeout: 120_000,
      killSignal: "SIGKILL",
    },
  );
  rmSync(dir, { recursive: true, force: true });
  return status === 0
    ? null
    : `podman cannot run containers on this host: ${stderr.trim().split("\n").at(-1)}`;
}
