import type { LoadedConfig } from "../../server/config/loadConfig.ts";
import { getSettingSpec } from "../../server/config/settingsTable.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import type { Notice } from "../../util/zabraError.ts";

/**
 * Returns one line per setting with its effective value, followed by # and its source. Secrets are masked.
 */
export function formatConfig({ config }: LoadedConfig): string {
  const lines = [...config.source.effective].map(([name, { value, origin }]) => {
    const displayValue = getSettingSpec(name).isSecret && value !== "" ? "******" : value;
    return `${escapeInvisible(`${name}=${displayValue}  # ${origin}`)}\n`;
  });
  return lines.join("");
}

/** Returns one line per notice, prefixed with its level. */
export function formatNotices(notices: readonly Notice[]): string {
  return notices.map(({ level, text }) => `${level}: ${escapeInvisible(text)}\n`).join("");
}
