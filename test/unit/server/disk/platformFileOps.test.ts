import { expect } from "chai";
import { createFileOps, type FileOps } from "../../../../src/server/disk/platformFileOps.ts";
import { createDiskError } from "../../../simulation/simulatedDisk.ts";

/**
 * Creates fake file operations that record each call. The nth call fails with the nth code in `errorCodes`,
 * and any further calls succeed.
 */
function createFakeFileOps(errorCodes: readonly string[]): { calls: FileOps; requests: string[] } {
  const requests: string[] = [];
  const remainingCodes = [...errorCodes];
  const handleCall = async (request: string): Promise<void> => {
    requests.push(request);
    const code = remainingCodes.shift();
    if (code !== undefined) throw createDiskError(code, request);
  };
  return {
    requests,
    calls: {
      open: (path, mode) => handleCall(`open ${path} ${mode}`).then(() => requests.length),
      rename: (from, to) => handleCall(`rename ${from} ${to}`),
      unlink: (path) => handleCall(`unlink ${path}`),
    },
  };
}

describe("createFileOps", () => {
  it("opens writable files with r+ instead of r on Windows to allow fsync", async () => {
    const { calls, requests } = createFakeFileOps([]);
    await createFileOps("win32", calls).open("a", "r");
    await createFileOps("win32", calls).open("a", "wx");
    await createFileOps("linux", calls).open("a", "r");
    expect(requests).to.deep.equal(["open a r+", "open a wx", "open a r"]);
    const readOnlyFake = createFakeFileOps(["EPERM"]);
    await createFileOps("win32", readOnlyFake.calls).open("a", "r");
    expect(readOnlyFake.requests).to.deep.equal(["open a r+", "open a r"]);
  });

  it("retries rename and unlink on Windows while another process has the file open", async () => {
    const { calls, requests } = createFakeFileOps(["EPERM", "EBUSY"]);
    await createFileOps("win32", calls).rename("a", "b");
    expect(requests).to.deep.equal(["rename a b", "rename a b", "rename a b"]);
    const unlinkFake = createFakeFileOps(["EACCES"]);
    await createFileOps("win32", unlinkFake.calls).unlink("a");
    expect(unlinkFake.requests).to.have.lengthOf(2);
  });

  it("retries open after EMFILE or ENFILE", async () => {
    for (const platform of ["linux", "win32"]) {
      const { calls, requests } = createFakeFileOps(["EMFILE", "ENFILE"]);
      const reportedErrors: unknown[] = [];
      expect(
        await createFileOps(platform, calls).open("a", "wx", (error) => reportedErrors.push(error)),
      ).to.equal(3);
      expect(reportedErrors).to.have.length(1);
      expect(requests).to.deep.equal(["open a wx", "open a wx", "open a wx"]);
    }
  });

  const nonRetryableCases: [platform: string, code: string][] = [
    ["win32", "ENOENT"],
    ["linux", "EPERM"],
  ];
  for (const [platform, code] of nonRetryableCases)
    it(`does not retry rename after ${code} on ${platform}`, async () => {
      const { calls, requests } = createFakeFileOps([code]);
      const failure: unknown = await createFileOps(platform, calls)
        .rename("a", "b")
        .catch((error: unknown) => error);
      expect(failure).to.have.property("code", code);
      expect(requests).to.have.lengthOf(1);
    });
});
