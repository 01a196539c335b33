/* Reduces monitoring responses to their field names, types and labels, in the format of the recordings. */
import { splitNames } from "./baseline.ts";
import { sendFourLetter, sendHttp, type MonitoredServer } from "./servers.ts";
import { CreateMode, WireClient } from "./wireClient.ts";

/** Fields by command or metric name. */
type Fields = Record<string, string[]>;

/** The sections of a recording: AdminServer commands, Prometheus metrics and four-letter commands. */
export const responseKinds = ["commands", "metrics", "words"] as const;
export type ResponseKind = (typeof responseKinds)[number];
export type ResponseFields = Record<ResponseKind, Fields>;

/** The key of the standalone role in the recordings. */
export const standaloneRole = "lone";
export const fieldSeparator = " ; ";

export const fourLetterCommands = splitNames(
  "conf cons crst dirs dump envi gtmk hash isro mntr ruok srst srvr stat stmk wchc wchp wchs",
);

const adminCommands = splitNames(
  "configuration connections dirs dump environment get_trace_mask hash hot_paths initial_configuration " +
    "is_read_only last_snapshot leader log_level monitor observers ruok server_stats stats " +
    "system_properties top_clients voting_view watch_summary watches watches_by_path zabstate",
);

export function parseFourLetterFields(reply: string): string[] {
  return [
    ...new Set(reply.match(/^zk_\w+(?=\t)|\b[a-zA-Z][\w.]*(?==)|^[A-Za-z][\w /]+?(?=:| \(\d)/gm)),
  ].sort();
}

function getScalarType(value: unknown): string {
  if (typeof value === "string") return /^0x[0-9a-f]+$/.test(value) ? "0x" : "text";
  return value === null ? "null" : typeof value;
}

/** Lists `path:type` for each JSON field. Keys that are data, such as session IDs, become `*`. */
function listJsonFields(value: unknown, path = ""): string[] {
  if (typeof value !== "object" || value === null) return [`${path}:${getScalarType(value)}`];
  const isList = Array.isArray(value);
  const fields = Object.entries(value).flatMap(([key, child]) => {
    if (isList) return listJsonFields(child, `${path}[]`);
    const name = /^[a-z][\w.]*$/i.test(key) ? key : "*";
    return listJsonFields(child, path === "" ? name : `${path}.${name}`);
  });
  if (path !== "" && !path.endsWith("[]")) fields.unshift(`${path}:${isList ? "list" : "object"}`);
  return [...new Set(fields)];
}

/** Lists the type, then the series, of each metric. Keeps only the label values that queries select by. */
export function parseMetrics(text: string): Fields {
  const families: Record<string, Set<string>> = {};
  let family = "";
  for (const line of text.split("\n")) {
    const [, name, type] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? [];
    if (name !== undefined) {
      family = name;
      families[family] = new Set([type]);
    }
    const [, sample, labelText = ""] = /^(\w+)(?:\{(.*)\})? \S+$/.exec(line) ?? [];
    if (sample === undefined) continue;
    const labels = Array.from(labelText.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g), ([, label, value]) =>
      /^(quantile|le|area|role)$/.test(label) ? `${label}=${value}` : label,
    );
    families[family].add(`${sample.slice(family.length)}{${labels.join()}}`);
  }
  return Object.fromEntries(Object.entries(families).map(([name, fields]) => [name, [...fields]]));
}

function maskLearnerIds(fields: string[]): string[] {
  return [...new Set(fields.map((field) => field.replace(/_\d+_(?=learner_handler)/, "_N_")))];
}

/** Queries every monitoring interface while a client has an ephemeral znode and a watch. */
export async function collectResponseFields({
  port,
  adminPort,
  metricsPort,
}: MonitoredServer): Promise<ResponseFields> {
  const client = await WireClient.connect(port);
  const path = await client.create("/app/watched", "", { flags: CreateMode.ephemeral });
  await client.set(path, "1");
  await client.get(path, true);
  const fields: ResponseFields = {
    words: {},
    commands: {},
    metrics: parseMetrics((await sendHttp(metricsPort, "/metrics")).text),
  };
  // stmk does not reply until it receives its argument.
  for (const command of fourLetterCommands.filter((name) => name !== "stmk"))
    fields.words[command] = parseFourLetterFields(await sendFourLetter(port, command));
  for (const command of adminCommands)
    fields.commands[command] = listJsonFields((await sendHttp(adminPort, `/commands/${command}`)).json);
  await client.close();
  fields.words.mntr = maskLearnerIds(fields.words.mntr);
  fields.commands.monitor = maskLearnerIds(fields.commands.monitor);
  return fields;
}
