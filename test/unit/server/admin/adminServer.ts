import { EventEmitter, once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { runServer, type Server } from "../../../../src/server/server.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { createLog } from "../../../../src/server/log/log.ts";
import { askHttp, type HttpAnswer, type HttpQuestion } from "../../../support/askHttp.ts";
import { join } from "../../../support/portablePaths.ts";

/** One line of the server's log. */
export interface LogRecord extends Readonly<Record<string, unknown>> {
  readonly level: string;
  readonly msg: string;
}

/** A standalone server with a zoo.cfg and an AdminServer, running in its own directory. */
export class AdminTestServer {
  readonly server: Server;
  /** The warnings and errors in the server's log. */
  readonly lines: readonly string[];
  /** All log lines, with their fields. */
  readonly records: readonly LogRecord[];
  readonly folder: string;
  readonly adminPort: number;
  readonly #logged: EventEmitter;

  private constructor(
    server: Server,
    logged: EventEmitter,
    records: LogRecord[],
    lines: string[],
    folder: string,
    adminPort: number,
  ) {
    this.server = server;
    this.#logged = logged;
    this.records = records;
    this.lines = lines;
    this.folder = folder;
    this.adminPort = adminPort;
  }

  /**
   * @param keys Lines to add to the default zoo.cfg. `<DIR>` is replaced with the server's directory.
   * @param files Contents of files to create in that directory, by name.
   */
  static async start(
    keys: readonly string[] = [],
    files: Readonly<Record<string, string>> = {},
  ): Promise<AdminTestServer> {
    const folder = await mkdtemp(join(tmpdir(), "zabra-admin-"));
    const file = join(folder, "zoo.cfg");
    const usual = [
      "tickTime=2000",
      `dataDir=${folder}/data`,
      "clientPort=0",
      "clientPortAddress=127.0.0.1",
      "admin.serverPort=0",
    ];
    for (const [name, content] of Object.entries(files)) await writeFile(join(folder, name), content);
    await writeFile(file, `${[...usual, ...keys].join("\n")}\n`.replaceAll("<DIR>", folder));
    const records: LogRecord[] = [];
    const logged = new EventEmitter();
    const lines: string[] = [];
    const take = (line: string): void => {
      const record = JSON.parse(line) as LogRecord;
      records.push(record);
      logged.emit("line");
      if (record.level !== "info") lines.push(record.msg);
    };
    const log = createLog({ level: "info", terminal: false, destination: { write: take } });
    const server = await runServer(loadConfig({ file }).config, { log });
    return new AdminTestServer(server, logged, records, lines, folder, await server.adminPort());
  }

  get port(): number {
    return this.server.address.port;
  }

  /** Resolves to the first log record that has this field, waiting for one if necessary. */
  async recordWith(field: string): Promise<LogRecord> {
    for (;;) {
      const found = this.records.find((record) => record[field] !== undefined);
      if (found !== undefined) return found;
      await once(this.#logged, "line");
    }
  }

  ask(path: string, question?: HttpQuestion): Promise<HttpAnswer> {
    return askHttp(this.adminPort, path, question);
  }

  async stop(): Promise<void> {
    await this.server.stop();
    await rm(this.folder, { recursive: true, force: true });
  }
}
