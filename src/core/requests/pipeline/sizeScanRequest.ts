import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { Perms } from "../../../../protocol/flags.ts";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import { parseSizeScanPath, SizeScanPage } from "../../../../protocol/records/sizeScan.ts";
import { noNode } from "../../tree/nodeRef.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { ServerState } from "../serverState.ts";

/**
 * Handles a getData that found no znode. If its path requests a size scan, appends a page as the reply body.
 * The page reveals only what the client could learn with getChildren and exists.
 */
export function handleSizeScan(
  { tree, options }: Pick<ServerState, "tree" | "options">,
  { authIds, establishedMs }: Pick<ClientConnection, "authIds" | "establishedMs">,
  path: string | null,
  out: JuteWriter,
): ErrorCode {
  const request = parseSizeScanPath(path);
  const root = request === null ? noNode : tree.find(request.root);
  if (request === null || root === noNode) return ErrorCode.NONODE;
  const canRead = (acl: readonly ACL[]): boolean => options.access.isAllowed(acl, Perms.READ, authIds);
  if (!canRead(tree.getAcl(root))) return ErrorCode.NOAUTH;
  const page = tree.scanSizes(root, request.cursor, canRead);
  out.writeBuffer(SizeScanPage.encode({ ...page, connectionId: BigInt(Math.trunc(establishedMs)) }));
  tree.writeStat(root, out);
  return ErrorCode.OK;
}
