import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";

/** The sessions on a server and the ephemeral znodes that they own. */
export interface SessionDump {
  /** Session IDs in hex, sorted. */
  readonly sessions: readonly string[];
  /**
   * Lines of the form `<session>: <path> <path> …`. Both the lines and the paths within each line are sorted.
   */
  readonly ephemerals: readonly string[];
}

/** Sends the `dump` four-letter command and parses the response. */
export async function dumpSessions(port: number): Promise<SessionDump> {
  return parseSessionDump(await sendFourLetterCommand(port, "dump"));
}

/** Parses a standalone server's `dump` response. Throws if the expected sections are missing. */
export function parseSessionDump(text: string): SessionDump {
  const sections = /Session Sets[^\n]*\n([^]*?)ephemeral nodes dump:\n([^]*?)(?:Connections dump:|$)/.exec(
    text,
  );
  if (sections === null) throw new Error(`this is no session dump:\n${text}`);
  const sessions = [...sections[1].matchAll(/^\t(0x[0-9a-f]+)$/gm)].map((match) => match[1]);
  const pathsByOwner = new Map<string, string[]>();
  let paths: string[] = [];
  for (const line of sections[2].split("\n")) {
    if (line.startsWith("\t")) paths.push(line.slice(1));
    else if (line.startsWith("0x")) pathsByOwner.set(line.slice(0, -1), (paths = []));
  }
  const ephemerals = [...pathsByOwner].map(
    ([owner, ownedPaths]) => `${owner}: ${ownedPaths.sort().join(" ")}`,
  );
  return { sessions: sessions.sort(), ephemerals: ephemerals.sort() };
}

/**
 * Returns one line per difference, or an empty array if both servers have the same sessions and ephemerals.
 */
export function diffSessions(
  [left, right]: readonly [SessionDump, SessionDump],
  [leftName, rightName]: readonly [string, string],
): string[] {
  const describeMissing = (
    label: string,
    a: readonly string[],
    b: readonly string[],
    name: string,
  ): string[] => a.filter((text) => !b.includes(text)).map((text) => `${label} ${text}: only at ${name}`);
  return [
    ...describeMissing("session", left.sessions, right.sessions, leftName),
    ...describeMissing("session", right.sessions, left.sessions, rightName),
    ...describeMissing("ephemerals of", left.ephemerals, right.ephemerals, leftName),
    ...describeMissing("ephemerals of", right.ephemerals, left.ephemerals, rightName),
  ];
}
