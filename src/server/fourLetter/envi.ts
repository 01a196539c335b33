import { arch, hostname, release, tmpdir, totalmem, type } from "node:os";
import process from "node:process";
import { getHeapStatistics } from "node:v8";
import { FULL_VERSION } from "../../core/stats/apacheVersion.ts";
import { ownUser } from "../../node/ownUser.ts";

/** `envi`: the server's environment. Available even when the server is not serving requests. */
export function envi(): string {
  return `Environment:\n${listEnvironment()
    .map(([name, value]) => `${name}=${value}\n`)
    .join("")}`;
}

const UNKNOWN = "<NA>";
const BYTES_PER_MB = 1024 * 1024;

/**
 * Returns the `envi` entries in ZooKeeper's order (Environment.list). The `java.*` names are preserved
 * because tools depend on them, but their values describe Node: its version, vendor and executable. Values
 * with no Node equivalent are `<NA>`, as in Java.
 */
export function listEnvironment(): readonly (readonly [name: string, value: string])[] {
  const {
    heap_size_limit: heapBytesMax,
    total_heap_size: heapTotal,
    used_heap_size: heapUsed,
  } = getHeapStatistics();
  const megabytes = (bytes: number): string => `${Math.floor(bytes / BYTES_PER_MB)}MB`;
  const user = ownUser();
  return [
    ["zookeeper.version", FULL_VERSION],
    ["host.name", orUnknown(hostname) || UNKNOWN],
    ["java.version", process.versions.node],
    ["java.vendor", "Node.js"],
    ["java.home", process.execPath],
    ["java.class.path", process.argv[1] ?? UNKNOWN],
    ["java.library.path", process.env["NODE_PATH"] ?? UNKNOWN],
    ["java.io.tmpdir", tmpdir()],
    ["java.compiler", UNKNOWN],
    ["os.name", javaOsName(type())],
    ["os.arch", javaArch(arch())],
    ["os.version", release()],
    ["user.name", user.name],
    ["user.home", user.home],
    ["user.dir", orUnknown(process.cwd)],
    ["os.memory.free", megabytes(heapTotal - heapUsed)],
    ["os.memory.max", megabytes(Math.min(heapBytesMax, totalmem()))],
    ["os.memory.total", megabytes(heapTotal)],
  ];
}

/** Returns the value, or `<NA>` on error. For example, the working directory may have been deleted. */
function orUnknown(ask: () => string): string {
  try {
    return ask();
  } catch {
    return UNKNOWN;
  }
}

function javaOsName(name: string): string {
  if (name === "Darwin") return "Mac OS X";
  return name === "Windows_NT" ? "Windows" : name;
}

function javaArch(name: string): string {
  if (name === "x64") return "amd64";
  return name === "arm64" ? "aarch64" : name;
}
