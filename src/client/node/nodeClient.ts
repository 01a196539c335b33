import "../../cli/launch/refuseOldNode.ts";
import "../../core/disposeSymbol.ts";
import type { ClientWorld, KerberosForm } from "../clientWorld.ts";
import { connectWith, sessionKinds, type SessionForm } from "../connectWith.ts";
import { anything, checkOptions, type OptionKinds } from "../../core/optionKinds.ts";
import { openWebSocketLink } from "../webSocketLink.ts";
import type { ZooKeeper } from "../zooKeeper.ts";
import { checkKerberos } from "./kerberosForm.ts";
import { nodeWorld } from "./nodeWorld.ts";
import { openTcpLink, tlsSettingsOf } from "./tcpLink.ts";
import type { TlsForm } from "./tlsForm.ts";

/** Options for `connect`. All are optional. */
export interface ConnectOptions extends SessionForm {
  /** Enables TLS. Each server's certificate must include its host name or address. */
  readonly tls?: TlsForm | false;
}

/** `tls` is validated by `tlsSettingsOf`. */
const connectKinds: OptionKinds<ConnectOptions> = { ...sessionKinds, tls: anything };

/**
 * Opens a session with an ensemble. The connect string is `host:port,host:port/chroot`,
 * `dns-srv://name/chroot` or, for WebSocket, `ws://host:port/zk,ws://host:port/zk/chroot`. Resolves when a
 * server accepts the session. Rejects with a TypeError if an option is invalid, and with a
 * `ConnectionLossError` if no server responds within the session timeout.
 */
export async function connect(connectString: string, options: ConnectOptions = {}): Promise<ZooKeeper> {
  checkOptions("connect", options, connectKinds);
  checkKerberos(options);
  const { tls = false, ...form } = options;
  return connectWith({ ...nodeWorld, open: await opener(connectString, tls) }, connectString, form);
}

async function opener(connectString: string, tls: TlsForm | false): Promise<ClientWorld["open"]> {
  const settings = tls === false ? undefined : tlsSettingsOf(tls);
  if (!/^[\s,]*wss?:/i.test(connectString)) return (server, events) => openTcpLink(server, events, settings);
  if (tls !== false && !/^[\s,]*wss:/i.test(connectString))
    throw new TypeError(`the option tls needs URLs that begin with wss://, and not ${connectString}`);
  const { openNodeWebSocket } = await import("./nodeWebSocket.ts");
  return ({ url = "" }, events) => openWebSocketLink(url, events, () => openNodeWebSocket(url, settings));
}

export type { KerberosForm, TlsForm };
export * from "../clientNames.ts";
export * from "../recipes.ts";
