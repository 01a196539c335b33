import { mkdir, mkdtemp, readdir, rename, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { createBody, int, RawClient, text } from "../support/rawClient.ts";
import { skipUnless } from "../support/platform.ts";

const createType = 1;
const existsType = 3;

describe("a server whose transaction log is on an unmounted disk", () => {
  let dataDir: string;
  let other: string;

  beforeEach(async () => {
    dataDir = await mkdtemp(join(tmpdir(), "zabra-unseen-"));
    other = join(dataDir, "other");
    await mkdir(other);
  });

  afterEach(() => rm(dataDir, { recursive: true, force: true }));

  /** Starts a server, sends one request and returns the error code of the reply. */
  async function ask(type: number, body: Buffer): Promise<number> {
    const server = await startServer({ dataDir });
    try {
      const client = await RawClient.open(server.port);
      await client.connect(60_000);
      const { err } = await client.ask(1, type, body);
      client.close();
      return err;
    } finally {
      await server.stop();
    }
  }

  it("fails to start and names the missing file, then recovers once the disk is mounted", async function () {
    skipUnless(this, "symlinks");
    const folder = join(dataDir, "version-2");
    expect(await ask(createType, createBody("/one"))).to.equal(0);
    await rename(join(folder, "log.1"), join(other, "log.1"));
    await symlink(join(other, "log.1"), join(folder, "log.1"));
    await rename(other, `${other}.unmounted`);
    const before = await readdir(folder);
    const refusal: unknown = await startServer({ dataDir }).catch((error: unknown) => error);
    expect(refusal).to.be.an("error").with.property("exitCode", 3);
    expect(String(refusal)).to.include(`${join(folder, "log.1")} is listed in its folder but does not exist`);
    expect(await readdir(folder)).to.deep.equal(before);
    await rename(`${other}.unmounted`, other);
    expect(await ask(existsType, Buffer.concat([text("/one"), int(0).subarray(0, 1)]))).to.equal(0);
  });
});
