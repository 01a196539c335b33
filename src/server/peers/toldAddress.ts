import { isIP } from "node:net";

/**
 * Checks whether a server's advertised addresses differ from those in the configuration. A machine may have
 * several names, and a server may bind a wildcard address, so ports are always compared but hosts only if
 * both are IP addresses.
 */
export function saysOther(
  told: readonly string[],
  known: readonly { readonly host: string; readonly port: number }[],
): boolean {
  return !told.some((text) => {
    const colon = text.lastIndexOf(":");
    const host = text.slice(0, colon).replace(/^\[|\]$/g, "");
    const isAny = isIP(host) === 0 || host === "0.0.0.0" || host === "::";
    return known.some(
      (each) =>
        each.port === Number(text.slice(colon + 1)) && (isAny || isIP(each.host) === 0 || each.host === host),
    );
  });
}
