import { CreateMode, Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import { openAcl } from "../../../support/coreClient.ts";
import type { SeededRandom } from "../../random.ts";
import { dataOf } from "../numberData.ts";
import type { Request } from "../clients/clientFrames.ts";
import type { Steps, User, Workload, WorkloadHost } from "./workload.ts";

const top = "/random";
const names = ["a", "b", "é"];
const invalidPaths = [null, "", "relative", `${top}/`, `${top}//a`, `${top}/./a`, `${top}/\u0000`];
const reservedPaths = ["/", "/zookeeper", "/zookeeper/config"];
const world = { scheme: "world", id: "anyone" };
/**
 * Every valid ACL below grants DELETE and ADMIN to everyone, so that the namespace cannot become unusable.
 */
const usable = Perms.DELETE | Perms.ADMIN;
const unusualAcls: readonly (ACL[] | null)[] = [
  [{ perms: usable | Perms.READ, id: world }],
  [{ perms: usable | Perms.WRITE | Perms.CREATE, id: world }],
  [
    { perms: usable, id: world },
    { perms: Perms.ALL, id: { scheme: "ip", id: "10.1.0.97" } },
  ],
  [
    { perms: usable | Perms.READ, id: world },
    { perms: Perms.ALL, id: { scheme: "auth", id: "" } },
  ],
  [{ perms: Perms.ALL, id: { scheme: "unknown", id: "x" } }],
  [],
  null,
];

/**
 * Sends pipelined requests of every type, often invalid or conflicting, to a few znodes shared by all
 * clients. This workload has no checks of its own: the oracles compare every decision, reply and event with
 * the reference tree.
 */
export function randomRequests(host: WorkloadHost): Workload {
  function* round(user: User): Steps {
    const requests = new RandomRequests(user);
    const pipelined = Array.from({ length: user.random.below(4) }, () => requests.next());
    yield { ...requests.next(), pipelined };
    host.met("random requests");
  }

  return { znodes: [{ path: top }], join: (user) => ({ round: () => round(user) }) };
}

class RandomRequests {
  readonly #user: User;
  readonly #random: SeededRandom;

  constructor(user: User) {
    this.#user = user;
    this.#random = user.random;
  }

  next(): Request {
    const random = this.#random;
    if (random.chance(0.005)) return this.#unsupported();
    const roll = random.next();
    const request = roll < 0.45 ? this.#write() : roll < 0.6 ? this.#multi() : this.#read();
    return random.chance(0.01) ? { ...request, cutBytes: 1 + random.below(6) } : request;
  }

  #oneOf<T>(values: readonly T[]): T {
    return values[this.#random.below(values.length)];
  }

  #path(): string | null {
    const random = this.#random;
    if (random.chance(0.02)) return this.#oneOf(invalidPaths);
    return `${top}/${this.#oneOf(names)}${random.chance(0.4) ? `/${this.#oneOf(names)}` : ""}`;
  }

  #version(): number {
    return this.#random.chance(0.7) ? -1 : this.#random.below(3);
  }

  #data(): Uint8Array | null {
    return this.#random.chance(0.2) ? null : dataOf(this.#random.below(1000), this.#random.below(80));
  }

  #acl(): ACL[] | null {
    return this.#random.chance(0.85) ? openAcl : this.#oneOf(unusualAcls);
  }

  #create(): Request {
    const random = this.#random;
    const flags = this.#oneOf([
      0,
      0,
      0,
      0,
      0,
      1,
      1,
      1,
      4,
      4,
      5,
      random.chance(0.2) ? this.#oneOf([2, 3, 6, 99]) : 0,
    ]);
    const isSequential = flags === 2 || flags === 3 || flags === 6;
    // Sequential znodes are never deleted, so create them where they cannot block the deletion of a parent.
    const body = {
      path: isSequential ? `${top}/s-` : this.#path(),
      data: this.#data(),
      acl: this.#acl(),
      flags,
    };
    if (flags === CreateMode.CONTAINER) return { type: OpCode.createContainer, body };
    if (flags !== CreateMode.PERSISTENT_WITH_TTL && flags !== CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL)
      return { type: this.#oneOf([OpCode.create, OpCode.create2]), body };
    return {
      type: OpCode.createTTL,
      body: { ...body, ttl: this.#oneOf([100n, 1000n, 1000n, 0n, 1n << 50n]) },
    };
  }

  #write(isInMulti = false): Request {
    const random = this.#random;
    const roll = random.next();
    const version = this.#version();
    if (roll < 0.35) return this.#create();
    if (roll < 0.6) {
      const path = random.chance(0.02) ? this.#oneOf(reservedPaths) : this.#path();
      return { type: OpCode.delete, body: { path, version } };
    }
    const path = this.#path();
    if (roll < 0.85) return { type: OpCode.setData, body: { path, data: this.#data(), version } };
    if (isInMulti) return { type: OpCode.check, body: { path, version } };
    return { type: OpCode.setACL, body: { path, acl: this.#acl(), version } };
  }

  #multi(): Request {
    const isRead = this.#random.chance(0.25);
    const isMixed = this.#random.chance(0.02);
    const ops = Array.from({ length: this.#random.below(4) }, () =>
      (isMixed ? this.#random.chance(0.5) : isRead)
        ? {
            type: this.#oneOf([OpCode.getData, OpCode.getChildren]),
            body: { path: this.#path(), watch: false },
          }
        : this.#write(true),
    );
    const body = ops.map(({ type, body: record }) => ({ type, record }));
    return { type: isRead ? OpCode.multiRead : OpCode.multi, body, mayDisconnect: isMixed } as Request;
  }

  #read(): Request {
    const random = this.#random;
    const path = random.chance(0.1) ? top : this.#path();
    const roll = random.next();
    if (roll < 0.65) {
      const type = this.#oneOf([
        OpCode.exists,
        OpCode.exists,
        OpCode.getData,
        OpCode.getChildren,
        OpCode.getChildren2,
      ]);
      // Client libraries validate watch paths before sending the request.
      return { type, body: { path, watch: !invalidPaths.includes(path) && random.chance(0.6) } };
    }
    if (roll < 0.75)
      return { type: this.#oneOf([OpCode.getACL, OpCode.getAllChildrenNumber]), body: { path } };
    if (roll < 0.8)
      return { type: OpCode.getEphemerals, body: { prefixPath: this.#oneOf(["/", top, null]) } };
    if (roll < 0.82) return { type: OpCode.whoAmI, body: {} };
    if (roll < 0.9 && this.#user.session.library.hasPersistentWatches && !invalidPaths.includes(path))
      return { type: OpCode.addWatch, body: { path, mode: this.#oneOf([0, 0, 1, 1, 7]) } };
    const type = this.#oneOf([OpCode.checkWatches, OpCode.removeWatches]);
    return { type, body: { path, type: this.#oneOf([1, 2, 3, 4, 5, 9]) } };
  }

  /** Returns a request that makes the server close the connection. */
  #unsupported(): Request {
    const path = this.#path();
    return this.#random.chance(0.5)
      ? { type: OpCode.check, body: { path, version: -1 }, mayDisconnect: true }
      : { type: OpCode.deleteContainer, body: { path }, mayDisconnect: true };
  }
}
