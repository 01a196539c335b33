import "../../core/disposeSymbol.ts";
import type { ClientWorld } from "../clientWorld.ts";
import { connectWith, sessionKinds, type SessionForm } from "../connectWith.ts";
import { checkOptions, type OptionKinds } from "../../core/optionKinds.ts";
import { openWebSocketLink, type WebSocketLike } from "../webSocketLink.ts";
import type { ZooKeeper } from "../zooKeeper.ts";
import { md5 } from "./md5.ts";

const world: ClientWorld = {
  open({ url = "" }, events) {
    return openWebSocketLink(url, events, (): WebSocketLike => new WebSocket(url));
  },
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  nowMs: () => performance.now(),
  randomBytes: (count) => crypto.getRandomValues(new Uint8Array(count)),
  digests: {
    digest(algorithm, bytes) {
      if (algorithm !== "MD5") throw new Error(`there is no ${algorithm} here, only MD5`);
      return md5(bytes);
    },
  },
};

/** Options for `connect`. All are optional. */
export interface ConnectOptions extends SessionForm {
  /** Uses TLS, which wss:// URLs already imply. The browser verifies the certificate. */
  readonly tls?: boolean;
}

const connectKinds: OptionKinds<ConnectOptions> = {
  ...sessionKinds,
  tls: { takes: (value) => typeof value === "boolean", write: "true, as the browser has the certificates" },
};

/**
 * Opens a session from a web page. The connect string is `ws://host:port/zk`, or a comma-separated list of
 * such URLs. Resolves when a server accepts the session. Rejects with a TypeError if an option is invalid,
 * and with a `ConnectionLossError` if no server responds within the session timeout.
 */
export async function connect(connectString: string, options: ConnectOptions = {}): Promise<ZooKeeper> {
  checkOptions("connect", options, connectKinds);
  // Jest loads the browser client for tests that run in a DOM environment.
  const hint = Reflect.has(globalThis, "process")
    ? ", or begin the test with /** @jest-environment node */"
    : "";
  if (!/^[\s,]*wss?:/i.test(connectString))
    throw new TypeError(
      `${JSON.stringify(connectString)} is no WebSocket, and a browser opens nothing else; ` +
        `write a URL such as "ws://10.0.0.1:8080/zk"${hint}`,
    );
  if (options.tls === true && !/^[\s,]*wss:/i.test(connectString))
    throw new TypeError(`the option tls needs URLs that begin with wss://, and not ${connectString}`);
  return connectWith(world, connectString, options);
}

export * from "../clientNames.ts";
export * from "../recipes.ts";
