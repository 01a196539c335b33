import { constants } from "node:fs";
import { expect } from "chai";
import { openWithLock } from "../../../../src/server/disk/directoryLock.ts";
import { createDiskError } from "../../../simulation/simulatedDisk.ts";

describe("openWithLock", () => {
  const createFailingOpen = (code: string) => (): never => {
    throw createDiskError(code, "/data");
  };

  it("requests a non-blocking exclusive lock", () => {
    const openCalls: [string, number][] = [];
    const open = (path: string, flags: number): number => openCalls.push([path, flags]);
    expect(openWithLock("/data", open)).to.equal(1);
    expect(openCalls).to.deep.equal([["/data", constants.O_NONBLOCK | 0x20]]);
  });

  it("distinguishes a held lock (EAGAIN) from unsupported locking (ENOTSUP)", () => {
    expect(openWithLock("/data", createFailingOpen("EAGAIN"))).to.equal("taken");
    expect(openWithLock("/data", createFailingOpen("ENOTSUP"))).to.equal(null);
  });
});
