import { mkdir, mkdtemp, readdir, rename, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { skipUnless } from "../harness/platform.ts";
import { encodeCreateBody, encodeInt, encodeString, RawClient } from "../harness/rawClient.ts";

const createOpCode = 1;
const existsOpCode = 3;

describe("a server whose transaction log is on an unmounted disk", () => {
  let dataDir: string;
  let mountDir: string;

  beforeEach(async () => {
    dataDir = await mkdtemp(join(tmpdir(), "zabra-unseen-"));
    mountDir = join(dataDir, "other");
    await mkdir(mountDir);
  });

  afterEach(() => rm(dataDir, { recursive: true, force: true }));

  /** Starts a server, sends one request and returns the error code of the reply. */
  async function startAndRequest(type: number, body: Buffer): Promise<number> {
    const server = await startServer({ dataDir });
    try {
      const client = await RawClient.open(server.port);
      await client.connect(60_000);
      const { err } = await client.request(1, type, body);
      client.close();
      return err;
    } finally {
      await server.stop();
    }
  }

  it("refuses to start until the disk is mounted", async function () {
    skipUnless(this, "symlinks");
    const versionDir = join(dataDir, "version-2");
    expect(await startAndRequest(createOpCode, encodeCreateBody("/one"))).to.equal(0);
    await rename(join(versionDir, "log.1"), join(mountDir, "log.1"));
    await symlink(join(mountDir, "log.1"), join(versionDir, "log.1"));
    await rename(mountDir, `${mountDir}.unmounted`);
    const initialFiles = await readdir(versionDir);
    const startupError: unknown = await startServer({ dataDir }).catch((error: unknown) => error);
    expect(startupError).to.be.an("error").with.property("exitCode", 3);
    expect(String(startupError)).to.include(
      `${join(versionDir, "log.1")} is listed in its directory but leads to no file`,
    );
    expect(await readdir(versionDir)).to.deep.equal(initialFiles);
    await rename(`${mountDir}.unmounted`, mountDir);
    expect(
      await startAndRequest(existsOpCode, Buffer.concat([encodeString("/one"), encodeInt(0).subarray(0, 1)])),
    ).to.equal(0);
  });
});
