// Builds the Debian and Ubuntu package from the single executable, the scripts in dist/bin, and
// deploy/debian.
import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { UserError } from "./commands.mjs";
import { needsLibatomic } from "./elf.mjs";
import { writeSbom } from "./sbom.mjs";

/** Debian architecture names, keyed by Node platform. */
export const architectures = { "linux-x64": "amd64", "linux-arm64": "arm64" };

/**
 * Returns a file's text with the given replacements applied. Throws if a pattern does not match, so that an
 * edit to the file cannot silently disable a replacement.
 */
function readWithReplacements(file, replacements) {
  let text = readFileSync(file, "utf8");
  for (const [pattern, replacement] of replacements) {
    if (!pattern.test(text))
      throw new Error(`cannot patch ${file} for the Debian package: ${pattern} not found`);
    text = text.replace(pattern, replacement);
  }
  return text;
}

/**
 * Returns the package's Maintainer field, from DEBFULLNAME and DEBEMAIL or else from the Git configuration.
 */
export function findMaintainer(root, env = process.env) {
  const readGitConfig = (key) =>
    spawnSync("git", ["config", key], { cwd: root, env, encoding: "utf8" }).stdout?.trim();
  // Debian's tools also accept DEBEMAIL="Name <address>".
  const [, nameInEmail, address = env.DEBEMAIL] = /^(.*)<(.*)>$/.exec(env.DEBEMAIL ?? "") ?? [];
  const name = env.DEBFULLNAME?.trim() || nameInEmail?.trim() || readGitConfig("user.name");
  const email = address?.trim() || readGitConfig("user.email");
  const hint = "set DEBFULLNAME and DEBEMAIL, or user.name and user.email in your git configuration";
  if (!name || !email)
    throw new UserError(`the maintainer has no ${name ? "email address" : "name"}; ${hint}`);
  const maintainer = `${name} <${email}>`;
  if (!/^[^<>\p{Cc}]+ <[^<>@\s]+@[^<>@\s]+>$/u.test(maintainer))
    throw new UserError(`the maintainer ${JSON.stringify(maintainer)} is not "Name <user@host>"; ${hint}`);
  return maintainer;
}

/** Replaces "-" with "~" so that dpkg sorts prereleases such as 1.0.0~rc.1 before 1.0.0. */
const toDebianVersion = (version) => version.replaceAll("-", "~");

/** Returns the files that koffi needs at run time on glibc systems, relative to node_modules. */
function listKoffiFiles(platform) {
  const loaderFiles = ["package.json", "index.cjs", "src/koffi/index.cjs", "src/koffi/src/static.cjs"];
  const nativeFiles = ["package.json", "index.js", `${platform.replace("-", "_")}/koffi.node`];
  return [
    ...loaderFiles.map((file) => `koffi/${file}`),
    ...nativeFiles.map((file) => `@koromix/koffi-${platform}/${file}`),
  ];
}

/**
 * Writes the man page, changelog and license information. `preparePath` resolves a path in the package and
 * creates its parent directory.
 */
function writeDocumentation(preparePath, { root, version, maintainer, nodeLicense }) {
  const readText = (...path) => readFileSync(join(...path), "utf8");
  const writeGzipped = (path, input) =>
    writeFileSync(preparePath(path), execFileSync("gzip", ["-9n"], { input }));
  const sourceDir = join(root, "deploy", "debian");
  const docDir = "usr/share/doc/zabra";
  cpSync(join(sourceDir, "copyright"), preparePath(`${docDir}/copyright`));
  cpSync(join(sourceDir, "lintian-overrides"), preparePath("usr/share/lintian/overrides/zabra"));
  writeGzipped("usr/share/man/man1/zabra.1.gz", readText(sourceDir, "zabra.1"));
  writeGzipped(`${docDir}/NEWS.gz`, readText(root, "CHANGELOG.md"));
  const date = new Date().toUTCString().replace("GMT", "+0000");
  const changelog = [
    `zabra (${toDebianVersion(version)}) unstable; urgency=medium`,
    `  * Zabra ${version}. See NEWS.gz for the changes.`,
    ` -- ${maintainer}  ${date}\n`,
  ];
  writeGzipped(`${docDir}/changelog.gz`, changelog.join("\n\n"));
  const notices = [
    readText(root, "dist", "licences.txt"),
    `koffi\n\n${readText(root, "node_modules", "koffi", "LICENSE.txt")}`,
    readText(nodeLicense),
  ];
  writeGzipped(`${docDir}/third-party-notices.gz`, notices.join("\n---\n\n"));
}

