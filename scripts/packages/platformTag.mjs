// Derives a wheel's platform tag from the headers of its executable.
import { needsLibatomic, readElfRequirements } from "../elf.mjs";

/** @typedef {{ platform: string, arch: string | undefined, tag: string }} Target */

/** @param {Buffer} file @returns {Target} */
function inspectElf(file) {
  const [arch, machine] = { 62: ["x64", "x86_64"], 183: ["arm64", "aarch64"] }[file.readUInt16LE(18)] ?? [];
  const { glibcMinors } = readElfRequirements(file);
  if (glibcMinors.length === 0)
    throw new Error("the executable is not linked against glibc; build it from an official Node.js binary");
  // A manylinux tag promises that the wheel runs on any system with that glibc, including minimal images.
  const system = needsLibatomic(file) ? "linux" : `manylinux_2_${Math.max(...glibcMinors)}`;
  return { platform: "linux", arch, tag: `${system}_${machine}` };
}

/** @param {Buffer} file @returns {Target} */
function inspectMachO(file) {
  const [arch, machine] =
    { 0x1000007: ["x64", "x86_64"], 0x100000c: ["arm64", "arm64"] }[file.readUInt32LE(4)] ?? [];
  let command = 32;
  for (let remaining = file.readUInt32LE(16); remaining > 0; remaining--) {
    // LC_VERSION_MIN_MACOSX and LC_BUILD_VERSION store the minimum version at different offsets.
    const offset = { 0x24: 8, 0x32: 12 }[file.readUInt32LE(command)];
    if (offset !== undefined) {
      const major = file.readUInt16LE(command + offset + 2);
      const minor = file[command + offset + 1];
      // Since macOS 11, installers accept only major versions, so a requirement of 13.5 must become 14.
      const version = major >= 11 && minor > 0 ? `${major + 1}_0` : `${major}_${minor}`;
      return { platform: "darwin", arch, tag: `macosx_${version}_${machine}` };
    }
    command += file.readUInt32LE(command + 4);
  }
  throw new Error("the executable has no minimum macOS version; build it from an official Node.js binary");
}

/** @param {Buffer} file @returns {Target} */
function inspectPe(file) {
  const type = file.readUInt16LE(file.readUInt32LE(60) + 4);
  const [arch, machine] = { 0x8664: ["x64", "amd64"], 0xaa64: ["arm64", "arm64"] }[type] ?? [];
  return { platform: "win32", arch, tag: `win_${machine}` };
}

/**
 * Returns a tag such as `manylinux_2_28_x86_64`. Throws if the executable is for another platform.
 * @param {Buffer} file
 * @param {string} platform Such as `linux-x64`.
 */
export function readPlatformTag(file, platform) {
  const magic = file.toString("hex", 0, 4);
  let target;
  if (magic === "7f454c46") target = inspectElf(file);
  else if (magic === "cffaedfe") target = inspectMachO(file);
  else if (magic.startsWith("4d5a")) target = inspectPe(file);
  const actual = target?.arch === undefined ? "no supported platform" : `${target.platform}-${target.arch}`;
  if (target !== undefined && actual === platform) return target.tag;
  throw new Error(
    `the executable is for ${actual}, not for ${platform}; run npm run binary -- --platform ${platform}`,
  );
}
