import { createLog, type Log } from "../../server/log/log.ts";
import { LogFile } from "../../server/log/logFile.ts";

const fileBytesMax = 10 * 1024 * 1024;

/**
 * The observer's server log. It is written to a file, because stdout is reserved for the verification report.
 */
export class GuestLog {
  readonly log: Log;
  /** The last warning or error; empty if there was none. */
  warning = "";
  /** The last message about a failed or lost election connection, by server ID. */
  readonly connectionErrors = new Map<bigint, string>();
  /** The reason why the server stopped unexpectedly. */
  fatal = "the server has ended";
  readonly #file: LogFile;

  constructor(path: string) {
    const file = new LogFile(path, { name: path, report: () => undefined, fileBytesMax, olderFilesMax: 2 });
    const write = (line: string): void => {
      file.write(line);
      const { level, msg } = JSON.parse(line) as { readonly level: string; readonly msg: string };
      const failure =
        /^(?:cannot reach server (\d+)|(?:election connection to )?server (\d+) (?:is gone|does not let))/.exec(
          msg,
        );
      if (failure !== null) this.connectionErrors.set(BigInt(failure[1] ?? failure[2]), msg);
      if (level === "fatal") this.fatal = msg;
      else if (level !== "info") this.warning = msg;
    };
    this.log = createLog({ level: "info", terminal: false, destination: { write } });
    this.#file = file;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
