import { arch, hostname, release, tmpdir, totalmem, type } from "node:os";
import process from "node:process";
import { getHeapStatistics } from "node:v8";
import { FULL_VERSION } from "../../../core/metrics/apacheVersion.ts";
import { getCurrentUser } from "../../../node/currentUser.ts";
import { tryOr } from "../../../util/tryOr.ts";

/** Formats the `envi` response, which is available even when the server is not serving requests. */
export function formatEnvi(): string {
  return `Environment:\n${listEnvironment()
    .map(([name, value]) => `${name}=${value}\n`)
    .join("")}`;
}

const NOT_AVAILABLE = "<NA>";
const BYTES_PER_MB = 1024 * 1024;

/**
 * Returns the `envi` entries in ZooKeeper's order (Environment.list). The `java.*` names are preserved
 * because tools depend on them, but their values describe Node: its version, vendor and executable. Values
 * with no Node equivalent are `<NA>`, as in Java.
 */
export function listEnvironment(): readonly (readonly [name: string, value: string])[] {
  const {
    heap_size_limit: maxHeapBytes,
    total_heap_size: totalHeapBytes,
    used_heap_size: usedHeapBytes,
  } = getHeapStatistics();
  const formatMegabytes = (bytes: number): string => `${Math.floor(bytes / BYTES_PER_MB)}MB`;
  const user = getCurrentUser();
  return [
    ["zookeeper.version", FULL_VERSION],
    ["host.name", readOrNotAvailable(hostname) || NOT_AVAILABLE],
    ["java.version", process.versions.node],
    ["java.vendor", "Node.js"],
    ["java.home", process.execPath],
    ["java.class.path", process.argv[1] ?? NOT_AVAILABLE],
    ["java.library.path", process.env["NODE_PATH"] ?? NOT_AVAILABLE],
    ["java.io.tmpdir", tmpdir()],
    ["java.compiler", NOT_AVAILABLE],
    ["os.name", toJavaOsName(type())],
    ["os.arch", toJavaArch(arch())],
    ["os.version", release()],
    ["user.name", user.name],
    ["user.home", user.home],
    ["user.dir", readOrNotAvailable(process.cwd)],
    ["os.memory.free", formatMegabytes(totalHeapBytes - usedHeapBytes)],
    ["os.memory.max", formatMegabytes(Math.min(maxHeapBytes, totalmem()))],
    ["os.memory.total", formatMegabytes(totalHeapBytes)],
  ];
}

/** Returns the result of `read`, or `<NA>` if it throws, as `process.cwd` does in a deleted directory. */
function readOrNotAvailable(read: () => string): string {
  return tryOr(read, NOT_AVAILABLE);
}

function toJavaOsName(name: string): string {
  if (name === "Darwin") return "Mac OS X";
  return name === "Windows_NT" ? "Windows" : name;
}

function toJavaArch(name: string): string {
  if (name === "x64") return "amd64";
  return name === "arm64" ? "aarch64" : name;
}
