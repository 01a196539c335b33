import { expect } from "chai";
import { fileCalls, type FileCalls } from "../../../../src/server/disk/windowsFileCalls.ts";
import { diskError } from "../../../simulation/simulatedDisk.ts";

/**
 * Creates fake file calls that record each request. Successive calls fail with the errors in `codes`, one per
 * call.
 */
function recorded(codes: readonly string[]): { calls: FileCalls; asked: string[] } {
  const asked: string[] = [];
  const left = [...codes];
  const answer = async (what: string): Promise<void> => {
    asked.push(what);
    const code = left.shift();
    if (code !== undefined) throw diskError(code, what);
  };
  return {
    asked,
    calls: {
      open: (path, mode) => answer(`open ${path} ${mode}`).then(() => asked.length),
      rename: (from, to) => answer(`rename ${from} ${to}`),
      unlink: (path) => answer(`unlink ${path}`),
    },
  };
}

describe("fileCalls", () => {
  it("opens files read-write on Windows so that they can be synced, unless they are read-only", async () => {
    const { calls, asked } = recorded([]);
    await fileCalls("win32", calls).open("a", "r");
    await fileCalls("win32", calls).open("a", "wx");
    await fileCalls("linux", calls).open("a", "r");
    expect(asked).to.deep.equal(["open a r+", "open a wx", "open a r"]);
    const readOnly = recorded(["EPERM"]);
    await fileCalls("win32", readOnly.calls).open("a", "r");
    expect(readOnly.asked).to.deep.equal(["open a r+", "open a r"]);
  });

  it("retries on Windows while another program has the file open", async () => {
    const { calls, asked } = recorded(["EPERM", "EBUSY"]);
    await fileCalls("win32", calls).rename("a", "b");
    expect(asked).to.deep.equal(["rename a b", "rename a b", "rename a b"]);
    const removed = recorded(["EACCES"]);
    await fileCalls("win32", removed.calls).unlink("a");
    expect(removed.asked).to.have.lengthOf(2);
  });

  it("waits for a free descriptor while too many files are open", async () => {
    for (const platform of ["linux", "win32"]) {
      const { calls, asked } = recorded(["EMFILE", "ENFILE"]);
      const told: unknown[] = [];
      expect(await fileCalls(platform, calls).open("a", "wx", (error) => told.push(error))).to.equal(3);
      expect(told).to.have.length(1);
      expect(asked).to.deep.equal(["open a wx", "open a wx", "open a wx"]);
    }
  });

  const atOnce: [platform: string, code: string][] = [
    ["win32", "ENOENT"],
    ["linux", "EPERM"],
  ];
  for (const [platform, code] of atOnce)
    it(`fails immediately with ${code} on ${platform}`, async () => {
      const { calls, asked } = recorded([code]);
      const failure: unknown = await fileCalls(platform, calls)
        .rename("a", "b")
        .catch((error: unknown) => error);
      expect(failure).to.have.property("code", code);
      expect(asked).to.have.lengthOf(1);
    });
});
