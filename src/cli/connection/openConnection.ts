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

/** The default connect string. The Helm chart sets the environment variable in TLS-only pods. */
export const serverDefault = process.env["ZABRA_CONNECT_STRING"] || "localhost:2181";

/**
 * Builds the client options, reading the files that `form` refers to. Throws a `ZabraError` if a file is
 * unusable.
 */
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
 * Opens a session using a command's connection options. Because a server may still be starting, a transient
 * failure is reported immediately and the connection is retried until the session timeout. Rejects with a
 * `ZabraError` if a file or the address is unusable, or if no server accepts the client.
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
