import { escapePath } from "../../server/config/zooCfgParser.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { applyBitnamiVariables, isBitnamiTlsOnly } from "./bitnami.ts";
import { ConfigDraft } from "./configDraft.ts";
import type { ConfigFile } from "./configFile.ts";
import type { DataLocation } from "./dataLocation.ts";
import { applyQuorumGroups, getMemberIds, type MemberList } from "./members.ts";
import { confluentSettings, officialSettings, securityKey, type ImageName } from "./settingTables.ts";
import { isOff, splitAtWhitespace, unquote, type Variables } from "./variables.ts";

/** The result of translating the variables. */
export interface Translation {
  readonly draft: ConfigDraft;
  /** Lines that are written after the draft, exactly as the user gave them. */
  readonly literalLines: readonly string[];
  readonly jaasText: string;
}

const defaultClientPort = "2181";

/** Translates the variables that the user set. Adds no defaults. */
export function translateVariables(
  variables: Variables,
  images: readonly ImageName[],
  list: MemberList | null,
): Translation {
  const draft = new ConfigDraft(variables);
  if (images.includes("Confluent")) {
    draft.applyTable(confluentSettings);
    applyQuorumGroups(variables, draft);
  }
  draft.applyTable(officialSettings);
  const jaasText = images.includes("Bitnami") ? applyBitnamiVariables(variables, draft) : "";
  const literalLines = splitAtWhitespace(variables.get("ZOO_CFG_EXTRA"));
  if (list?.image === "official") literalLines.unshift(...list.lines);
  // In the other images, a single member runs in standalone mode.
  else if (list !== null && list.lines.length > 1) {
    const suffix = list.image === "Bitnami" ? `;${draft.get("clientPort") ?? defaultClientPort}` : "";
    for (const [key, address] of list.lines.map((line) => line.split("=")))
      draft.set(key, address + suffix, list.variable);
  }
  return { draft, literalLines, jaasText };
}

/** Returns the settings that the generated file will contain. */
export function collectValues({ draft, literalLines }: Translation): Map<string, string> {
  return new Map([
    ...Array.from(draft.entryByKey, ([key, { value }]) => [key, value] as const),
    ...literalLines.map((line) => [line.split("=")[0], line.slice(line.indexOf("=") + 1)] as const),
  ]);
}

/** Ensures that the server has a client port, and that no generated setting contradicts its server.N line. */
export function completeClientPort(
  translation: Translation,
  { image, id, hasList }: { readonly image: ImageName; readonly id: string; readonly hasList: boolean },
  variables: Variables,
): void {
  const { draft } = translation;
  // An ensemble keeps its plaintext port, which Bitnami's image writes into the server.N lines.
  const isTlsOnly = !hasList && draft.get("secureClientPort") !== undefined && isBitnamiTlsOnly(variables);
  if (isTlsOnly && !isClientPortExplicit(translation)) draft.entryByKey.delete("clientPort");
  const values = collectValues(translation);
  const port = values.get("clientPort");
  const isStandaloneDisabled = isOff(values.get("standaloneEnabled") ?? "");
  if (!hasList && (isStandaloneDisabled || (image === "official" && port === undefined))) {
    // ZOO_CFG_EXTRA can add more members to the official image's default member.
    const hasMembers = [...values.keys()].some((key) => key.startsWith("server."));
    const hasConfluentTls = variables.peek("ZOOKEEPER_SECURE_CLIENT_PORT") !== undefined;
    const hasDefaultPort = !isTlsOnly && (image === "official" || image === "Bitnami" || !hasConfluentTls);
    const suffix = port !== undefined || hasDefaultPort ? `;${port ?? defaultClientPort}` : "";
    draft.set(`server.${hasMembers ? 1 : id}`, `localhost:2888:3888${suffix}`);
  }
  const linePort = findLinePort(collectValues(translation), id);
  if (linePort !== undefined) {
    const entry = draft.entryByKey.get("clientPort");
    if (entry === undefined || unquote(entry.value) === linePort) return;
    variables.warnings.push(
      `ignoring ${entry.variable}, because server.${id} specifies the client port ${linePort}`,
    );
    draft.entryByKey.delete("clientPort");
    return;
  }
  // Bitnami's older scripts keep both ports open. Elsewhere, a TLS port means TLS only.
  if (
    (image === "Bitnami" && !isTlsOnly) ||
    !(values.has("secureClientPort") || values.has("dynamicConfigFile"))
  )
    draft.addDefaults({ clientPort: defaultClientPort });
}

