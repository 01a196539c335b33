import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { ReplicasFile } from "../../src/cli/scaling/replicasFile.ts";
import { readUserFileAsync } from "../../src/node/textFile.ts";
import { fetchUrl } from "../../src/server/tls/revocation/fetchUrl.ts";
import { findFreePort } from "../harness/freePorts.ts";
import { skipUnless } from "../harness/platform.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";

const endless = "/dev/zero";

describe("an endless input file", function () {
  this.timeout(120_000);
  let dir: string;
  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-oversized-"));
    mkdirSync(join(dir, "data"));
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  /** Runs `zabra` with an endless pipe as its input, and with limits on its memory and CPU time. */
  const run = (args: readonly string[]): Promise<string> =>
    new Promise((resolve) => {
      const script = 'ulimit -d 600000; ulimit -t 30; ulimit -c 0; yes | "$@" 2>&1';
      execFile(
        "sh",
        ["-c", script, "-", process.execPath, ...zabraArgs, ...args],
        { cwd: dir, maxBuffer: 2 ** 24 },
        (_, stdout) => resolve(stdout),
      );
    });
  const checkConfig = async (settings: string, ...args: string[]): Promise<string> => {
    const ports = `clientPortAddress=127.0.0.1\nclientPort=${await findFreePort()}\nadmin.enableServer=false`;
    writeFileSync(join(dir, "zoo.cfg"), `dataDir=${dir}/data\n${ports}\n${settings}\n`);
    return run(["--check-config", "zoo.cfg", ...args]);
  };
  const tls =
    "client.portUnification=true\nssl.clientAuth=none\nssl.keyStore.type=PKCS12\nssl.trustStore.type=PKCS12\nssl.keyStore.location";
  const keyStore = join(process.cwd(), "test/fixtures/tls/server.p12");

  for (const file of [endless, "/dev/stdin"])
    it(`is rejected as zoo.cfg: ${file}`, async () => {
      expect(await run(["--check-config", file])).to.include("size limit of 1 MiB");
    });

  for (const [settings, limit] of [
    ["dynamicConfigFile=", 1],
    ["java.security.auth.login.config=", 8],
    [`${tls}=`, 8],
    [`${tls}=${keyStore}\nssl.keyStore.passwordPath=`, 8],
    [`${tls}=${keyStore}\nssl.keyStore.password=changeit\nssl.trustStore.location=`, 8],
  ] as const)
    it(`is rejected as ${settings.split("\n").at(-1)}`, async () => {
      expect(await checkConfig(`${settings}${endless}`)).to.include(`size limit of ${limit} MiB`);
    });

  for (const name of ["data/myid", "logback.xml", "java.env"])
    it(`is rejected as ${name}`, async () => {
      symlinkSync(endless, join(dir, name));
      expect(await checkConfig("")).to.include("size limit of 8 MiB");
    });

  it("is rejected as a JVM argument file", async () => {
    writeFileSync(join(dir, "java.env"), `SERVER_JVMFLAGS=@${endless}`);
    expect(await checkConfig("")).to.include("size limit of 8 MiB");
  });

  for (const options of [["--auth-file"], ["--ca"], ["--key", endless, "--cert"], ["--client-configuration"]])
    it(`is rejected as ${options.at(-1)}`, async () => {
      const server = ["--server", `127.0.0.1:${await findFreePort()}`];
      expect(await run(["ls", "/", ...server, ...options, endless])).to.include("size limit of 8 MiB");
    });

  it("is rejected as a replicas file", async () => {
    expect(await new ReplicasFile(endless, 3).getReplicas([]).catch(String)).to.include(
      "size limit of 8 MiB",
    );
  });

  it("is rejected as a CRL", async () => {
    expect(await fetchUrl(`file://${endless}`).catch(String)).to.include("size limit of 200000000 bytes");
  });

  it("is distinguished from a file of exactly the maximum size", async () => {
    writeFileSync(join(dir, "file"), "abc");
    expect(String(await readUserFileAsync(join(dir, "file"), 3))).to.equal("abc");
    expect(await readUserFileAsync(join(dir, "file"), 2).catch(String)).to.include("size limit of 2 bytes");
  });

  it("does not include a zoo.cfg with 10,000 unknown keys, which loads within the limits", async () => {
    const output = await checkConfig(
      Array.from({ length: 10_000 }, (_, i) => `someUnknownKey${i}=x`).join("\n"),
      "--print-config",
    );
    expect(output).to.include("unknown setting someUnknownKey9999");
  });
});
