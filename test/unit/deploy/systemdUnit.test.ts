import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { skipUnless } from "../../harness/platform.ts";

const unitFile = readFileSync(new URL("../../../deploy/zookeeper.service", import.meta.url), "utf8");

/** Returns the effective value of a directive. The last assignment in the file wins. */
function getDirective(key: string): string | undefined {
  return [...unitFile.matchAll(new RegExp(`^${key}=(.*)$`, "gm"))].at(-1)?.[1];
}

describe("the systemd unit", () => {
  it("does not enable sandboxing options that could hide or delete a data directory", () => {
    expect([getDirective("PrivateTmp"), getDirective("ProtectHome")]).to.deep.equal(["no", "no"]);
    expect(getDirective("ProtectSystem")).to.equal("no");
    // RemoveIPC deletes the user's files in /dev/shm.
    expect(getDirective("RemoveIPC")).to.equal(undefined);
  });

  it("fails if systemd would skip options in the environment file", function () {
    skipUnless(this, "posix");
    const dir = mkdtempSync(join(tmpdir(), "zabra-unit-"));
    const file = join(dir, "zookeeper");
    const script = (/^ExecStartPre=.* -c '([^']*)'/m.exec(unitFile)?.[1] ?? "")
      .replaceAll("$$", "$")
      .replace("/etc/default/zookeeper", file);
    const check = (): string => {
      const { status, stdout } = spawnSync("sh", ["-c", script], { encoding: "utf8" });
      return `${status} ${stdout}`;
    };
    try {
      expect(check()).to.equal("0 ");
      symlinkSync("target", file);
      expect(check()).to.match(/^2 .* is a link to a missing file/);
      writeFileSync(file, "export JAVA_HOME=/x\nJVMFLAGS=-Da=b\n");
      expect(check()).to.equal("0 ");
      for (const line of ["export JVMFLAGS=-Da=b", ". /etc/security.env"]) {
        writeFileSync(file, `# note\n${line}\n`);
        expect(check()).to.match(/^2 .* line 2: systemd ignores/);
      }
    } finally {
      rmSync(dir, { recursive: true });
    }
  });

  it("of the Debian package fails if the options in the environment file would be lost", function () {
    skipUnless(this, "posix");
    const dir = mkdtempSync(join(tmpdir(), "zabra-unit-"));
    const file = join(dir, "zookeeper");
    const script = readFileSync(new URL("../../../deploy/debian/service", import.meta.url), "utf8")
      .replaceAll("/etc/default/zookeeper", file)
      .replaceAll("/etc/zookeeper", dir + "/conf")
      .replaceAll("exec /usr/lib/zabra/zabra", "true");
    const start = (): string => {
      const { status, stderr } = spawnSync("sh", ["-c", script, "service", "start"], { encoding: "utf8" });
      return `${status} ${stderr}`;
    };
    try {
      symlinkSync("target", file);
      expect(start()).to.match(/^2 .* the link's target is missing/);
      writeFileSync(file, '\nJAVA_OPTS="-Xmx1g -Da=hunter2"\n');
      expect(start()).to.equal("0 ");
      writeFileSync(file, "\nJAVA_OPTS=-Xmx1g -Da=hunter2\n");
      expect(start())
        .to.match(/^2 .* line 2: a command/)
        .and.not.include("hunter2");
    } finally {
      rmSync(dir, { recursive: true });
    }
  });

  it("sets the syslog identifier for journal entries", () => {
    expect(getDirective("SyslogIdentifier")).to.equal("zookeeper");
  });
});
