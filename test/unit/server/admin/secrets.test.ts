import { expect } from "chai";
import { shownValue, withoutSecrets } from "../../../../src/server/admin/secrets.ts";
import { AdminTestServer } from "./adminServer.ts";

describe("secret redaction in AdminServer responses", () => {
  it("covers every syntax for writing a secret", () => {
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
    const shown = withoutSecrets(lines.join("\n"));
    expect(shown).to.not.include("planted");
    expect(shown.match(/\*\*\*/g)).to.have.length(lines.length);
  });

  it("leaves all other text unchanged", () => {
    const text =
      "# a comment\r\n\ntickTime = 2000\r\nssl.keyStore.passwordPath=/run/pw\ndataDir=/a\\\n/b\n# \\u00\n";
    expect(withoutSecrets(text)).to.equal(text);
    expect(shownValue("zookeeper.ssl.keyStore.passwordPath", "/run/pw")).to.equal("/run/pw");
  });

  it("keeps secrets out of every response from a running server", async () => {
    const server = await AdminTestServer.start([
      "ssl.keyStore.password=planted",
      "DigestAuthenticationProvider.superDigest=super:planted",
      "sasl.user.alice=planted",
      "snapCount=77777",
    ]);
    try {
      const list = (await server.ask("/commands")).body;
      const paths = Array.from(list.matchAll(/href="([^"]+)"/g), ([, path]) => path);
      const answers = await Promise.all(paths.map((path) => server.ask(path)));
      const texts = answers.map(({ body }) => body).join("");
      expect(texts).to.not.include("planted");
      expect(texts).to.include('"zookeeper.ssl.keyStore.password" : "***"').and.include("snapCount=77777\\n");
    } finally {
      await server.stop();
    }
  });
});
