import type { Command } from "../adminCommand.ts";
import { fieldsOf } from "../json.ts";
import type { Log } from "../../log/log.ts";
import { LOG_LEVELS, parseLogLevel, type LogLevel } from "../../log/logLevel.ts";

export const logCommands: readonly Command[] = [
  /** Returns the log level. ZooKeeper has no equivalent command. */
  {
    names: ["log_level"],
    always: (_, { source }) => fieldsOf(logLevelCommand(source.log, null)),
  },
  /** Sets the log level until the server stops, for example `POST log_level?level=debug`. */
  {
    names: ["log_level"],
    method: "POST",
    needsLogin: true,
    whenServing(_, { source, query, response }) {
      const level = query.get("level");
      const answer =
        level === null
          ? { ...logLevelCommand(source.log, null), error: "name a level, as in log_level?level=debug" }
          : logLevelCommand(source.log, level);
      if (answer.error !== null) response.statusCode = 400;
      return fieldsOf(answer);
    },
  },
  {
    names: ["get_trace_mask", "gtmk"],
    always: (_, { source }) => [["tracemask", source.traceMask.value]],
  },
  /**
   * Sets the trace mask from the `traceMask` parameter. The four-letter command `gtmk` reports the same mask.
   */
  {
    names: ["set_trace_mask", "stmk"],
    changes: true,
    always(_, { source, query }) {
      const text = query.get("traceMask");
      if (text === null) return [["error", "setTraceMask requires long traceMask argument"]];
      const mask = longOf(text);
      if (mask === null) return [["error", `setTraceMask requires long traceMask argument, got ${text}`]];
      source.traceMask.value = mask;
      return [["tracemask", mask]];
    },
  },
];

/**
 * Response body of the log_level admin command. `error` is null or explains why the level was not changed.
 */
export interface LogLevelJson {
  readonly level: string | null;
  readonly error: string | null;
}

/**
 * Implements the log_level admin command. Given a level name, sets the level until the server stops.
 * Otherwise, only reports the current level. Accepts any name that `parseLogLevel` recognizes.
 *
 *     { "level": "debug", "error": null }
 */
export function logLevelCommand(log: Log, wanted: string | null): LogLevelJson {
  const { level } = log;
  if (level === undefined)
    return { level: null, error: "the log of the embedding program has no level to change" };
  if (wanted === null) return { level, error: null };
  const next = parseLogLevel(wanted);
  if (next === undefined) {
    const error = `${JSON.stringify(wanted.slice(0, 20))} is no level; write one of ${LOG_LEVELS.join(", ")}`;
    return { level, error };
  }
  // The message is logged if either the old or the new level includes warnings.
  const message = `the log level is ${next} from now on; it was ${level}`;
  if (isMoreTalkative(next, level)) log.level = next;
  log.warn(message);
  log.level = next;
  return { level: next, error: null };
}

function isMoreTalkative(next: LogLevel, level: string): boolean {
  return LOG_LEVELS.indexOf(next) < LOG_LEVELS.findIndex((name) => name === level);
}

/** The range that Java's Long.parseLong accepts. */
const longMin = -(2n ** 63n);
const longMax = 2n ** 63n - 1n;

function longOf(text: string): bigint | null {
  if (!/^[+-]?\d{1,40}$/.test(text)) return null;
  const value = BigInt(text.replace("+", ""));
  return value >= longMin && value <= longMax ? value : null;
}
