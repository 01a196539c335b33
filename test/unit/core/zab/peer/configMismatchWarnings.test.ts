import { expect } from "chai";
import { ConfigConflictDetector } from "../../../../../src/core/zab/peer/configMismatchWarnings.ts";
import { createConfig } from "./fixtures.ts";

describe("ConfigConflictDetector", () => {
  const localConfig = createConfig("1,2,3");
  let warnings: string[];
  let detector: ConfigConflictDetector;

  beforeEach(() => {
    warnings = [];
    detector = new ConfigConflictDetector(1n, (message) => warnings.push(message));
  });

  it("warns once that the leader's list omits this server", () => {
    for (let i = 0; i < 2; i++) detector.checkLeaderConfig(createConfig("2,3,4:observer"), localConfig);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.include("2, 3, 4 (observer)").and.to.include("this server (1) has no vote");
  });

  it("warns once if the leader closes three consecutive connections without responding", () => {
    for (const hasResponded of [false, false, true, false, false])
      detector.onLeaderDisconnect(4n, localConfig, hasResponded);
    expect(warnings).to.deep.equal([]);
    for (let i = 0; i < 2; i++) detector.onLeaderDisconnect(4n, localConfig, false);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.include(
      "server 4 at an unknown address keeps rejecting this server (1 at h1:2888)",
    );
  });
});
