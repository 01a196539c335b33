import { expect } from "chai";
import { redactConfig, redactValue } from "../../../../src/server/admin/responseRedaction.ts";
import { AdminTestServer } from "./adminServer.ts";

describe("secret redaction in AdminServer responses", () => {
  it("redacts secrets in every properties file syntax, including comments", () => {
    const lines = [
      "ssl.keyStore.password=planted",
      "  ssl.trustStore.password : planted",
      "ssl.quorum.keyStore.password planted",
      "sasl.user.alice=planted",
      "DigestAuthenticationProvider.superDigest=\\\n  super:planted",
      "#ssl.keyStore.password=planted",
      "! old: superPassword=planted",
      "ssl.keyStore.passw\\u006frd=planted",
      "mySecret=planted\\",
    ];
    const redacted = redactConfig(lines.join("\n"));
    expect(redacted).to.not.include("planted");
    expect(redacted.match(/\*\*\*/g)).to.have.length(lines.length);
  });

  it("leaves non-secret settings and comments unchanged", () => {
    const text =
      "# a comment\r\n\ntickTime = 2000\r\nssl.keyStore.passwordPath=/run/pw\ndataDir=/a\\\n/b\n# \\u00\n";
    expect(redactConfig(text)).to.equal(text);
    expect(redactValue("zookeeper.ssl.keyStore.passwordPath", "/run/pw")).to.equal("/run/pw");
  });

  it("keeps secrets out of every response from a running server", async () => {
    const server = await AdminTestServer.start([
      "ssl.keyStore.password=planted",
      "DigestAuthenticationProvider.superDigest=planted:lK75jTNcA+U9vtVEw5vB51mj/w4=",
      "sasl.user.alice=planted",
      "snapCount=77777",
    ]);
    try {
      const commandList = (await server.request("/commands")).body;
      const paths = Array.from(commandList.matchAll(/href="([^"]+)"/g), ([, path]) => path);
      const responses = await Promise.all(paths.map((path) => server.request(path)));
      const allBodies = responses.map(({ body }) => body).join("");
      expect(allBodies).to.not.include("planted");
      expect(allBodies)
        .to.include('"zookeeper.ssl.keyStore.password" : "***"')
        .and.include("snapCount=77777\\n");
    } finally {
      await server.stop();
    }
  });
});
