import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { waitFor } from "../harness/poll.ts";
import { createRecordingLogger } from "../harness/recordingLogger.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";

const guidePath = "docs/troubleshooting.md";
const guide = readFileSync(new URL(`../../${guidePath}`, import.meta.url), "utf8");

describe("the example of an expired session in the troubleshooting guide", function () {
  this.timeout(60_000);

  it("logs the documented fields and cause", async () => {
    const args = /^zabra shell (.* \/expiry-demo)/m.exec(guide)?.[1].split(" ") ?? [];
    const documented = JSON.parse(/```json([^`]+)```/.exec(guide)?.[1] ?? "") as Record<string, unknown>;
    const entries: Record<string, unknown>[] = [];
    const info = (fields: unknown, msg?: unknown): void => void entries.push({ ...Object(fields), msg });
    // The server shortens the example's session timeout, so that the test waits less.
    const config = { tickTime: 100, maxSessionTimeout: 2000 };
    const server = await startServer({ config, log: { ...createRecordingLogger([]), info } });
    try {
      await promisify(execFile)(process.execPath, [
        ...zabraArgs,
        "shell",
        "--server",
        server.connectString,
        ...args,
      ]);
      const entry = await waitFor(
        "the session did not expire",
        () => entries.find(({ msg }) => msg === documented["msg"]),
        {
          timeoutMs: Infinity,
          intervalMs: 50,
        },
      );
      expect(entry).to.include.keys(Object.keys(documented));
      expect(entry).to.include({ connection: documented["connection"], cause: documented["cause"] });
    } finally {
      await server.stop();
    }
  });
});
