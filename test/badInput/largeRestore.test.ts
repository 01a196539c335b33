import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { LimitedProgram } from "../support/program.ts";
import { createBody, RawClient } from "../support/rawClient.ts";
import { join } from "../support/portablePaths.ts";

const createType = 1;
const login = "super:secret";
/** A crash can leave a file full of zeros, which parses as a snapshot with millions of unnamed entries. */
const zeroBytes = 400 * 2 ** 20;

describe("a restore that does not fit in memory", function () {
  this.timeout(120_000);
  let folder = "";
  let program: LimitedProgram | null = null;
  let client: RawClient | null = null;

  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), "zabra-restore-"))));
  afterEach(async () => {
    client?.close();
    await program?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it("is rejected, and the server accepts sessions and creates immediately afterward", async () => {
    const digest = createHash("sha1").update(login).digest("base64");
    const lines = [
      `dataDir=${join(folder, "data")}`,
      "clientPort=0",
      "admin.serverPort=0",
      "admin.serverAddress=127.0.0.1",
      `DigestAuthenticationProvider.superDigest=super:${digest}`,
    ];
    writeFileSync(join(folder, "zoo.cfg"), `${lines.join("\n")}\n`);
    program = new LimitedProgram([join(folder, "zoo.cfg")], { java: "-Xmx96m" });
    const port = await program.ready;
    let url: string | undefined;
    while (url === undefined) {
      url = /AdminServer: (http:[^"]+)/.exec(program.lines.join("\n"))?.[1];
      await new Promise((resolve) => setImmediate(resolve));
    }
    const response = await fetch(`${url}/restore`, {
      method: "POST",
      headers: { authorization: `digest ${login}`, "content-type": "application/octet-stream" },
      body: gzipSync(Buffer.concat([Buffer.from("ZKSN\0\0\0\u0002"), Buffer.alloc(zeroBytes)]), { level: 1 }),
    });
    expect(await response.text()).to.match(/no memory for the restored tree/);
    client = await RawClient.open(port);
    expect(await client.connect()).to.equal(true);
    expect((await client.ask(1, createType, createBody("/a"))).err).to.equal(0);
  });
});
