import type { Request } from "../steps.ts";
import { openAcl } from "./model.ts";
import type { ModelConn, Sequence } from "./sequence.ts";

const ttlMs = 1500;
/**
 * Durations of the pauses between writes. Each pause is longer than the server's expiry check interval, but
 * together the pauses are shorter than the TTL.
 */
const pauseDurationsMs = [550, 350];

/**
 * Creates two nodes with the same short TTL, then refreshes the older node with a write so that the newer
 * node must expire first. A persistent watch reveals the order of deletion.
 */
export function expireTtlNodes(sequence: Sequence, conn: ModelConn): void {
  const parentPath = `$R/ttl${sequence.allocateConnId()}`;
  const buildCreateRequest = (path: string, flags: number): Request => ({
    op: "createTTL",
    path,
    data: "x",
    acl: openAcl,
    flags,
    ttl: ttlMs,
  });
  sequence.send(conn, [{ op: "create2", path: parentPath, data: "", acl: openAcl, flags: 0 }]);
  sequence.send(
    conn,
    [{ op: "addWatch", path: parentPath, mode: 1 }, buildCreateRequest(`${parentPath}/old`, 5)],
    true,
  );
  sequence.steps.push({ kind: "pause", ms: pauseDurationsMs[0], hold: true });
  sequence.send(conn, [buildCreateRequest(`${parentPath}/new`, 5)], true);
  sequence.steps.push({ kind: "pause", ms: pauseDurationsMs[1], hold: true });
  sequence.send(conn, [{ op: "setData", path: `${parentPath}/old`, data: "y", version: -1 }]);
  sequence.model.nodes.delete(`${parentPath}/old`);
  sequence.model.nodes.delete(`${parentPath}/new`);
}
