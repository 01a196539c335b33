import { readFileSync } from "node:fs";
import { expect } from "chai";

const unit = readFileSync(new URL("../../../docs/deploy/zookeeper.service", import.meta.url), "utf8");

/** The value that counts: the last one. */
function valueOf(key: string): string | undefined {
  return [...unit.matchAll(new RegExp(`^${key}=(.*)$`, "gm"))].at(-1)?.[1];
}

describe("the unit of systemd", () => {
  it("leaves data where zoo.cfg has it: no folder is hidden, replaced or emptied", () => {
    expect([valueOf("PrivateTmp"), valueOf("ProtectHome")]).to.deep.equal(["no", "no"]);
    expect(valueOf("ProtectSystem")).to.equal("no");
    // It deletes what a user has in /dev/shm.
    expect(valueOf("RemoveIPC")).to.equal(undefined);
  });

  it("names its lines in the journal", () => {
    expect(valueOf("SyslogIdentifier")).to.equal("zookeeper");
  });
});
