import { expect } from "chai";
import { checkServerIdentity } from "../../../src/node/tlsHostNames.ts";
import { isValidForHost } from "../../../src/server/tls/peerVerification.ts";
import { createCertificate } from "../../harness/certificates.ts";

describe("host name matching in the server and the client", () => {
  const cases: [pattern: string, host: string, isMatch: boolean][] = [
    ["*.zookeeper-members", "zookeeper-0.zookeeper-members", true],
    ["*.zk.svc.cluster.local", "zk-0.zk.svc.cluster.local.", true],
    ["*.my_network", "ZK_1.my_network", true],
    ["zk-*-a.example.test", "zk-1-a.example.test", true],
    ["zk*", "zk1", true],
    ["*.members", "a.b.members", false],
    ["*.members", "members", false],
    ["ab*bc", "abc", false],
    ["*.0.0.1", "127.0.0.1", false],
    ["other, DNS:zk1, DNS:other", "zk1", false],
  ];
  for (const [pattern, host, isMatch] of cases)
    it(`${isMatch ? "matches" : "does not match"} ${host} with ${pattern}`, () => {
      // The common name counts only without alternative names.
      for (const spec of [{ name: host, hosts: [pattern] }, { name: pattern }]) {
        const { x509 } = createCertificate(spec);
        expect(isValidForHost(x509, host)).to.equal(isMatch);
        expect(checkServerIdentity(host, x509.toLegacyObject()) === undefined).to.equal(isMatch);
      }
    });
});
