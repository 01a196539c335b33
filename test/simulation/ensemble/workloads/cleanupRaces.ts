// Writes that race with the leader's deletion of empty containers and expired TTL znodes.
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import type { SeededRandom } from "../../random.ts";
import type { Request } from "../clients/codec.ts";
import { toMulti } from "./conflictingWrites.ts";

const rootPath = "/cleanup";
const { PERSISTENT, EPHEMERAL, CONTAINER, PERSISTENT_WITH_TTL } = CreateMode;

/** Returns writes that leave a znode for the cleaner to delete. */
export function generateExpiredZnode(random: SeededRandom, name: string, canUseTtl: boolean): Request[] {
  const path = `${rootPath}/${name}`;
  const childPath = `${path}/child`;
  const creation =
    canUseTtl && random.chance(0.4)
      ? createTtl(path, 1n)
      : toMulti([create(path, CONTAINER), create(childPath, PERSISTENT), remove(childPath)]);
  return [create(rootPath, PERSISTENT), remove(childPath), remove(path), creation];
}

/** Returns writes that use, renew, delete or replace the znode from `generateExpiredZnode`. */
export function generateCleanupRace(random: SeededRandom, name: string): Request[] {
  const path = `${rootPath}/${name}`;
  const childPath = `${path}/child`;
  const races: Request[][] = [
    [create(childPath, PERSISTENT)],
    [create(childPath, EPHEMERAL)],
    [create(childPath, PERSISTENT), remove(childPath)],
    [{ type: OpCode.setData, body: { path, data: null, version: -1 } }],
    [remove(path)],
    [remove(path), create(path, [PERSISTENT, EPHEMERAL, CONTAINER][random.nextInt(3)])],
  ];
  const requests = races[random.nextInt(races.length)];
  if (random.chance(0.6)) return requests;
  // The last operation fails, so the leader must roll the others back.
  return [toMulti(random.chance(0.4) ? [...requests, remove(`${path}/missing`)] : requests)];
}

function create(path: string, flags: number): Request {
  const type = flags === CONTAINER ? OpCode.createContainer : OpCode.create;
  return { type, body: { path, data: null, acl: openAcl, flags } };
}

function createTtl(path: string, ttl: bigint): Request {
  return {
    type: OpCode.createTTL,
    body: { path, data: null, acl: openAcl, flags: PERSISTENT_WITH_TTL, ttl },
  };
}

function remove(path: string): Request {
  return { type: OpCode.delete, body: { path, version: -1 } };
}
