import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { comparable, runShellHere } from "../../support/shellRuns.ts";
import { fileURLToPath, join } from "../../support/portablePaths.ts";

const store = (name: string): string => fileURLToPath(new URL(`../../fixtures/tls/${name}`, import.meta.url));
const passwordFile = store("password.txt");

describe("zabra shell with TLS and authentication", () => {
  let server: StartedServer;
  let folder: string;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), "zabra-secure-"));
    server = await startServer({
      config: {
        secureClientPort: 0,
        "ssl.keyStore.location": store("server.p12"),
        "ssl.keyStore.passwordPath": passwordFile,
        "ssl.trustStore.location": store("trust.p12"),
        "ssl.trustStore.passwordPath": passwordFile,
        "sasl.user.bob": "secret",
        "fips-mode": false,
      },
    });
  });
  after(async () => {
    rmSync(folder, { recursive: true });
    await server.stop();
  });

  it("presents the client certificate configured in zkCli's client properties", async () => {
    const file = join(folder, "client.properties");
    writeFileSync(
      file,
      [
        "zookeeper.client.secure=true",
        `zookeeper.ssl.keyStore.location=${store("client.pem")}`,
        `zookeeper.ssl.trustStore.location=${store("trust.p12")}`,
        `zookeeper.ssl.trustStore.passwordPath=${passwordFile}`,
      ].join("\n"),
    );
    const words = ["-server", `localhost:${server.securePort}`, "-client-configuration", file, "whoami"];
    const run = comparable(await runShellHere(words));
    expect(run).to.include({ code: 0, err: "" });
    expect(run.out).to.include("\nx509: CN=zk client,");
  });

  it("authenticates with both the JAAS file and --auth", async () => {
    const file = join(folder, "jaas.conf");
    const module = "org.apache.zookeeper.server.auth.DigestLoginModule";
    writeFileSync(file, `Client { ${module} required username="bob" password="secret"; };`);
    const words = ["-server", server.connectString, `-Djava.security.auth.login.config=${file}`];
    const run = comparable(await runShellHere([...words, "--auth", "digest:ann:pw", "whoami"]));
    expect(run.out).to.include("sasl: bob\n").and.to.include("digest: ann\n");
  });
});
