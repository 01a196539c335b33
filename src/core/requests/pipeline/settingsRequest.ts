import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { Perms } from "../../../../protocol/flags.ts";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { noNode } from "../../tree/nodeRef.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { ServerState } from "../serverState.ts";

/**
 * Appends the settings report as the body of a getData reply, if the client may read the member list. An
 * unlisted observer has no report, because its settings are meant to differ from those of the members.
 */
export function handleSettingsRequest(
  { tree, options }: Pick<ServerState, "tree" | "options">,
  { authIds }: Pick<ClientConnection, "authIds">,
  out: JuteWriter,
): ErrorCode {
  const configNode = tree.find("/zookeeper/config");
  if (configNode === noNode || options.isUnlistedObserver === true) return ErrorCode.NONODE;
  if (!options.access.isAllowed(tree.getAcl(configNode), Perms.READ, authIds)) return ErrorCode.NOAUTH;
  out.writeString(JSON.stringify(options.settingsReport));
  tree.writeStat(configNode, out);
  return ErrorCode.OK;
}
