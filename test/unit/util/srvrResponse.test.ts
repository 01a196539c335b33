import { readFileSync } from "node:fs";
import { expect } from "chai";
import { parseSrvrResponse } from "../../../src/util/srvrResponse.ts";

const parseRecording = (name: string) =>
  parseSrvrResponse(readFileSync(new URL(`../../golden/4lw/${name}/srvr.txt`, import.meta.url), "utf8"));

describe("parseSrvrResponse", () => {
  for (const mode of ["standalone", "leader", "follower", "observer"])
    it(`reads ZooKeeper's response in ${mode} mode`, () => {
      const response = parseRecording(mode);
      expect(response).to.include({ mode, isReadOnly: false, isNotServing: false, isRejected: false });
      expect(response.version).to.match(/^3\.9\.5-\w+, built on /);
      expect(response.zxid).to.match(/^0x[0-9a-f]+$/);
      expect(response.fields).to.include.keys("Latency min/avg/max", "Node count");
    });

  it("recognizes a server that is not serving, is read-only, or rejects the command", () => {
    expect(parseRecording("not-serving")).to.include({ isNotServing: true, mode: undefined });
    expect(parseSrvrResponse("Mode: read-only\n").isReadOnly).to.equal(true);
    expect(parseSrvrResponse("READ-ONLY mode; serving only read-only clients\n").isReadOnly).to.equal(true);
    expect(
      parseSrvrResponse("srvr is not executed because it is not in the whitelist.\n").isRejected,
    ).to.equal(true);
  });

  it("finds no version, mode or zxid in another service's response", () => {
    expect(parseSrvrResponse("HTTP/1.1 400 Bad Request\r\nZxid: none\r\n\r\n")).to.include({
      version: undefined,
      mode: undefined,
      zxid: undefined,
    });
  });
});
