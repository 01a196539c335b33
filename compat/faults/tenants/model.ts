// The tenants, their znodes and ACLs, and the record of all writes. Shares no code with the server.
import assert from "node:assert/strict";
import { createHash, randomBytes, randomInt } from "node:crypto";
import { createCertificate, type TestCertificate } from "../../../test/harness/certificates.ts";
import { encodeAcl, openAcl } from "../../../test/harness/rawClient.ts";

export interface Tenant {
  /** All names have the same length, so that the requests and identities of two tenants have equal sizes. */
  readonly name: string;
  readonly aclId: readonly [scheme: string, id: string];
  readonly credentials?: string;
  readonly certificate?: TestCertificate;
}

export const ca: TestCertificate = createCertificate({ name: "tenants", isCa: true });

function createDigestTenant(name: string): Tenant {
  const credentials = `${name}:secret`;
  const hash = createHash("sha1").update(credentials).digest("base64");
  return { name, aclId: ["digest", `${name}:${hash}`], credentials };
}

function createX509Tenant(name: string): Tenant {
  return { name, aclId: ["x509", `CN=${name}`], certificate: createCertificate({ name, issuer: ca }) };
}

export const tenants = {
  alice: createDigestTenant("alice"),
  bobby: createDigestTenant("bobby"),
  carol: createX509Tenant("carol"),
  david: createX509Tenant("david"),
  anonymous: { name: "world", aclId: ["world", "anyone"] },
} as const satisfies Record<string, Tenant>;

/** The ACL and the size of a znode never change, so each request has only one correct outcome. */
export interface Znode {
  readonly path: string;
  readonly owner: Tenant;
  /** Whether everyone can read the znode. */
  readonly isPublic: boolean;
  readonly sizeBytes: number;
  readonly acl: Buffer;
}

export const rootPath = "/tenants";
export const maxValueBytes = 1_000_000;
/** The server copies, retains or shares a reply depending on its size. These sizes cover each case. */
export const valueSizes = [100, 1500, 6000, 20_000, 60_000, 200_000, maxValueBytes] as const;

function defineZnode(owner: Tenant, isPublic: boolean, sizeBytes: number): Znode {
  const path = `${rootPath}/${owner.name}-${isPublic ? "public" : "secret"}-${sizeBytes}`;
  const entries: [number, string, string][] = [[31, ...owner.aclId]];
  if (isPublic) entries.push([1, "world", "anyone"]);
  const acl = owner === tenants.anonymous ? openAcl : encodeAcl(...entries);
  return { path, owner, isPublic, sizeBytes, acl };
}

export const znodes: readonly Znode[] = Object.values(tenants).flatMap((owner) => [
  ...valueSizes.map((size) => defineZnode(owner, false, size)),
  ...valueSizes.slice(0, -2).map((size) => defineZnode(owner, true, size)),
]);

export function getSecretZnode(owner: Tenant, sizeBytes: number): Znode {
  const znode = znodes.find((z) => z.owner === owner && !z.isPublic && z.sizeBytes === sizeBytes);
  assert.ok(znode !== undefined);
  return znode;
}

export function canWrite(tenant: Tenant, { owner }: Znode): boolean {
  return owner === tenant || owner === tenants.anonymous;
}

export function canRead(tenant: Tenant, znode: Znode): boolean {
  return znode.isPublic || canWrite(tenant, znode);
}

/** A value that a client has sent. The value is `header`, followed by a range of `randomPool`. */
export interface Write {
  readonly znode: Znode;
  /** False if the server must reject the request that contains the value. */
  readonly isAllowed: boolean;
  readonly header: string;
  readonly poolOffset: number;
}

const headerBytes = 64;
const randomPool = randomBytes(2 * maxValueBytes);

function getPayload({ znode, poolOffset }: Write): Buffer {
  return randomPool.subarray(poolOffset, poolOffset + znode.sizeBytes - headerBytes);
}

export function encodeValue(write: Write): Buffer {
  return Buffer.concat([Buffer.from(write.header), getPayload(write)]);
}

/** What all clients have written and seen. Its methods throw if a reply contradicts that. */
export class History {
  readonly #writesByHeader = new Map<string, Write>();
  readonly #writesByVersion = new Map<string, Write>();
  readonly #versionsByWrite = new Map<Write, number>();
  readonly #statsByVersion = new Map<string, string>();
  readonly #latestVersions = new Map<Znode, number>();

  createWrite(writer: Tenant, znode: Znode, isAllowed = canWrite(writer, znode)): Write {
    const header = `write ${this.#writesByHeader.size} by ${writer.name} to ${znode.path}`.padEnd(
      headerBytes,
    );
    const write = { znode, isAllowed, header, poolOffset: randomInt(maxValueBytes) };
    this.#writesByHeader.set(header, write);
    return write;
  }

  /** Returns the write that a znode's value came from, after comparing every byte. */
  identifyValue(znode: Znode, value: Buffer): Write {
    const header = value.toString("latin1", 0, headerBytes);
    const write = this.#writesByHeader.get(header);
    if (write === undefined) assert.fail(`nobody wrote a value that starts with ${JSON.stringify(header)}`);
    assert.ok(write.znode === znode, `received the value of another znode: ${header}`);
    assert.ok(write.isAllowed, `a forbidden write took effect: ${header}`);
    assert.ok(value.subarray(headerBytes).equals(getPayload(write)), `the value is corrupt: ${header}`);
    return write;
  }

  /** Each version of a znode must come from one write, and each write must create at most one version. */
  recordVersion(write: Write, version: number): void {
    const key = `version ${version} of ${write.znode.path}`;
    assert.ok((this.#writesByVersion.get(key) ?? write) === write, `${key} has two values`);
    assert.ok((this.#versionsByWrite.get(write) ?? version) === version, `two versions have ${write.header}`);
    this.#writesByVersion.set(key, write);
    this.#versionsByWrite.set(write, version);
    this.#latestVersions.set(write.znode, Math.max(version, this.getLatestVersion(write.znode)));
  }

  /** All clients must see the same stat for a version, except for `aversion`, which setACL changes. */
  recordStat(znode: Znode, version: number, stat: Buffer): void {
    const key = `version ${version} of ${znode.path}`;
    const fields = stat.toString("hex", 0, 40) + stat.toString("hex", 44);
    assert.ok(stat.readInt32BE(52) === znode.sizeBytes, `${key} has the wrong dataLength`);
    assert.ok((this.#statsByVersion.get(key) ?? fields) === fields, `${key} has two stats`);
    this.#statsByVersion.set(key, fields);
  }

  getLatestVersion(znode: Znode): number {
    return this.#latestVersions.get(znode) ?? 0;
  }
}
