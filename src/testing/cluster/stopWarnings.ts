import type { Log, LogMethod } from "../../server/log/logger.ts";

/** Matches the warnings of a leader and of a follower whose peer closed the connection. */
const disconnectWarning = /^(server \d+ is gone|the role is over): closed/;

/** Wraps a logger so that it omits the disconnect warnings that follow when a test stops a server. */
export function omitStopWarnings(log: Log, hasStoppedMember: () => boolean): Log {
  const warn: LogMethod = (
    fieldsOrMessage: string | Readonly<Record<string, unknown>>,
    message?: string,
  ): void => {
    const text = typeof fieldsOrMessage === "string" ? fieldsOrMessage : (message ?? "");
    if (disconnectWarning.test(text) && hasStoppedMember()) return;
    if (typeof fieldsOrMessage === "string") log.warn(text);
    else log.warn(fieldsOrMessage, text);
  };
  // Inherit from the original logger, because its other methods may depend on state in `this`.
  return Object.create(log, { warn: { value: warn } });
}
