import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { formatControl } from "../../../scripts/debianPackage.mjs";
import { buildPlatformPackages } from "../../../scripts/packages/index.mjs";

/** Returns the header of a 64-bit Mach-O file for arm64, with one LC_BUILD_VERSION command. */
function createMachO(major: number, minor: number): Buffer {
  const words = [0xfeedfacf, 0x100000c, 0, 2, 1, 24, 0, 0, 0x32, 24, 1, (major << 16) | (minor << 8), 0, 0];
  return Buffer.from(Uint32Array.from(words).buffer);
}

/** Returns the header of a PE file for x64. */
function createPe(): Buffer {
  const header = Buffer.alloc(70);
  header.write("MZ");
  header.writeUInt32LE(64, 60);
  header.write("PE\0\0\x64\x86", 64, "latin1");
  return header;
}

/** Returns an ELF file for x64 that needs one library and glibc 2.28. It has two sections after its header. */
function createElf(library: string): Buffer {
  const names = Buffer.from(`\0${library}\0GLIBC_2.28\0`);
  const file = Buffer.alloc(208);
  file.write("\x7fELF");
  const [dynamicHeader, namesHeader, dynamicEntry] = [64, 128, 192];
  for (const [position, value] of [
    [18, 62],
    [40, dynamicHeader],
    [58, 64],
    [60, 2],
    [dynamicHeader + 4, 6],
    [dynamicHeader + 24, dynamicEntry],
    [dynamicHeader + 32, 16],
    [dynamicHeader + 40, 1],
    [namesHeader + 24, file.length],
    [namesHeader + 32, names.length],
    [dynamicEntry, 1],
    [dynamicEntry + 8, 1],
  ])
    file.writeUInt16LE(value, position);
  return Buffer.concat([file, names]);
}

const root = fileURLToPath(new URL("../../../", import.meta.url));

describe("the Debian package", () => {
  it("depends on libatomic1 only if the executable needs it", () => {
    expect(formatControl(root, "", createElf("libatomic.so.1"))).to.match(/^Depends: libc6.*, libatomic1$/m);
    expect(formatControl(root, "", createElf("libc.so.6"))).to.not.include("libatomic");
  });
});

describe("the Python and Java packages", () => {
  let directory: string;
  beforeEach(() => (directory = mkdtempSync(join(tmpdir(), "zabra-packages-"))));
  afterEach(() => rmSync(directory, { recursive: true }));

  /** Returns the names of the built files, or the error message. */
  async function build(contents: Buffer, target: string, version = "1.2.3"): Promise<string[] | string> {
    const [executable, nodeLicense] = [join(directory, "executable"), join(directory, "LICENSE")];
    writeFileSync(executable, contents);
    writeFileSync(nodeLicense, "");
    const [platform, arch] = target.split("-");
    const options = { executable, nodeLicense, platform, arch, version, outputDirectory: directory };
    return buildPlatformPackages(options).then(
      (paths) => paths.map((path) => basename(path)),
      (error: Error) => error.message,
    );
  }

  it("are tagged with the first major macOS version that can run the executable", async () => {
    expect(await build(createMachO(11, 0), "darwin-arm64")).to.include(
      "zabra-1.2.3-py3-none-macosx_11_0_arm64.whl",
    );
    expect(await build(createMachO(13, 5), "darwin-arm64")).to.include(
      "zabra-1.2.3-py3-none-macosx_14_0_arm64.whl",
    );
  });

  it("are tagged manylinux only if the executable does not need libatomic", async () => {
    expect(await build(createElf("libc.so.6"), "linux-x64")).to.include(
      "zabra-1.2.3-py3-none-manylinux_2_28_x86_64.whl",
    );
    expect(await build(createElf("libatomic.so.1"), "linux-x64")).to.include(
      "zabra-1.2.3-py3-none-linux_x86_64.whl",
    );
  });

  it("have Maven profiles for exactly the platforms of a release", () => {
    const list = (path: string, pattern: RegExp): string[] =>
      Array.from(readFileSync(join(root, path), "utf8").matchAll(pattern), ([, platform]) => platform);
    const released = list(".github/workflows/release.yml", /- platform: (\S+)/g);
    expect(released).to.include("linux-x64");
    expect(list("scripts/packages/maven.mjs", /"([\w-]+)": ".*<arch>/g)).to.have.members(released);
  });

  it("spell a prerelease version as each ecosystem requires", async () => {
    expect(await build(createPe(), "win32-x64", "1.2.3-rc.1")).to.deep.equal([
      "zabra-1.2.3rc1-py3-none-win_amd64.whl",
      "zabra-1.2.3-rc.1-maven-win32-x64.zip",
    ]);
  });

  it("reject an executable for another platform", async () => {
    expect(await build(createPe(), "win32-arm64")).to.include("is for win32-x64, not for win32-arm64");
    expect(await build(Buffer.from("#!/bin/sh"), "linux-x64")).to.include("is for no supported platform");
  });

  it("report a missing JDK with the code MISSING_TOOL", () => {
    const script = `const { buildPortablePackages } = await import(process.argv[1]);
      await buildPortablePackages({ version: "1.2.3", outputDirectory: "." })
        .catch((error) => console.log(error.code, error.message));`;
    const module = new URL("../../../scripts/packages/index.mjs", import.meta.url).href;
    const output = execFileSync(process.execPath, ["--input-type=module", "-e", script, module], {
      cwd: directory,
      env: { ...process.env, PATH: directory },
      encoding: "utf8",
    });
    expect(output).to.include("MISSING_TOOL javac was not found");
  });
});
