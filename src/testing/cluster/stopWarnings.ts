import type { Log, LogMethod } from "../../server/log/logger.ts";

/** Wraps a logger so that it omits warnings during a requested stop, which disconnects the other members. */
export function omitStopWarnings(log: Log, isStopping: () => boolean): Log {
  const warn: LogMethod = (
    fieldsOrMessage: string | Readonly<Record<string, unknown>>,
    message?: string,
  ): void => {
    if (isStopping()) return;
    if (typeof fieldsOrMessage === "string") log.warn(fieldsOrMessage);
    else log.warn(fieldsOrMessage, message ?? "");
  };
  // Inherit from the original logger, because its other methods may depend on state in `this`.
  return Object.create(log, { warn: { value: warn } });
}
