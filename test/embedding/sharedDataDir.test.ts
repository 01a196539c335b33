import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { skipUnless } from "../harness/platform.ts";
import { encodeCreateBody, Op, RawClient } from "../harness/rawClient.ts";

function readDataFiles(dataDir: string): Record<string, string> {
  const names = readdirSync(join(dataDir, "version-2")).sort();
  return Object.fromEntries(
    names.map((name) => [name, readFileSync(join(dataDir, "version-2", name), "base64")]),
  );
}

async function getRejection(promise: Promise<unknown>): Promise<Error & { exitCode?: number }> {
  try {
    await promise;
  } catch (error) {
    if (error instanceof Error) return error;
  }
  throw new Error("expected the promise to reject");
}

describe("a second server on the same data directory", () => {
  const dataDir = mkdtempSync(join(tmpdir(), "zabra-shared-"));
  after(() => rmSync(dataDir, { recursive: true, force: true }));

  it("fails to start and leaves the data files unchanged", async () => {
    const firstServer = await startServer({ dataDir });
    const client = await RawClient.open(firstServer.port);
    await client.connect();
    expect((await client.request(1, Op.create, encodeCreateBody("/a"))).err).to.equal(0);
    const initialFiles = readDataFiles(dataDir);
    const error = await getRejection(startServer({ dataDir }));
    expect(error.message).to.include(dataDir).and.to.include("in use");
    expect(error.exitCode).to.equal(3);
    expect(readDataFiles(dataDir)).to.deep.equal(initialFiles);
    expect((await client.request(2, Op.create, encodeCreateBody("/b"))).err).to.equal(0);
    client.close();
    await firstServer.stop();
    const restartedServer = await startServer({ dataDir });
    await restartedServer.stop();
  });

  it("fails to start even if the directory is reached through a symlink", async function () {
    skipUnless(this, "symlinks");
    const baseDir = mkdtempSync(join(tmpdir(), "zabra-links-"));
    const link = join(baseDir, "link");
    mkdirSync(join(baseDir, "real"));
    symlinkSync(join(baseDir, "real"), link);
    const firstServer = await startServer({ dataDir: join(link, "new", "data") });
    for (const dataDirPath of [join(link, "new", "data"), join(baseDir, "real", "new", "data")]) {
      const error = await getRejection(startServer({ dataDir: dataDirPath }));
      expect(error.message).to.include("in use by another server");
    }
    await firstServer.stop();
    rmSync(baseDir, { recursive: true });
  });

  it("leaves a torn log tail untouched if startup fails because the port is in use", async () => {
    const firstServer = await startServer();
    const tornDataDir = mkdtempSync(join(tmpdir(), "zabra-torn-"));
    const goldenDir = new URL("../golden/disk/damaged_torn_padded/data/", import.meta.url);
    cpSync(goldenDir, tornDataDir, { recursive: true });
    const initialFiles = readDataFiles(tornDataDir);
    const error = await getRejection(startServer({ dataDir: tornDataDir, port: firstServer.port }));
    expect(error.message).to.include(String(firstServer.port));
    expect(readDataFiles(tornDataDir)).to.deep.equal(initialFiles);
    rmSync(tornDataDir, { recursive: true });
    await firstServer.stop();
  });
});
