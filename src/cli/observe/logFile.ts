import { createLog, type Log } from "../../server/log/logger.ts";
import { LogFile } from "../../server/log/rotatingFile.ts";

const maxLogFileBytes = 10 * 1024 * 1024;

/**
 * The observer's server log. It is written to a file, because stdout is reserved for the verification report.
 */
export class ObserverLog {
  readonly log: Log;
  /** The last warning or error; empty if there was none. */
  lastWarning = "";
  /** The reason why the server stopped unexpectedly. */
  fatalMessage = "the server stopped unexpectedly";
  readonly #file: LogFile;

  constructor(path: string) {
    const file = new LogFile(path, {
      name: path,
      onError: () => undefined,
      maxFileBytes: maxLogFileBytes,
      maxRotatedFiles: 2,
    });
    const write = (line: string): void => {
      file.write(line);
      const { level, msg } = JSON.parse(line) as { readonly level: string; readonly msg: string };
      if (level === "fatal") this.fatalMessage = msg;
      else if (level !== "info") this.lastWarning = msg;
    };
    this.log = createLog({ level: "info", terminal: false, destination: { write } });
    this.#file = file;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
