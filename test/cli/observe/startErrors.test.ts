import { expect } from "chai";
import { writeFileSync } from "node:fs";
import { ObservedEnsemble } from "./observedEnsemble.ts";
import { fileURLToPath, join } from "../../support/portablePaths.ts";

const stores = fileURLToPath(new URL("../../fixtures/tls/", import.meta.url));

describe("an observer that cannot join", function () {
  this.timeout(60_000);
  let setup: ObservedEnsemble;
  afterEach(() => setup.end());

  it("reports a member hostname that does not resolve", async () => {
    setup = await ObservedEnsemble.start();
    // A label of this length is rejected without a DNS query.
    const host = `${"x".repeat(70)}.invalid`;
    const { code, stderr } = await setup.observe("--server", `1=${host}:2888:3888`).ended;
    expect(stderr).to.include(`cannot resolve the member name ${host}`);
    expect(code).to.equal(1);
  });

  it("reports running out of memory instead of crashing", async () => {
    setup = await ObservedEnsemble.start();
    const zk = await setup.connect();
    // Unlike znode data, ACLs are stored on the JavaScript heap.
    for (let i = 0; i < 80; i++)
      await zk.create(`/n${i}`, "", {
        acl: [{ scheme: "digest", id: `${i}${"x".repeat(900_000)}:hash`, perms: "r" }],
      });
    const { code, stderr } = await setup.observe("--max-old-space-size=64").ended;
    expect(stderr).to.match(/^zabra observe: out of memory: .*--max-old-space-size=<MB>\n$/);
    expect(code).to.equal(1);
  });

  it("reports a TLS 1.3 certificate rejection rather than a member that is down", async () => {
    const tls = {
      sslQuorum: true,
      "ssl.quorum.enabledProtocols": "TLSv1.3",
      "ssl.quorum.keyStore.location": `${stores}server.pem`,
      "ssl.quorum.trustStore.location": `${stores}ca.pem`,
    };
    setup = await ObservedEnsemble.start(tls);
    await (await setup.ensemble.followers())[0].stop();
    const file = join(setup.scratch, "observe.cfg");
    const settings = Object.entries({ ...tls, "ssl.quorum.keyStore.location": `${stores}stranger.pem` });
    writeFileSync(file, settings.map(([key, value]) => `${key}=${value}\n`).join(""));
    const { code, stderr } = await setup.observe("--config", file).ended;
    expect(stderr).to.match(/rejects this observer's certificate.*ssl\.quorum\.keyStore/);
    expect(code).to.equal(1);
  });
});
