import { expect } from "chai";
import { isLoopbackHostHeader } from "../../../src/server/admin/http/requestChecks.ts";
import { isLoopbackAddress, isLoopbackHost } from "../../../src/util/loopback.ts";

const loopbackAddresses = ["127.0.0.1", "127.0.0.2", "127.255.255.255", "::1", "0:0:0:0:0:0:0:1"];
const loopbackHosts = ["localhost", "[::1]"];
const nonLoopbackHosts = [
  "",
  "0.0.0.0",
  "::",
  "::2",
  "10.0.0.1",
  "128.0.0.1",
  "127.0.0.256",
  "127.1",
  "127.0.0.1\n",
];
const lookalikeHosts = [
  "127.example.com",
  "127.0.0.1.example.com",
  "localhost.example.com",
  "evil-localhost",
];
const allHosts = [...loopbackAddresses, ...loopbackHosts, ...nonLoopbackHosts, ...lookalikeHosts];

describe("loopback detection", () => {
  it("accepts only loopback IP literals in isLoopbackAddress()", () => {
    expect(allHosts.filter(isLoopbackAddress)).to.deep.equal(loopbackAddresses);
  });

  it("accepts localhost, [::1] and loopback IP literals in isLoopbackHost()", () => {
    expect(allHosts.filter(isLoopbackHost)).to.deep.equal([...loopbackAddresses, ...loopbackHosts]);
  });

  it("accepts a Host header only if it is a loopback host with an optional port", () => {
    const validHeaders = ["localhost", "LOCALHOST:80", "127.0.0.1:2181", "127.0.0.2", "[::1]", "[::1]:80"];
    const malformedHeaders = [
      undefined,
      "::1",
      "[127.0.0.1]",
      "localhost:",
      "localhost:80@example.com",
      ":80",
    ];
    const headers = [...validHeaders, ...malformedHeaders, ...nonLoopbackHosts, ...lookalikeHosts];
    expect(headers.filter((header) => isLoopbackHostHeader(header))).to.deep.equal(validHeaders);
  });
});
