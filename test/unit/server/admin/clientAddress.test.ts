import type { IncomingMessage } from "node:http";
import { expect } from "chai";
import { identifyCaller } from "../../../../src/server/admin/forwardedHeaders.ts";

type FakeRequest = Pick<IncomingMessage, "headers"> & { readonly socket: { readonly remoteAddress: string } };

const createRequest = (remoteAddress: string, headers: IncomingMessage["headers"] = {}): IncomingMessage => {
  const request: FakeRequest = { headers, socket: { remoteAddress } };
  return request as IncomingMessage;
};

describe("identifyCaller", () => {
  it("treats only loopback addresses as local", () => {
    for (const address of ["127.0.0.1", "127.8.9.1", "::1", "::ffff:127.0.0.1"])
      expect(identifyCaller(createRequest(address), false).isLocal, address).to.equal(true);
    for (const address of ["10.0.0.7", "::ffff:10.0.0.7", "fe80::1", "2001:db8::1"])
      expect(identifyCaller(createRequest(address), false).isLocal, address).to.equal(false);
  });

  it("treats a remote client behind a local proxy as remote", () => {
    for (const headers of [
      { "x-forwarded-for": "10.0.0.7" },
      { "x-forwarded-for": "10.0.0.7, 127.0.0.1" },
      { "x-real-ip": "10.0.0.7" },
      { forwarded: "for=10.0.0.7" },
    ])
      for (const isProxyTrusted of [false, true])
        expect(identifyCaller(createRequest("127.0.0.1", headers), isProxyTrusted)).to.include({
          isLocal: false,
          isLoopbackConnection: true,
        });
    expect(
      identifyCaller(createRequest("127.0.0.1", { "x-forwarded-for": "127.0.0.1" }), false).isLocal,
    ).to.equal(true);
  });

  it("does not treat a remote client as local if it spoofs X-Forwarded-For", () => {
    const headers = { "x-forwarded-for": "127.0.0.1" };
    for (const isProxyTrusted of [false, true])
      expect(identifyCaller(createRequest("10.0.0.7", headers), isProxyTrusted)).to.include({
        isLocal: false,
        isLoopbackConnection: false,
        clientAddress: "10.0.0.7",
        name: "10.0.0.7",
      });
  });
});
