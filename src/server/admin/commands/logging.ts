import { parseLong } from "../../../core/jvm/strings.ts";
import { LOG_LEVELS, parseLogLevel, type LogLevel } from "../../log/levels.ts";
import type { Log } from "../../log/logger.ts";
import { toJsonFields } from "../json.ts";
import type { Command } from "./commandDefinition.ts";

export const logCommands: readonly Command[] = [
  {
    names: ["log_level"],
    description: "Returns the log level. Specific to Zabra.",
    response: { description: "`level`." },
    runAlways: (_, { context }) => toJsonFields(runLogLevelCommand(context.log, null)),
  },
  {
    names: ["log_level"],
    method: "POST",
    description: "Sets the log level until the server stops. Specific to Zabra.",
    parameters: { description: "`level` (query, required), such as `debug` or `info`." },
    response: { description: "`level`. The status is 400 if the level is missing or invalid." },
    requiresAuth: true,
    runWhenServing(_, { context, query, response }) {
      const level = query.get("level");
      const result =
        level === null
          ? {
              ...runLogLevelCommand(context.log, null),
              error: "missing level parameter (example: log_level?level=debug)",
            }
          : runLogLevelCommand(context.log, level);
      if (result.error !== null) response.statusCode = 400;
      return toJsonFields(result);
    },
  },
  {
    names: ["get_trace_mask", "gtmk"],
    description: "Returns the trace mask.",
    response: { description: "`tracemask`." },
    runAlways: (_, { context }) => [["tracemask", context.traceMask.value]],
  },
  {
    names: ["set_trace_mask", "stmk"],
    description: "Sets the trace mask, which selects the requests that are logged at the level `trace`.",
    parameters: { description: "`traceMask` (query, required), a decimal 64-bit integer." },
    response: { description: "`tracemask`." },
    isMutating: true,
    runAlways(_, { context, query }) {
      const text = query.get("traceMask");
      if (text === null) return [["error", "setTraceMask requires long traceMask argument"]];
      const mask = parseLong(text);
      if (mask === null) return [["error", `setTraceMask requires long traceMask argument, got ${text}`]];
      context.traceMask.value = mask;
      return [["tracemask", mask]];
    },
  },
];

/**
 * Response body of the log_level admin command. `error` is null or explains why the level was not changed.
 */
interface LogLevelResponse {
  readonly level: string | null;
  readonly error: string | null;
}

/**
 * Implements the log_level admin command. Sets the level until the server stops, or only reports the current
 * level if `requestedLevel` is null. Accepts any name that `parseLogLevel` recognizes.
 */
export function runLogLevelCommand(log: Log, requestedLevel: string | null): LogLevelResponse {
  const { level } = log;
  if (level === undefined)
    return { level: null, error: "the embedding application's logger does not support changing the level" };
  if (requestedLevel === null) return { level, error: null };
  const newLevel = parseLogLevel(requestedLevel);
  if (newLevel === undefined) {
    const error = `invalid log level ${JSON.stringify(requestedLevel.slice(0, 20))}; expected one of ${LOG_LEVELS.join(", ")}`;
    return { level, error };
  }
  // Log the change while the more verbose level is active, so that the message is least likely to be
  // filtered.
  const message = `log level changed from ${level} to ${newLevel}`;
  if (isMoreVerbose(newLevel, level)) log.level = newLevel;
  log.warn(message);
  log.level = newLevel;
  return { level: newLevel, error: null };
}

function isMoreVerbose(newLevel: LogLevel, level: string): boolean {
  return LOG_LEVELS.indexOf(newLevel) < LOG_LEVELS.findIndex((name) => name === level);
}
