// Makes the package for Debian and Ubuntu of the single file, the scripts of dist/bin and docs/deploy/debian.
import { execFileSync } from "node:child_process";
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

/** Debian's names of Node's platforms. */
export const architectures = { "linux-x64": "amd64", "linux-arm64": "arm64" };

/** Returns a text with other words in some places. Each must be there, so that a changed source is noticed. */
function changed(file, changes) {
  let text = readFileSync(file, "utf8");
  for (const [pattern, words] of changes) {
    if (!pattern.test(text)) throw new Error(`${file} has no ${pattern}, which the Debian package changes`);
    text = text.replace(pattern, words);
  }
  return text;
}

/** Writes the files that the package installs. */
function fill(folder, { root, platform, program, nodeLicence }) {
  const deploy = join(root, "docs", "deploy");
  const own = "usr/lib/zabra";
  const place = (path) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    return join(folder, path);
  };
  cpSync(program, place(`${own}/zabra`));
  symlinkSync("../lib/zabra/zabra", place("usr/bin/zabra"));
  // The scripts look for the program under this name.
  symlinkSync("zabra", place(`${own}/zabra.js`));
  for (const name of ["service", "zoo.cfg"]) cpSync(join(deploy, "debian", name), place(`${own}/${name}`));
  for (const name of readdirSync(join(root, "dist", "bin")).filter((file) => file.endsWith(".sh")))
    cpSync(join(root, "dist", "bin", name), place(`${own}/${name}`));
  for (const name of ["zkServer.sh", "zkCli.sh", "zkCleanup.sh"])
    symlinkSync(`/${own}/${name}`, place(`usr/share/zookeeper/bin/${name}`));
  // Kerberos needs it beside the single file.
  for (const name of ["koffi", `@koromix/koffi-${platform}`])
    cpSync(join(root, "node_modules", name), place(`${own}/node_modules/${name}`), { recursive: true });

  const logback = changed(join(deploy, "logback.xml"), [
    [/^<!--.*?-->\n/s, ""],
    [/ref="CONSOLE"/, 'ref="ROLLINGFILE"'],
  ]);
  writeFileSync(place(`${own}/logback.xml`), logback);
  const unit = changed(join(deploy, "zookeeper.service"), [
    [
      /^(#.*\n)+/,
      "# The configuration is /etc/zookeeper/conf/zoo.cfg, and variables stand in /etc/default/zookeeper.\n",
    ],
    [/^ExecStart=.*/m, `ExecStart=/${own}/service start`],
    [/zabra status \S+/, `/${own}/service status`],
    [/^#.*\nEnvironmentFile=.*\n/m, ""],
  ]);
  writeFileSync(place("lib/systemd/system/zookeeper.service"), unit);
  const licences = [join(root, "LICENSE"), join(root, "dist", "licences.txt"), nodeLicence];
  const texts = licences.map((file) => readFileSync(file, "utf8"));
  writeFileSync(place("usr/share/doc/zabra/copyright"), texts.join("\n---\n\n"));
}

/** Writes the package into the folder `target`, and returns the name of its file. */
export function makeDebianPackage(target, parts) {
  const { root, version, platform } = parts;
  // For dpkg, 1.0.0~rc.1 comes before 1.0.0, and 1.0.0-rc.1 after it.
  const fields = `Version: ${version.replace("-", "~")}\nArchitecture: ${architectures[platform]}`;
  const name = `zabra_${version}_${architectures[platform]}.deb`;
  const folder = mkdtempSync(join(tmpdir(), "zabra-deb-"));
  const inFolder = (script) => execFileSync("sh", ["-ec", script], { cwd: folder, encoding: "utf8" });
  try {
    fill(folder, parts);
    const kibibytes = Number.parseInt(inFolder("du -sk ."));
    const sums = inFolder("find * -type f -exec md5sum {} +");
    const source = join(root, "docs", "deploy", "debian");
    for (const file of ["preinst", "postinst", "prerm", "postrm", "triggers"])
      cpSync(join(source, file), join(folder, "DEBIAN", file));
    const control = changed(join(source, "control"), [[/\n/, `\n${fields}\nInstalled-Size: ${kibibytes}\n`]]);
    writeFileSync(join(folder, "DEBIAN", "control"), control);
    writeFileSync(join(folder, "DEBIAN", "md5sums"), sums);
    inFolder("chmod -R u+w,go=rX .");
    const options = ["--root-owner-group", "-Zxz", "-z2", "--build"];
    execFileSync("dpkg-deb", [...options, folder, join(target, name)], {
      stdio: ["ignore", "ignore", "pipe"],
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  return name;
}
