import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { commands } from "../../../src/cli/arguments/commandTable.ts";
import { parseArguments } from "../../../src/cli/arguments/parser.ts";
import { buildConnectOptions } from "../../../src/cli/connection/openConnection.ts";
import { toConnectionArgs } from "../../../src/cli/connection/options.ts";
import { fileURLToPath, join } from "../../harness/portablePaths.ts";

describe("buildConnectOptions", () => {
  let tempDir: string;
  beforeEach(() => (tempDir = mkdtempSync(join(tmpdir(), "zabra-tools-"))));
  afterEach(() => rmSync(tempDir, { recursive: true }));

  const writeTempFile = (name: string, text: string | Uint8Array): string => {
    writeFileSync(join(tempDir, name), text);
    return join(tempDir, name);
  };
  const parseOptions = (...args: string[]) =>
    buildConnectOptions(toConnectionArgs(parseArguments(commands.export, args).tokens));

  it("configures TLS from a zkCli -client-configuration file", () => {
    const caFile = fileURLToPath(new URL("../../fixtures/tls/ca.pem", import.meta.url));
    const propertiesFile = writeTempFile(
      "client.properties",
      `zookeeper.client.secure=true\nzookeeper.ssl.trustStore.location=${caFile}\nzookeeper.ssl.hostnameVerification=false\n`,
    );
    const { tls } = parseOptions("-client-configuration", propertiesFile);
    expect(tls).to.have.property("anyName", true);
    expect(tls).to.have.property("ca").that.has.length(1);
    expect(parseOptions("-Dzookeeper.client.secure=false").tls).to.equal(undefined);
  });

  it("rejects a TLS switch that is neither true nor false", () => {
    for (const name of ["zookeeper.client.secure", "zookeeper.ssl.hostnameVerification"]) {
      const file = writeTempFile("client.properties", `zookeeper.client.secure=true\n${name}=true # note`);
      expect(() => parseOptions("-client-configuration", file)).to.throw(
        `${name} is "true # note"; use true`,
      );
    }
  });

  it("rejects undecodable bytes outside comments", () => {
    const file = writeTempFile("latin1", Buffer.from("# é\ndigest:b:é\n", "latin1"));
    for (const option of ["--auth-file", "-client-configuration"])
      expect(() => parseOptions(option, file)).to.throw(/latin1 line 2 contains .*; save the file as UTF-8$/);
  });

  it("reads credentials from --auth, --auth-file and the JAAS file", () => {
    const authFile = writeTempFile("logins", "\ufeff# who we are\r\n \r\ndigest:b:secret \r\n");
    const jaas = writeTempFile(
      "jaas",
      'Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="u" password="p"; };',
    );
    const { auth, sasl } = parseOptions(
      "--auth",
      "digest:a:b:c",
      "--auth-file",
      authFile,
      `-Djava.security.auth.login.config=${jaas}`,
    );
    expect(auth).to.deep.equal([
      { scheme: "digest", auth: "a:b:c" },
      { scheme: "digest", auth: "b:secret" },
    ]);
    expect(sasl).to.deep.equal({ username: "u", password: "p" });
  });

  it("configures Kerberos from command-line options or the JAAS file", () => {
    const jaas = (options: string): string =>
      `-Djava.security.auth.login.config=${writeTempFile("krb", `Client { com.sun.security.auth.module.Krb5LoginModule required ${options}; };`)}`;
    const parseKerberosOptions = (...args: string[]) => parseOptions(...args).kerberos;
    expect(parseKerberosOptions()).to.equal(undefined);
    expect(parseKerberosOptions("--kerberos")).to.deep.equal({});
    expect(
      parseKerberosOptions("--keytab", "k", "--principal", "app", "--server-principal", "zk/_HOST"),
    ).to.deep.equal({
      keyTab: "k",
      principal: "app",
      serverPrincipal: "zk/_HOST",
    });
    expect(
      parseKerberosOptions(jaas("useTicketCache=true"), "-Dzookeeper.sasl.client.username=zk"),
    ).to.deep.equal({
      service: "zk",
    });
    expect(
      parseKerberosOptions(jaas('useKeyTab=true keyTab="k" principal="app"'), "-Dzookeeper.server.realm=R"),
    ).to.deep.equal({ keyTab: "k", principal: "app", serverPrincipal: "zookeeper/_HOST@R" });
    expect(() => parseKerberosOptions(jaas("debug=true"))).to.throw(
      "line 1: Client: no source of Kerberos credentials is configured; add useTicketCache=true",
    );
    expect(() => parseKerberosOptions("--server-principal", "zk/a")).to.throw(
      "--server-principal requires Kerberos authentication",
    );
  });

  it("rejects an unreadable configuration file or invalid TLS and authentication options", () => {
    expect(() => parseOptions("-client-configuration", join(tempDir, "none"))).to.throw(
      `client configuration file ${join(tempDir, "none")} cannot be read (ENOENT)`,
    );
    expect(() => parseOptions("--cert", "x")).to.throw("--cert and --key must be used together");
    expect(() => parseOptions("--auth", "secret")).to.throw(
      /^credentials are missing a scheme; use the format digest:bob:secret$/,
    );
  });
});
