import { constants } from "node:fs";
import { expect } from "chai";
import { openLocked } from "../../../../src/server/disk/flock.ts";
import { diskError } from "../../../simulation/simulatedDisk.ts";

describe("openLocked", () => {
  const refusing = (code: string) => (): never => {
    throw diskError(code, "/data");
  };

  it("requests a non-blocking exclusive lock", () => {
    const asked: [string, number][] = [];
    const open = (path: string, flags: number): number => asked.push([path, flags]);
    expect(openLocked("/data", open)).to.equal(1);
    expect(asked).to.deep.equal([["/data", constants.O_NONBLOCK | 0x20]]);
  });

  it("distinguishes a directory locked by another process from a file system without locks", () => {
    expect(openLocked("/data", refusing("EAGAIN"))).to.equal("taken");
    expect(openLocked("/data", refusing("ENOTSUP"))).to.equal(null);
  });
});
