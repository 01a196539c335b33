import type { Request } from "../steps.ts";
import { openAcl } from "./model.ts";
import { pickExistingPath } from "./paths.ts";
import { pick } from "./pick.ts";
import type { ModelConn, Sequence } from "./sequence.ts";

const maxChildren = 60;

/**
 * Creates many children under one node and deletes some of them, to exercise hash ordering and hash table
 * resizing.
 */
export function createManyChildren(sequence: Sequence, conn: ModelConn): void {
  const { random } = sequence;
  const parentPath = pickExistingPath(sequence);
  const count = 10 + random.nextInt(maxChildren - 10);
  const flags = pick(random, [0, 0, 1, 2, 3]);
  const paths = Array.from(
    { length: count },
    (_, i) => `${parentPath}/${pick(random, ["n", "Aa", "BB", "C#"])}${i}`,
  );
  const buildCreateRequest = (path: string): Request => ({
    op: "create",
    path,
    data: null,
    acl: openAcl,
    flags,
  });
  const buildDeleteRequest = (path: string): Request => ({ op: "delete", path, version: -1 });
  sequence.send(conn, paths.map(buildCreateRequest));
  sequence.send(conn, paths.filter(() => random.chance(0.3)).map(buildDeleteRequest));
  const reads: Request[] = [
    { op: "getChildren", path: parentPath, watch: false },
    { op: "getEphemerals", path: parentPath },
    { op: "getAllChildrenNumber", path: parentPath },
  ];
  sequence.send(conn, reads);
}
