import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { notifySystemd } from "../../../../src/cli/serve/systemdNotify.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { createRecordingLogger } from "../../../harness/recordingLogger.ts";

describe("notifySystemd", () => {
  before(function () {
    skipUnless(this, "posix");
  });
  let dir = "";

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-notify-"));
    const scriptPath = join(dir, "systemd-notify");
    writeFileSync(scriptPath, '#!/bin/sh\necho "$1 $NOTIFY_SOCKET" >"${0%/*}/told"\nexit "$CODE"\n');
    chmodSync(scriptPath, 0o755);
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  it("runs systemd-notify --ready", async () => {
    const lines: string[] = [];
    await notifySystemd(createRecordingLogger(lines), { PATH: dir, NOTIFY_SOCKET: "/run/n", CODE: "0" });
    expect(readFileSync(join(dir, "told"), "utf8")).to.equal("--ready /run/n\n");
    expect(lines).to.deep.equal([]);
  });

  it("does nothing if NOTIFY_SOCKET is not set", async () => {
    await notifySystemd(createRecordingLogger([]), { PATH: dir });
    expect(existsSync(join(dir, "told"))).to.equal(false);
  });

  for (const [name, env] of [
    ["is missing", { PATH: "/nowhere" }],
    ["fails", { CODE: "1" }],
  ] as const) {
    it(`warns if systemd-notify ${name}`, async () => {
      const lines: string[] = [];
      await notifySystemd(createRecordingLogger(lines), { PATH: dir, NOTIFY_SOCKET: "/run/n", ...env });
      expect(lines.join()).to.match(/set Type=exec/);
    });
  }
});
