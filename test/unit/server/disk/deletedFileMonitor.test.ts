import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { DeletedFileMonitor } from "../../../../src/server/disk/deletedFileMonitor.ts";
import { createLog } from "../../../../src/server/log/logger.ts";

describe("DeletedFileMonitor", () => {
  for (const isMounted of [true, false])
    it(`${isMounted ? "replaces files on a mounted" : "writes nothing under an unmounted"} volume`, async () => {
      const dir = mkdtempSync(join(tmpdir(), "zabra-monitor-"));
      let isReplaced = false;
      const log = createLog({ level: "silent", terminal: false });
      const monitor = new DeletedFileMonitor(() => Promise.resolve((isReplaced = true)), [dir], true, log);
      monitor.start(60_000, () => (isMounted ? undefined : dir));
      monitor.stop();
      await monitor.checkAtShutdown();
      const hasDir = existsSync(join(dir, "version-2"));
      rmSync(dir, { recursive: true });
      expect([isReplaced, hasDir]).to.deep.equal([isMounted, isMounted]);
    });
});
