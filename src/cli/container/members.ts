import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigDraft } from "./configDraft.ts";
import type { ImageName } from "./settingTables.ts";
import { splitList, splitAtWhitespace, unquote, type Variables } from "./variables.ts";

/** The member list of a container. */
export interface MemberList {
  /** The image whose format the list has. */
  readonly image: ImageName;
  readonly variable: string;
  /** Lines for zoo.cfg. In the official format, these can also be other settings, such as `group.1`. */
  readonly lines: readonly string[];
}

/** The server ID that a variable requests. */
export interface RequestedId {
  readonly variable: string;
  readonly id: string;
}

const addressPattern = String.raw`(?:\[[^\]]+\]|[^\s:=]+):\d+:\d+(?::(?:observer|participant))?`;
const bitnamiMember = new RegExp(String.raw`^(?<address>${addressPattern})(?:::(?<id>\d+))?$`);
const confluentMember = new RegExp(
  String.raw`^(?:server\.(?<id>\d+)=)?(?<address>${addressPattern}(?:;.+)?)$`,
);
/** A semicolon separates the entries, except before the client address of a `server.N=` entry. */
const listEntry = /server\.\d+=[^\s,;]+;(?:(?:\[[^\]]+\]|[^\s,;:=]+):)?\d+(?![^\s,;])|[^\s,;]+/g;

function parseMembers(variable: string, text: string, pattern: RegExp, example: string): string[] {
  return (unquote(text).match(listEntry) ?? []).map((entry, index) => {
    const groups = pattern.exec(entry)?.groups;
    if (groups === undefined)
      throw new ZabraError(`${variable}: "${entry}" is not a member address`, `use the format ${example}`);
    return `server.${groups["id"] ?? index + 1}=${groups["address"]}`;
  });
}

/** Returns true if ZOO_SERVERS has Bitnami's format, which lacks the `server.N=` prefixes. */
export function hasBitnamiMembers(variables: Variables): boolean {
  const text = variables.peek("ZOO_SERVERS")?.trim() ?? "";
  return text !== "" && !text.includes("=") && !text.startsWith("server.");
}

/** Returns true if ZOOKEEPER_SERVERS lists members. Applications use the same name for a connect string. */
export function hasConfluentMembers(variables: Variables): boolean {
  return /:\d+:\d+/.test(variables.peek("ZOOKEEPER_SERVERS") ?? "");
}

function readZooServers(variables: Variables): MemberList | null {
  const variable = "ZOO_SERVERS";
  const text = variables.get("ZOO_SERVERS");
  if (text === undefined) return null;
  if (!hasBitnamiMembers(variables))
    return { image: "official", variable, lines: splitAtWhitespace(unquote(text)) };
  const example =
    'zoo1:2888:3888,zoo2:2888:3888 or "server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181"';
  return { image: "Bitnami", variable, lines: parseMembers(variable, text, bitnamiMember, example) };
}

function readConfluentServers(variables: Variables): MemberList | null {
  const variable = "ZOOKEEPER_SERVERS";
  const isRequired =
    variables.peek("ZOOKEEPER_SERVER_ID") !== undefined && splitList(variables.peek(variable)).length > 1;
  if (!hasConfluentMembers(variables) && !isRequired) return null;
  const text = variables.get("ZOOKEEPER_SERVERS") ?? "";
  const lines = parseMembers(variable, text, confluentMember, "zoo1:2888:3888;zoo2:2888:3888");
  return { image: "Confluent", variable, lines };
}

export function getMemberIds(lines: readonly string[]): string[] {
  return lines.flatMap((line) => /^server\.(\d+)/.exec(line)?.[1] ?? []);
}

/** Returns true if the variables list an ensemble, but `image` would run a standalone server with them. */
export function isEnsembleIgnored(image: ImageName, variables: Variables, list: MemberList | null): boolean {
  if (list === null || getMemberIds(list.lines).length < 2) return false;
  if (image === "Confluent") return !hasConfluentMembers(variables);
  return image === "wurstmeister" || list.variable !== "ZOO_SERVERS";
}

/** Returns the member list, or null if there is none. Throws if two variables list different members. */
export function readMemberList(variables: Variables, isConfluent: boolean): MemberList | null {
  const zooList = readZooServers(variables);
  const confluentList = isConfluent ? readConfluentServers(variables) : null;
  if (zooList === null || confluentList === null) return zooList ?? confluentList;
  const [zooIds, confluentIds] = [zooList, confluentList].map(({ lines }) => getMemberIds(lines).toSorted());
  if (confluentIds.length > 1 && zooIds.join() !== confluentIds.join())
    throw new ZabraError(
      "ZOO_SERVERS and ZOOKEEPER_SERVERS list different members",
      "remove the variable that the previous image did not read",
    );
  variables.warnings.push("ZOO_SERVERS overrides ZOOKEEPER_SERVERS, because both list the members");
  return zooList;
}

const idVariables = [
  { image: "official", variable: "ZOO_MY_ID" },
  { image: "Bitnami", variable: "ZOO_SERVER_ID" },
  { image: "Confluent", variable: "ZOOKEEPER_SERVER_ID" },
] as const;

/** Returns the requested server ID. Prefers the variable of the image whose member list is in use. */
export function readRequestedId(variables: Variables, list: MemberList | null): RequestedId | null {
  const requests = idVariables.flatMap(({ image, variable }) => {
    const id = variables.peek(variable);
    return id === undefined ? [] : [{ image, variable, id: unquote(id) }];
  });
  const chosen = requests.find(({ image }) => image === list?.image) ?? requests.at(0) ?? null;
  for (const { variable, id } of requests)
    if (chosen !== null && id !== chosen.id) {
      variables.get(variable);
      variables.warnings.push(`${chosen.variable} overrides ${variable}, because both set the server ID`);
    }
  return chosen;
}

/** Adds Confluent's hierarchical quorum settings, which are numbered by their position in the variable. */
export function applyQuorumGroups(variables: Variables, draft: ConfigDraft): void {
  for (const [prefix, variable, text] of [
    ["group", "ZOOKEEPER_GROUPS", variables.get("ZOOKEEPER_GROUPS")],
    ["weight", "ZOOKEEPER_WEIGHTS", variables.get("ZOOKEEPER_WEIGHTS")],
  ])
    for (const [index, value] of (text?.split(";") ?? []).entries())
      draft.set(`${prefix}.${index + 1}`, value, variable);
}
