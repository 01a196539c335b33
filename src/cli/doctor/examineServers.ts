import { connect } from "../../client/node/nodeClient.ts";
import { parseConnectString } from "../../client/connectString.ts";
import { formatHex } from "../../../protocol/longs.ts";
import type { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { connectOptions } from "../connection/openConnection.ts";
import type { ConnectionForm } from "../connection/connectionForm.ts";
import { sayProgress } from "../transfer/progressLine.ts";
import type { Diagnosis, Finding } from "./diagnosis.ts";
import { configPath, parseMembers } from "./memberFindings.ts";

/** The result of querying one server. */
interface Answer {
  readonly server: string;
  readonly fault: string | null;
  /** Null for a standalone server. */
  readonly members: QuorumConfig | null;
}

/** Timeout for querying one server, in ms. */
const answerMsMax = 10_000;

/**
 * Queries running servers one at a time to check that each accepts clients and that all agree on the
 * membership. Also queries any other members that have a client address in the configuration.
 */
export async function examineServers(form: ConnectionForm): Promise<Diagnosis> {
  const name = form.server ?? "";
  const answers: Answer[] = [];
  const named = new Set(serversIn(name));
  const waiting = [...named];
  for (let server = waiting.shift(); server !== undefined; server = waiting.shift()) {
    if (answers.some((answer) => answer.server === server)) continue;
    sayProgress(`asking ${server}`);
    const answer = await ask(form, server, named.has(server));
    answers.push(answer);
    if (answer.members !== null)
      waiting.push(...clientAddresses(answer.members, connectOptions(form).tls !== undefined));
  }
  const good = answers.filter(({ fault }) => fault === null);
  const findings: Finding[] = answers.flatMap(({ server, fault }) =>
    fault === null
      ? []
      : [
          {
            kind: "server",
            weight: "refused",
            cause: `${server} lets no client in: ${fault}`,
            loss: "nothing that is known; clients of this server wait",
            next: "on its machine: zabra doctor <zoo.cfg>, and read the last lines of its log",
          },
        ],
  );
  findings.push(...disagreement(good));
  const memberCount = Math.max(0, ...good.map(({ members }) => members?.servers.size ?? 0));
  const others = memberCount > answers.length ? `; name all ${memberCount} members to compare them` : "";
  const state = `${good.length} of ${answers.length} servers that answer${others}`;
  return { name, findings, state, usedBy: null, repair: null };
}

function serversIn(text: string): string[] {
  try {
    return parseConnectString(text).servers.map(({ host, port, url }) => url ?? addressText(host, port));
  } catch (error) {
    throw new ZabraError(errorText(error));
  }
}

function addressText(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns the members' client addresses. A wildcard address is replaced with the member's quorum host. */
function clientAddresses(members: QuorumConfig, usesTls: boolean): string[] {
  return [...members.servers.values()].flatMap((server) => {
    const { addresses, secureClientAddress } = server;
    // With port unification, the plaintext port also accepts TLS.
    const clientAddress = (usesTls ? secureClientAddress : undefined) ?? server.clientAddress;
    if (clientAddress === null || clientAddress.port === 0) return [];
    const isForAll = ["0.0.0.0", "::", "0:0:0:0:0:0:0:0"].includes(clientAddress.host);
    return [addressText(isForAll ? addresses[0].host : clientAddress.host, clientAddress.port)];
  });
}

/**
 * @param isNamed Whether the user specified this server. The user's credentials are never sent to other
 *   servers.
 */
async function ask(form: ConnectionForm, server: string, isNamed: boolean): Promise<Answer> {
  const options = connectOptions(form);
  const { tls } = options;
  const sessionTimeoutMs = Math.min(form.timeoutMs, answerMsMax);
  const chosen = isNamed ? options : tls === undefined ? {} : { tls };
  try {
    const zk = await connect(server, { ...chosen, sessionTimeoutMs, readOnly: true });
    try {
      const { data } = await zk.get(configPath, { signal: AbortSignal.timeout(answerMsMax) });
      return { server, fault: null, members: parseMembers(data) };
    } finally {
      await zk.close();
    }
  } catch (error) {
    const hint = isNamed ? "" : " (no credentials were sent; to send them, add this server to --server)";
    return { server, fault: errorText(error) + hint, members: null };
  }
}

/**
 * Reports servers that disagree on the membership. Members on the same configuration version have identical
 * configuration text.
 */
function disagreement(answers: readonly Answer[]): Finding[] {
  const byText = new Map<string, Answer[]>();
  for (const answer of answers) {
    const text = answer.members?.text ?? "";
    byText.set(text, [...(byText.get(text) ?? []), answer]);
  }
  if (byText.size < 2) return [];
  const groups = [...byText.values()].map((group) => {
    const [{ members }] = group;
    const what =
      members === null
        ? "are no members of an ensemble"
        : `know ${members.servers.size} members, version ${formatHex(members.version)}`;
    return `${group.map(({ server }) => server).join(", ")} ${what}`;
  });
  return [
    {
      kind: "member",
      weight: "todo",
      cause: `the servers disagree about the members: ${groups.join("; ")}`,
      loss: "nothing yet; with two lists, two majorities can be possible, and each could serve writes of its own",
      next:
        "write the same lines server.N into the zoo.cfg of each server, or into the file that its dynamicConfigFile names, " +
        "and start them again one by one",
    },
  ];
}
