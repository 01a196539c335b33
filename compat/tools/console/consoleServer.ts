import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { sendHttpRequest } from "../../../test/harness/httpClient.ts";
import { allocatePorts, Server, type Settings } from "../../harness/server.ts";

/**
 * A standalone server with the console enabled. It can be stopped and restarted with the same ports and data.
 */
export class ConsoleServer extends Server {
  readonly url = `${this.adminUrl}/`;

  /** @param overrides zoo.cfg settings that extend or override the defaults. */
  static async create(
    overrides: Settings = {},
    environment: Readonly<Record<string, string>> = {},
  ): Promise<ConsoleServer> {
    const settings = {
      tickTime: 500,
      maxClientCnxns: 0,
      "4lw.commands.whitelist": undefined,
      "zabra.console": true,
      "zookeeper.extendedTypesEnabled": true,
      ...overrides,
    };
    return new ConsoleServer("zabra", await allocatePorts(), {
      profile: "plain",
      hasAdminServer: true,
      settings,
      environment,
    }).start();
  }

  /** Uses /readyz, because the AdminServer opens after the client port. */
  override async isServing(): Promise<boolean> {
    return (await sendHttpRequest(this.adminPort, "/readyz").catch(() => null))?.status === 200;
  }

  /** Opens a client session separate from the page's session. */
  connect(): Promise<ZooKeeper> {
    return connect(this.connectString);
  }
}
