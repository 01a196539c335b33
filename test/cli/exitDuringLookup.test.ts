import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { skipUnless } from "../harness/platform.ts";

const signalsUrl = new URL("../../src/cli/signals.ts", import.meta.url).href;

describe("a command that ends during a DNS lookup", () => {
  it("exits with its own code without waiting for the lookup", function () {
    skipUnless(this, "linux");
    this.timeout(60_000);
    const dir = mkdtempSync(join(tmpdir(), "zabra-exit-"));
    const fifo = join(dir, "fifo");
    execFileSync("mkfifo", [fifo]);
    // Opening the FIFO blocks the only thread of the pool, like a name server that does not respond.
    const script = `
      import { lookup } from "node:dns";
      import { open } from "node:fs";
      import { runAndExit } from ${JSON.stringify(signalsUrl)};
      open(${JSON.stringify(fifo)}, () => undefined);
      lookup("localhost", () => undefined);
      await runAndExit(async () => (console.log("done"), 7));`;
    const { status, stdout } = spawnSync(
      process.execPath,
      ["--import=tsx", "--input-type=module", "--eval", script],
      {
        env: { ...process.env, UV_THREADPOOL_SIZE: "1", UV_USE_IO_URING: "0" },
        encoding: "utf8",
        timeout: 30_000,
        killSignal: "SIGKILL",
      },
    );
    rmSync(dir, { recursive: true });
    expect([status, stdout]).to.deep.equal([7, "done\n"]);
  });
});
