/** The revocation status of a certificate according to a CRL or an OCSP responder. */
export type Verdict =
  | { readonly is: "good" }
  | { readonly is: "revoked"; readonly atMs: number; readonly reason: string }
  /** `why` is a human-readable explanation of why the status could not be determined. */
  | { readonly is: "unknown"; readonly why: string };

/** Maximum tolerated clock skew, as in Java: 15 minutes. */
export const clockSkewMs = 900_000;

const reasons = [
  "unspecified",
  "keyCompromise",
  "cACompromise",
  "affiliationChanged",
  "superseded",
  "cessationOfOperation",
  "certificateHold",
  "",
  "removeFromCRL",
  "privilegeWithdrawn",
  "aACompromise",
];

/** Returns the name of a CRLReason (RFC 5280, 5.3.1). */
export function reasonName(code: number | undefined): string {
  return reasons[code ?? 0] || `reason ${code}`;
}

/**
 * Returns the reason why a CRL or an OCSP response is not currently valid, or undefined if it is valid. A
 * response without an end time is valid only at the time it was issued, because an attacker could otherwise
 * replay an old response.
 */
export function outOfDate(fromMs: number, untilMs: number | undefined, nowMs: number): string | undefined {
  if (fromMs > nowMs + clockSkewMs) return `is from a later time, ${timeText(fromMs)}: compare the clocks`;
  if ((untilMs ?? fromMs) >= nowMs - clockSkewMs) return undefined;
  return untilMs === undefined
    ? `is out of date: it is from ${timeText(fromMs)} and does not say until when it holds (nextUpdate)`
    : `is out of date: it ended at ${timeText(untilMs)}`;
}

/** Formats a timestamp as human-readable UTC. */
export function timeText(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace("T", " ")
    .replace(/\.\d+Z$/, " UTC");
}
