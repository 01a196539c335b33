import { EventEmitter, once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { createLog } from "../../../../src/server/log/logger.ts";
import { runServer, type Server } from "../../../../src/server/server.ts";
import { sendHttpRequest, type HttpRequestOptions, type HttpResponse } from "../../../harness/httpClient.ts";
import { join } from "../../../harness/portablePaths.ts";

/** One line of the server's log. */
export interface LogRecord extends Readonly<Record<string, unknown>> {
  readonly level: string;
  readonly msg: string;
}

/** A standalone test server with the AdminServer enabled, running in its own temporary directory. */
export class AdminTestServer {
  readonly server: Server;
  /** The warnings and errors in the server's log. */
  readonly warnings: readonly string[];
  /** All log lines, with their fields. */
  readonly records: readonly LogRecord[];
  readonly dir: string;
  readonly adminPort: number;
  readonly #logEvents: EventEmitter;

  private constructor(
    server: Server,
    logEvents: EventEmitter,
    records: LogRecord[],
    warnings: string[],
    dir: string,
    adminPort: number,
  ) {
    this.server = server;
    this.#logEvents = logEvents;
    this.records = records;
    this.warnings = warnings;
    this.dir = dir;
    this.adminPort = adminPort;
  }

  /**
   * @param settings Lines to add to the default zoo.cfg. `<DIR>` is replaced with the server's directory.
   * @param files Contents of files to create in that directory, by name.
   */
  static async start(
    settings: readonly string[] = [],
    files: Readonly<Record<string, string>> = {},
    { isTlsOnly = false } = {},
  ): Promise<AdminTestServer> {
    const dir = await mkdtemp(join(tmpdir(), "zabra-admin-"));
    const configPath = join(dir, "zoo.cfg");
    const defaultSettings = [
      "tickTime=2000",
      `dataDir=${dir}/data`,
      ...(isTlsOnly ? [] : ["clientPort=0", "clientPortAddress=127.0.0.1"]),
      "admin.serverPort=0",
    ];
    for (const [name, content] of Object.entries(files)) await writeFile(join(dir, name), content);
    await writeFile(configPath, `${[...defaultSettings, ...settings].join("\n")}\n`.replaceAll("<DIR>", dir));
    const records: LogRecord[] = [];
    const logEvents = new EventEmitter();
    const warnings: string[] = [];
    const onLogLine = (line: string): void => {
      const record = JSON.parse(line) as LogRecord;
      records.push(record);
      logEvents.emit("line");
      if (record.level !== "info") warnings.push(record.msg);
    };
    const log = createLog({ level: "info", terminal: false, destination: { write: onLogLine } });
    const server = await runServer(loadConfig({ file: configPath }).config, { log });
    return new AdminTestServer(server, logEvents, records, warnings, dir, await server.getAdminPort());
  }

  get port(): number {
    return this.server.address.port;
  }

  /** Resolves to the first log record that contains `field`, waiting for it if necessary. */
  async waitForRecord(field: string): Promise<LogRecord> {
    for (;;) {
      const match = this.records.find((record) => record[field] !== undefined);
      if (match !== undefined) return match;
      await once(this.#logEvents, "line");
    }
  }

  request(path: string, options?: HttpRequestOptions): Promise<HttpResponse> {
    return sendHttpRequest(this.adminPort, path, options);
  }

  async stop(): Promise<void> {
    await this.server.stop();
    await rm(this.dir, { recursive: true, force: true });
  }
}
