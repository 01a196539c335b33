import { expect } from "chai";
import { parseAclEntry } from "../../../../../src/client/subtree/jsonLinesFormat.ts";
import { describeLostAccess, type CurrentUser } from "../../../../../src/console/web/bulk/aclSafety.ts";

const parseAcl = (text: string) => text.split(" ").flatMap((entry) => parseAclEntry(entry) ?? []);
const ipIdentity = { scheme: "ip", id: "10.0.0.7" };
const bob: CurrentUser = { identities: [ipIdentity, { scheme: "digest", id: "bob" }], digest: "bob:RIGHT" };
const getWarnings = (oldAcl: string, newAcl: string, currentUser = bob): string[] =>
  describeLostAccess([[parseAcl(oldAcl), 2]], parseAcl(newAcl), currentUser);

describe("describeLostAccess", () => {
  it("returns no warnings if a world or auth entry still grants the permissions", () => {
    expect(getWarnings("digest:eve:H:rw", "world:anyone:rw")).to.deep.equal([]);
    expect(getWarnings("digest:bob:RIGHT:rw", "auth::rw")).to.deep.equal([]);
  });

  it("lists the current user's lost permissions before those of other users", () => {
    expect(
      getWarnings("world:anyone:rwa", "ip:10.0.0.0/8:r ip:10.1.0.0/16:w digest:bob:RIGHT:a"),
    ).to.deep.equal([
      "You will lose write access to 2 znodes.",
      "Everyone else will lose read, write, admin access to 2 znodes.",
    ]);
  });

  it("warns if a digest entry has the current user's name but a different hash", () => {
    expect(getWarnings("digest:bob:RIGHT:r", "digest:bob:WRONG:r")).to.deep.equal([
      "Unless the hash matches your password, you will lose read access to 2 znodes.",
      "digest:bob will lose read access to 2 znodes.",
    ]);
  });

  it("does not warn a superuser about losing their own access", () => {
    const currentUser = { identities: [{ scheme: "super", id: "" }, ipIdentity], digest: null };
    expect(getWarnings("ip:10.0.0.7:r", "world:anyone:", currentUser)).to.deep.equal([
      "ip:10.0.0.7 will lose read access to 2 znodes.",
    ]);
  });
});