/** Returns true if the user named the setting itself, with ZOO_CFG_clientPort or in ZOO_CFG_EXTRA. */
function isClientPortExplicit({ draft, literalLines }: Translation): boolean {
  return (
    draft.entryByKey.get("clientPort")?.variable === "ZOO_CFG_clientPort" ||
    literalLines.some((line) => line.startsWith("clientPort="))
  );
}

/** Warns if a server with Bitnami's TLS variables also accepts plaintext clients. */
export function warnAboutPlaintextPort(translation: Translation, id: string, variables: Variables): void {
  if (variables.getFlag("ZOO_TLS_CLIENT_ENABLE") !== true || isClientPortExplicit(translation)) return;
  const values = collectValues(translation);
  const linePort = findLinePort(values, id);
  const port = linePort ?? values.get("clientPort");
  if (port === undefined) return;
  const remedy =
    linePort !== undefined || isBitnamiTlsOnly(variables) || getMemberIds([...values.keys()]).length > 1
      ? "mount a zoo.cfg that has the TLS settings, and no client port in clientPort or in the server.N lines"
      : "set ZOO_ADMIN_SERVER_ADDRESS=127.0.0.1, which selects the defaults of Bitnami's image of June 2026, " +
        "and disables the AdminServer unless you set ZOO_ENABLE_ADMIN_SERVER=yes";
  variables.warnings.push(
    `port ${port} accepts plaintext clients despite ZOO_TLS_CLIENT_ENABLE; to close it, ${remedy}`,
  );
}

/** Returns the client port in a member's server.N line. */
function findLinePort(values: ReadonlyMap<string, string>, id: string): string | undefined {
  return /;(?:[^;]*:)?(\d+)/.exec(values.get(`server.${id}`) ?? "")?.[1];
}

export function formatGeneratedFile({ draft, literalLines }: Translation): string {
  for (const line of literalLines) draft.entryByKey.delete(line.split("=")[0]);
  return draft.format() + literalLines.map((line) => `${line}\n`).join("");
}

/** Returns a copy of another image's file that uses the directories of `location`. */
export function formatCopiedFile({ text, valueByKey }: ConfigFile, location: DataLocation): string {
  const lines = [`dataDir=${escapePath(location.dataDir)}`, `dataLogDir=${escapePath(location.dataLogDir)}`];
  const hasPort = [...valueByKey].some(
    ([key, value]) =>
      /^(clientPort|secureClientPort|dynamicConfigFile)$/.test(key) ||
      (key.startsWith("server.") && value.includes(";")),
  );
  if (!hasPort) lines.push(`clientPort=${defaultClientPort}`);
  return `${lines.join("\n")}\n${text.replace(/^[ \t]*data(Log)?Dir[ \t=:]/gm, "# $&")}`;
}

/**
 * Reports the variables that a supplied zoo.cfg overrides. Throws if the file lacks the security that the
 * variables request. Also throws if /conf/zoo.cfg lacks the members that the variables of another image
 * request, because that image would not have read the file.
 */
export function reportOverriddenVariables(
  { draft }: Translation,
  file: ConfigFile,
  warnings: string[],
): void {
  const ignoredNames = new Set<string>();
  for (const [key, { value, variable }] of draft.entryByKey) {
    if (variable === null || file.valueByKey.get(key) === unquote(value)) continue;
    if (Object.hasOwn(officialSettings, variable)) continue;
    const isMember = key.startsWith("server.");
    const isMissing = !file.valueByKey.has(key) && !(isMember && file.valueByKey.has("dynamicConfigFile"));
    const isRequired = isMember ? file.image === "official" : securityKey.test(key);
    if (isRequired && isMissing && !isOff(value))
      throw new ZabraError(
        `${variable} requires ${key}, but ${file.path} already exists and lacks that setting`,
        "add the setting to the file, remove the file so that it is generated, or remove the variable",
      );
    ignoredNames.add(variable);
  }
  if (ignoredNames.size > 0)
    warnings.push(`ignoring ${[...ignoredNames].join(", ")}, because ${file.path} takes precedence`);
}
