import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { programWords } from "../../support/programWords.ts";
import { fileURLToPath, join } from "../../support/portablePaths.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));

interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function zabra(...args: string[]): Promise<Outcome> {
  const env = { PATH: process.env["PATH"] };
  return new Promise((resolve) => {
    execFile(process.execPath, [...programWords, ...args], { cwd: root, env }, (error, stdout, stderr) => {
      resolve({ code: typeof error?.code === "number" ? error.code : 0, stdout, stderr });
    });
  });
}

describe("the zabra command", function () {
  this.timeout(20_000);
  let folder = "";
  let file = "";

  before(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-cli-"));
    file = join(folder, "zoo.cfg");
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  it("prints warnings and exits with code 0 for a valid configuration", async () => {
    writeFileSync(file, `dataDir=${folder}/data\nclientPort=2181\ntickTimee=1\n`);
    const { code, stdout, stderr } = await zabra(file, "--check-config");
    expect({ code, stderr }).to.deep.equal({ code: 0, stderr: "" });
    expect(stdout).to.match(/^warn: .*zoo\.cfg line 3: unknown key tickTimee.*\n$/);
  });

  it("prints one line and exits with code 2 for an invalid configuration", async () => {
    writeFileSync(file, `dataDir=${folder}/data\nclientPort=2181\ntickTime=soon\n`);
    const { code, stdout, stderr } = await zabra(file, "--check-config");
    expect({ code, stdout }).to.deep.equal({ code: 2, stdout: "" });
    expect(stderr).to.match(
      /^zabra: .*zoo\.cfg line 3: tickTime=soon: must be a 32-bit whole number; for more: zabra doctor .*zoo\.cfg\n$/,
    );
  });

  describe("--check-config opens the same files as a real start", () => {
    const tls = fileURLToPath(new URL("../../fixtures/tls/", import.meta.url));
    /** Returns the configuration of an ensemble member with its own data directory. */
    const member = (more: string): string => {
      mkdirSync(join(folder, "member"), { recursive: true });
      writeFileSync(join(folder, "member", "myid"), "1");
      const servers = [1, 2, 3].map((sid) => `server.${sid}=127.0.0.1:${sid * 2}:${sid * 2 + 1}\n`).join("");
      return `dataDir=${folder}/member\ninitLimit=5\nsyncLimit=5\n${servers}${more}`;
    };
    const stores = (keyStore: string, more = ""): string =>
      `secureClientPort=0\nssl.keyStore.location=${keyStore}\nssl.trustStore.location=${tls}ca.pem\n${more}`;
    const cases: [string, () => string, RegExp][] = [
      ["a key store that is missing", () => stores("/no/such.pem"), /ssl\.keyStore\.location=.*ENOENT/],
      [
        "a wrong password",
        () => stores(`${tls}server.p12`, "ssl.keyStore.password=wrong"),
        /server\.p12: .*password/,
      ],
      [
        "a missing password file",
        () => stores(`${tls}server.p12`, "ssl.keyStore.passwordPath=/no/pw"),
        /passwordPath=\/no\/pw/,
      ],
      [
        "a trust store of another kind",
        () => stores(`${tls}server.pem`, `ssl.trustStore.type=JKS`),
        /trustStore\.type=PEM/,
      ],
      [
        "port unification",
        () => `client.portUnification=true\nssl.keyStore.location=${tls}ca.pem`,
        /no private key/,
      ],
      [
        "TLS between servers",
        () => member(`sslQuorum=true\nssl.quorum.keyStore.location=${tls}ca.pem`),
        /ssl\.quorum\.keyStore\.location=.*no private key/,
      ],
      [
        "a JAAS file",
        () => `java.security.auth.login.config=${folder}/none`,
        /login\.config: cannot read .*none/,
      ],
    ];
    for (const [name, text, message] of cases) {
      it(name, async () => {
        writeFileSync(file, `dataDir=${folder}/untouched\nclientPort=0\n${text()}\n`);
        const { code, stderr } = await zabra(file, "--check-config");
        expect(code).to.equal(2);
        expect(stderr)
          .to.match(message)
          .and.match(/^zabra: .*\n$/);
        const start = await zabra(file, "-Dzookeeper.log.level=fatal");
        expect(start.code, "a start").to.equal(2);
        const { msg } = JSON.parse(start.stdout) as { msg: string };
        expect(`zabra: ${msg.replace("the server could not start: ", "")}\n`).to.equal(stderr);
        expect(existsSync(join(folder, "untouched"))).to.equal(false);
      });
    }

    it("prints key store and trust store warnings and does not need a free port", async () => {
      const holder = createServer().listen(0, "127.0.0.1");
      await once(holder, "listening");
      const { port } = holder.address() as AddressInfo;
      const ports = `clientPortAddress=127.0.0.1\nclientPort=${port}\nsecureClientPort=0`;
      writeFileSync(file, `dataDir=${folder}/untouched\n${ports}\nssl.keyStore.location=${tls}server.pem\n`);
      const { code, stdout, stderr } = await zabra(file, "--check-config");
      holder.close();
      expect({ code, stderr }).to.deep.equal({ code: 0, stderr: "" });
      expect(stdout).to.match(/^warn: ssl\.trustStore\.location is not set/m);
      expect(existsSync(join(folder, "untouched"))).to.equal(false);
    });

    it("does not open stores that no port uses", async () => {
      writeFileSync(file, `dataDir=${folder}/untouched\nclientPort=2181\nssl.keyStore.location=/none.pem\n`);
      expect((await zabra(file, "--check-config")).code).to.equal(0);
    });
  });

  it("uses different exit codes for corrupt data and for a port that is in use", async () => {
    const holder = createServer().listen(0, "127.0.0.1");
    await once(holder, "listening");
    const { port } = holder.address() as AddressInfo;
    const data = join(folder, "damaged");
    mkdirSync(join(data, "version-2"), { recursive: true });
    writeFileSync(join(data, "version-2", "snapshot.5"), "no snapshot");
    const damaged = await zabra("--port", "0", "--data-dir", data);
    const taken = await zabra("--port", String(port), "--memory");
    holder.close();
    expect([damaged.code, taken.code]).to.deep.equal([21, 1]);
    expect(damaged.stdout).to.contain("snapshot.5");
    expect(taken.stdout).to.contain("stop what uses the port");
    expect(damaged.stdout + taken.stdout).not.to.contain('"stack"');
  });

  for (const alias of ["start", "serve"])
    it(`accepts ${alias} before the server arguments`, async () => {
      writeFileSync(file, `dataDir=${folder}/data\nclientPort=2345\n`);
      for (const words of [[file], ["--memory", "--port", "2345"], ["2345", `${folder}/data`]]) {
        const { code, stdout, stderr } = await zabra(alias, ...words, "--print-config");
        expect([code, stderr]).to.deep.equal([0, ""]);
        expect(stdout).to.contain("clientPort=2345");
      }
    });

  it("explains an argument that is neither a command nor a file", async () => {
    const [typo, stop] = await Promise.all([zabra("docter"), zabra("stop")]);
    expect([typo.code, stop.code]).to.deep.equal([2, 2]);
    expect(typo.stderr).to.match(/^zabra: docter is neither a command nor a file; run zabra --help/);
    expect(stop.stderr).to.contain("zkServer.sh stop");
  });

  it("prints each value with its origin and redacts secrets", async () => {
    writeFileSync(
      file,
      `dataDir=${folder}/data\nclientPort=2181\nssl.keyStore.location=/k\nssl.keyStore.password=geheim\n`,
    );
    const { code, stdout } = await zabra(file, "--print-config", "-Dzookeeper.maxCnxns=9");
    expect(code).to.equal(0);
    const lines = stdout.split("\n");
    expect(lines).to.include(`clientPort=2181  # ${file} line 2`);
    expect(lines).to.include("maxCnxns=9  # -Dzookeeper.maxCnxns in the arguments");
    expect(lines).to.include("tickTime=3000  # default");
    expect(lines).to.include(`ssl.keyStore.password=******  # ${file} line 4`);
    expect(stdout).not.to.contain("geheim");
  });

  it("exits with code 2 for an unknown option", async () => {
    const { code, stderr } = await zabra("--bogus");
    expect(code).to.equal(2);
    expect(stderr).to.contain("--bogus");
  });

  it("exits with code 2 if a health check has no valid target", async () => {
    for (const words of [["--nonsense"], ["--port", "x"], ["nowhere.cfg"], ["1", "2", "3", "4", "5"]]) {
      const { code, stdout, stderr } = await zabra("healthcheck", ...words);
      expect([code, stdout], stderr).to.deep.equal([2, ""]);
      expect(stderr).to.match(/^(error|zabra): /);
    }
  });

  it("prints the help and the version and exits with code 0", async () => {
    const [help, version] = await Promise.all([zabra("--help"), zabra("--version")]);
    expect([help.code, version.code]).to.deep.equal([0, 0]);
    expect(help.stdout).to.contain("--data-dir");
    expect(version.stdout).to.match(/^zabra \d+\.\d+\.\d+ /);
  });
});
