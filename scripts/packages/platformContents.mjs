// Collects what every platform package contains: the executable and the licenses of the code in it.
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fetchNode } from "../nodeBinary.mjs";
import { readPlatformTag } from "./platformTag.mjs";
import { cacheDirectory, readSource } from "./sources.mjs";

/** @typedef {ReturnType<typeof readPlatformContents>} PlatformContents */

/**
 * Returns the license file of the Node.js release in the executable, from the download cache of the build.
 * @param {Buffer} executable
 */
function findNodeLicense(executable) {
  // Node.js embeds this address as process.release.headersUrl.
  const end = executable.indexOf("-headers.tar.gz");
  const [, version] = /node-v([\d.]+)$/.exec(executable.toString("latin1", end - 32, end)) ?? [];
  if (version === undefined)
    throw new Error("cannot find the Node.js version in the executable; pass its license as nodeLicense");
  // The license is the same on all platforms, but the packages for Windows omit it.
  return join(dirname(fetchNode("linux-x64", version, join(cacheDirectory, "node")).path), "..", "LICENSE");
}

/** @param {import("./index.mjs").PlatformOptions} options */
export function readPlatformContents(options) {
  const platform = `${options.platform}-${options.arch}`;
  const data = readFileSync(options.executable);
  return {
    platform,
    platformTag: readPlatformTag(data, platform),
    version: options.version,
    executable: { name: options.platform === "win32" ? "zabra.exe" : "zabra", data, isExecutable: true },
    licenses: [
      { name: "LICENSE", data: readSource("LICENSE") },
      { name: "LICENSE-node", data: readFileSync(options.nodeLicense ?? findNodeLicense(data)) },
      { name: "LICENSE-third-party", data: readSource("dist/licences.txt") },
    ],
  };
}
