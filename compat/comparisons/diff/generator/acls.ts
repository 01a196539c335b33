import { createHash } from "node:crypto";
import type { AclEntry, AclSpec } from "../steps.ts";
import { openAcl } from "./model.ts";
import { pick, pickWeighted } from "./pick.ts";
import type { Sequence } from "./sequence.ts";

/** Digest credentials, in the format sent in an auth request. */
export const digestUsers = ["anna:1", "ben:2"];

/** Returns a digest user's ID as it appears in ACLs. */
export function computeDigestId(user: string): string {
  return `${user.split(":")[0]}:${createHash("sha1").update(user).digest("base64")}`;
}

const createWorldEntry = (perms: number): AclEntry => ({ perms, scheme: "world", id: "anyone" });
const createDigestEntry = (user: string, perms: number): AclEntry => ({
  perms,
  scheme: "digest",
  id: computeDigestId(user),
});
const createIpEntry = (perms: number, id: string): AclEntry => ({ perms, scheme: "ip", id });

const validAcls: readonly (readonly AclEntry[])[] = [
  [createWorldEntry(1)],
  [createWorldEntry(27)],
  [createWorldEntry(23)],
  [createWorldEntry(30)],
  [createWorldEntry(15)],
  [createWorldEntry(0)],
  [createDigestEntry(digestUsers[0], 31)],
  [createDigestEntry(digestUsers[1], 31), createWorldEntry(1)],
  [createDigestEntry(digestUsers[0], 3), createDigestEntry(digestUsers[1], 12), createWorldEntry(16)],
  [{ perms: 31, scheme: "auth", id: "" }],
  [{ perms: 31, scheme: "auth", id: "" }, createWorldEntry(1)],
  [createIpEntry(31, "127.0.0.1")],
  [createIpEntry(31, "127.0.0.0/8"), createDigestEntry(digestUsers[0], 1)],
  [createIpEntry(31, "10.0.0.1"), createWorldEntry(5)],
  [createWorldEntry(1), createWorldEntry(1), createWorldEntry(2), createWorldEntry(1)],
  [createWorldEntry(-1)],
  [createWorldEntry(64), createWorldEntry(31)],
];

const invalidAcls: readonly AclSpec[] = [
  null,
  [],
  [{ perms: 31, scheme: "world", id: "someone" }],
  [{ perms: 31, scheme: "none", id: "x" }],
  [{ perms: 31, scheme: null, id: "x" }],
  [{ perms: 31, scheme: "world", id: null }],
  [{ perms: 31, scheme: "digest", id: null }],
  [{ perms: 31, scheme: "digest", id: "a:b:c" }],
  [{ perms: 31, scheme: "digest", id: "a:" }],
  [{ perms: 31, scheme: "digest", id: ":b" }],
  [{ perms: 31, scheme: "ip", id: "localhost" }],
  [{ perms: 31, scheme: "ip", id: "127.0.0.1/33" }],
  [{ perms: 31, scheme: "ip", id: "::1/64" }],
  [{ perms: 31, scheme: "super", id: "" }],
  [{ perms: 31, scheme: "sasl", id: "bob" }],
  [createWorldEntry(31), { perms: 1, scheme: "x509", id: "CN=a" }],
];

/**
 * Returns the open ACL with probability `openProbability`. Otherwise returns a restrictive or invalid ACL.
 */
export function pickAcl({ random }: Sequence, openProbability = 0.8): AclSpec {
  if (random.chance(openProbability)) return openAcl;
  return pickWeighted<() => AclSpec>(random, [
    [6, () => pick(random, validAcls)],
    [1, () => pick(random, invalidAcls)],
  ])();
}
