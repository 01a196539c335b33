import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { ZooKeeperError } from "../../client/zooKeeperErrors.ts";
import { isError } from "../../core/thrown.ts";
import { readClientLogins } from "./loginSources.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { readClientProperties } from "./clientProperties.ts";
import { readClientTls } from "./clientTls.ts";
import type { ConnectionForm } from "./connectionForm.ts";
import { explainConnection, NoServerError } from "./explainConnection.ts";

/** The connect string if no option gives one. The Helm chart sets the variable in TLS-only pods. */
export const serverDefault = process.env["ZABRA_CONNECT_STRING"] || "localhost:2181";

/** Reads the files that a form names. Throws a `ZabraError` for one that cannot be used. */
export function connectOptions(form: ConnectionForm): ConnectOptions {
  const properties = readClientProperties(form);
  const tls = readClientTls(properties, form.pem);
  return {
    sessionTimeoutMs: form.timeoutMs,
    readOnly: form.readOnly,
    ...readClientLogins(properties, form),
    ...(tls === undefined ? {} : { tls }),
  };
}

/**
 * Opens a session as the options of a tool say. A server may be about to start. So a failure that may pass is
 * told at once, and the servers are tried until the session timeout. Rejects with a `ZabraError` if a file or
 * the address cannot be used, or if no server lets the client in.
 */
export async function openConnection(form: ConnectionForm): Promise<ZooKeeper> {
  const options = connectOptions(form);
  const { server = serverDefault, timeoutMs } = form;
  const explain = (error: unknown): unknown => explainConnection(error, options.tls !== undefined);
  try {
    return await connect(server, { ...options, oneRound: true }).catch((thrown: unknown) => {
      const error = explain(thrown);
      if (!(error instanceof NoServerError) || error.lasts) throw error;
      process.stderr.write(`${error.message}. Trying for ${timeoutMs / 1000} s\n`);
      return connect(server, options);
    });
  } catch (thrown) {
    const error = explain(thrown);
    if (isError(error) && error.name === "TypeError") throw new ZabraError(error.message);
    if (error instanceof ZooKeeperError)
      throw new ZabraError(error.message, "", { code: "FAILED", cause: error });
    throw error;
  }
}
