import { expect } from "chai";
import { isLoopback } from "../../../../src/server/config/hostNames.ts";

describe("isLoopback", () => {
  it("accepts loopback addresses, but not host names such as 127.example.com", () => {
    const loopbackHosts = ["", "localhost", "::1", "127.0.0.1", "127.8.9.10", "127.1"];
    const nonLoopbackHosts = ["127.example.com", "127.0.0.1.example.com", "10.0.0.1"];
    expect([...loopbackHosts, ...nonLoopbackHosts].filter(isLoopback)).to.deep.equal(loopbackHosts);
  });
});
