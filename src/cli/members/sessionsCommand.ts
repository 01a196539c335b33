import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { toConnectionArgs } from "../connection/options.ts";
import {
  buildRequestOptions,
  isWellFormed,
  splitAddresses,
  urlHint,
} from "../storedData/downloadSnapshot.ts";
import { formatTable } from "../terminal/table.ts";
import { ZnodeExitCode } from "../znodes/errors.ts";
import { sortBySequence } from "../znodes/longListing.ts";
import { checkReadPath } from "../znodes/runZnodeCommand.ts";
import { listSessions, type Session } from "./sessionList.ts";

/** Implements `zabra sessions`, and resolves with the exit code. */
export async function runSessions({ values, positionals, tokens }: ArgumentsOf<"sessions">): Promise<number> {
  const path = positionals.length === 0 ? undefined : checkReadPath(positionals[0]);
  const urls = splitAddresses(values.from);
  if (urls.length === 0 || !urls.every(isWellFormed))
    throw new ZabraError("--from is not a list of AdminServer URLs", urlHint);
  const list = await listSessions(urls, buildRequestOptions(toConnectionArgs(tokens)));
  const { failures, missingIds, hasOmittedPaths } = list;
  for (const failure of failures) warn(failure);
  if (failures.length === urls.length) {
    warn("no server responded; specify the AdminServers with --from");
    return ExitCode.UNEXPECTED_ERROR;
  }
  if (missingIds.length > 0)
    warn(
      `the connections to server ${missingIds.join(", ")} are unknown, so sessions or their addresses may ` +
        "be missing; list the AdminServers of all members in --from",
    );
  const sessions =
    path === undefined
      ? list.sessions.toSorted((a, b) => a.id.length - b.id.length || (a.id < b.id ? -1 : 1))
      : selectOwners(list.sessions, path);
  if (hasOmittedPaths)
    warn("the server has hidden protected paths; to see them, pass the superuser's correct credentials");
  if (path !== undefined && sessions.length === 0) {
    warn(`${hasOmittedPaths ? "cannot tell whether there is an" : "found no"} ephemeral znode in ${path}`);
    if (hasOmittedPaths) return ZnodeExitCode.NO_AUTH;
  }
  const lines = values.json ? sessions.map((session) => JSON.stringify(session)) : formatSessions(sessions);
  process.stdout.write(lines.map((line) => `${escapeInvisible(line)}\n`).join(""));
  return failures.length === 0 ? ExitCode.EXECUTION_FINISHED : ExitCode.UNEXPECTED_ERROR;
}

function warn(message: string): void {
  process.stderr.write(`zabra sessions: ${escapeInvisible(message)}\n`);
}

/** Returns the sessions with their ephemeral znodes in a subtree, in sequence order. */
function selectOwners(sessions: readonly Session[], root: string): Session[] {
  const prefix = root === "/" ? root : `${root}/`;
  const ownerByPath = new Map<string, Session>();
  for (const session of sessions)
    for (const path of session.ephemerals)
      if (path === root || path.startsWith(prefix)) ownerByPath.set(path, session);
  const pathsByOwner = new Map<Session | undefined, string[]>();
  for (const path of sortBySequence([...ownerByPath.keys()].sort())) {
    const owner = ownerByPath.get(path);
    if (pathsByOwner.get(owner)?.push(path) === undefined) pathsByOwner.set(owner, [path]);
  }
  return [...pathsByOwner].flatMap(([owner, ephemerals]) => (owner ? [{ ...owner, ephemerals }] : []));
}

/** Formats one line for each ephemeral znode, so that grep finds a path together with its owner. */
function formatSessions(sessions: readonly Session[]): string[] {
  const rows = sessions.flatMap(({ id, address, server, timeoutMs, ephemerals }) =>
    (ephemerals.length > 0 ? ephemerals : [null]).map((path) => [id, address, server, timeoutMs, path]),
  );
  const header = ["SESSION", "ADDRESS", "SERVER", "TIMEOUT_MS", "EPHEMERAL"];
  return rows.length === 0 ? [] : formatTable([header, ...rows]);
}