/** Writes the files that the package installs. */
function writePackageFiles(stagingDir, inputs) {
  const { root, platform, program } = inputs;
  const deployDir = join(root, "deploy");
  const libDir = "usr/lib/zabra";
  const preparePath = (path) => {
    mkdirSync(dirname(join(stagingDir, path)), { recursive: true });
    return join(stagingDir, path);
  };
  cpSync(program, preparePath(`${libDir}/zabra`));
  symlinkSync("../lib/zabra/zabra", preparePath("usr/bin/zabra"));
  // The zk*.sh scripts expect the executable to be named zabra.js.
  symlinkSync("zabra", preparePath(`${libDir}/zabra.js`));
  for (const name of ["service", "zoo.cfg"])
    cpSync(join(deployDir, "debian", name), preparePath(`${libDir}/${name}`));
  for (const name of readdirSync(join(root, "dist", "bin")).filter((file) => file.endsWith(".sh")))
    cpSync(join(root, "dist", "bin", name), preparePath(`${libDir}/${name}`));
  for (const name of ["zkServer.sh", "zkCli.sh", "zkCleanup.sh"])
    symlinkSync(`../../../lib/zabra/${name}`, preparePath(`usr/share/zookeeper/bin/${name}`));
  writeSbom(preparePath(`${libDir}/zabra.cdx.json`), inputs.sbom);
  // Kerberos support requires koffi next to the single executable.
  for (const file of listKoffiFiles(platform))
    writeFileSync(
      preparePath(`${libDir}/node_modules/${file}`),
      readFileSync(join(root, "node_modules", file)),
    );

  const logbackConfig = readWithReplacements(join(deployDir, "logback.xml"), [
    [/^<!--.*?-->\n/s, ""],
    [/ref="CONSOLE"/, 'ref="ROLLINGFILE"'],
  ]);
  writeFileSync(preparePath(`${libDir}/logback.xml`), logbackConfig);
  const systemdUnit = readWithReplacements(join(deployDir, "zookeeper.service"), [
    [
      /^(#.*\n)+/,
      "# The configuration is /etc/zookeeper/conf/zoo.cfg, and variables are in /etc/default/zookeeper.\n",
    ],
    [/^ExecStart=.*/m, `ExecStart=/${libDir}/service start`],
    [/zabra status \S+/, `/${libDir}/service status`],
    [/^#.*\nEnvironmentFile=.*\n#.*\nExecStartPre=(.*\\\n)*.*\n/m, ""],
    // Remove StateDirectory and LogsDirectory, because postinst creates both directories. With these
    // directives, systemd would fail to start the service if either is a symbolic link, and would silently
    // recreate a missing dataDir or dataLogDir.
    [/^StateDirectory=.*\n(.*\n)*LogsDirectoryMode=.*\n/m, ""],
    [/^After=.*\n/m, "$&RequiresMountsFor=/var/lib/zookeeper /var/log/zookeeper\n"],
  ]);
  writeFileSync(preparePath("lib/systemd/system/zookeeper.service"), systemdUnit);
  writeDocumentation(preparePath, inputs);
}

/** Returns the control file with more fields, and with the dependencies that vary between Node versions. */
export function formatControl(root, fields, executable) {
  return readWithReplacements(join(root, "deploy", "debian", "control"), [
    [/\n/, () => `\n${fields}\n`],
    [/^Depends: .*/m, needsLibatomic(executable) ? "$&, libatomic1" : "$&"],
  ]);
}

/** Writes the package to `outputDir` and returns its file name. */
export function buildDebianPackage(outputDir, inputs) {
  const { root, version, platform, maintainer } = inputs;
  const controlFields = `Version: ${toDebianVersion(version)}\nArchitecture: ${architectures[platform]}\nMaintainer: ${maintainer}`;
  const name = `zabra_${version}_${architectures[platform]}.deb`;
  const stagingDir = mkdtempSync(join(tmpdir(), "zabra-deb-"));
  const runShell = (script) => execFileSync("sh", ["-ec", script], { cwd: stagingDir, encoding: "utf8" });
  try {
    writePackageFiles(stagingDir, inputs);
    const installedSizeKiB = Number.parseInt(runShell("du -sk ."));
    const checksums = runShell("find * -type f -exec md5sum {} +");
    const sourceDir = join(root, "deploy", "debian");
    for (const file of ["preinst", "postinst", "prerm", "postrm"])
      cpSync(join(sourceDir, file), join(stagingDir, "DEBIAN", file));
    const fields = `${controlFields}\nInstalled-Size: ${installedSizeKiB}`;
    const control = formatControl(root, fields, readFileSync(inputs.program));
    writeFileSync(join(stagingDir, "DEBIAN", "control"), control);
    writeFileSync(join(stagingDir, "DEBIAN", "md5sums"), checksums);
    runShell("chmod -R u+w,go=rX .");
    const args = ["--root-owner-group", "-Zxz", "-z2", "--build"];
    execFileSync("dpkg-deb", [...args, stagingDir, join(outputDir, name)], {
      stdio: ["ignore", "ignore", "pipe"],
    });
  } finally {
    rmSync(stagingDir, { recursive: true, force: true });
  }
  return name;
}
