import { expect } from "chai";
import { userInfo } from "node:os";
import { ownUser } from "../../../src/node/ownUser.ts";

describe("the current process's user", () => {
  it("is read from the passwd file", () => {
    const { username, homedir } = userInfo();
    expect(ownUser()).to.deep.equal({ name: username, home: homedir });
  });

  it("has a name and a home directory even without a passwd entry", () => {
    const { name, home } = ownUser(() => {
      throw new Error("uv_os_get_passwd returned ENOENT");
    });
    expect([name, home]).to.deep.equal([process.env["USER"] ?? "?", process.env["HOME"] ?? "/"]);
  });
});
