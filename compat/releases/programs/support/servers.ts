/* Configures, starts and queries servers as an operator does. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createConnection } from "node:net";
import { assertMatches, requireValue, waitUntil, type Json } from "./checks.ts";
import { PortLayout, type ServerPorts } from "./ports.ts";
import {
  run,
  serve,
  workDir,
  writeFile,
  type Arguments,
  type CommandOptions,
  type ServerProcess,
} from "./processes.ts";
import { WireClient } from "./wireClient.ts";

export const superCredentials = "super:secret";
export const superDigestSetting =
  "DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

export type MonitoredServer = ServerProcess & ServerPorts;
export type Member = MonitoredServer & { role: string };

export interface HttpOptions {
  method?: string;
  headers?: Record<string, string>;
  body?: string | Uint8Array;
  /** Digest credentials, as `name:password`. */
  credentials?: string | undefined;
}

export interface HttpResponse {
  status: number;
  headers: Headers;
  bytes: Buffer;
  text: string;
  json: Json;
}

export async function sendHttp(
  port: number,
  path: string,
  { method = "GET", headers, body, credentials }: HttpOptions = {},
): Promise<HttpResponse> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    method,
    headers: { ...(credentials !== undefined && { authorization: `digest ${credentials}` }), ...headers },
    ...(body !== undefined && { body: typeof body === "string" ? body : new Uint8Array(body) }),
  });
  const bytes = Buffer.from(await response.arrayBuffer());
  const text = String(bytes);
  const isJson = response.headers.get("content-type") === "application/json";
  return {
    status: response.status,
    headers: response.headers,
    bytes,
    text,
    json: isJson ? JSON.parse(text) : null,
  };
}

/** Returns the value of a series, given with its labels. Throws if the server does not export the series. */
export async function readMetric(port: number, series: string): Promise<number> {
  const lines = (await sendHttp(port, "/metrics")).text.split("\n");
  const line = lines.find((item) => item.startsWith(`${series} `));
  if (line === undefined) throw new Error(`/metrics lacks ${series}`);
  return Number(line.slice(series.length));
}

export function sendFourLetter(port: number, command: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let reply = "";
    const socket = createConnection(port, "127.0.0.1", () => socket.write(command));
    socket.on("data", (chunk) => (reply += chunk));
    socket.on("error", reject);
    socket.on("close", () => resolve(reply));
  });
}

/** Returns the mode that `srvr` reports, or undefined if the server is not serving. */
export async function getMode(port: number): Promise<string | undefined> {
  return /^Mode: (.*)$/m.exec(await sendFourLetter(port, "srvr"))?.[1];
}

/** Writes a file in the working directory, and returns its name for use as an argument. */
export function writeConfigFile(name: string, text: string): string {
  writeFile(`${workDir}/${name}`, text);
  return name;
}

/** Writes `<directory>/zoo.cfg` for a server that picks a free client port. */
export function writeServerConfig(directory: string, settings: string): void {
  writeFile(
    `${workDir}/${directory}/zoo.cfg`,
    `dataDir=./data\nclientPort=0\nclientPortAddress=127.0.0.1\n${settings}`,
  );
}

/** Returns the settings that enable the AdminServer, the metrics and all four-letter commands. */
export function formatMonitoring({ adminPort, metricsPort }: ServerPorts): string {
  return `admin.serverPort=${adminPort}
admin.rateLimiterIntervalInMS=0
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
metricsProvider.httpHost=127.0.0.1
metricsProvider.httpPort=${metricsPort}
4lw.commands.whitelist=*
`;
}

/** Runs `--print-config` and parses its `name=value  # origin` lines. */
export async function getEffectiveConfig(
  args: Arguments,
  options?: CommandOptions,
): Promise<Record<string, string>> {
  const { code, lines, stderr } = await run(["--print-config", ...args], options);
  assertMatches({ code, stderr }, { code: 0, stderr: "" });
  return Object.fromEntries(
    lines.map((line) => requireValue(/^([^=]+)=(.*) {2}# (.+)$/.exec(line)).slice(1, 3)),
  );
}

/** Starts the server whose zoo.cfg is in `cwd`, and waits for its AdminServer and metrics. */
export async function serveMonitored(
  cwd: string,
  { clientPort, adminPort, metricsPort }: ServerPorts,
): Promise<MonitoredServer> {
  const server = await serve(["zoo.cfg"], { cwd });
  await waitUntil(`readiness of ${cwd}`, async () => (await sendHttp(adminPort, "/readyz")).status === 200);
  await waitUntil(
    `the metrics of ${cwd}`,
    async () => (await sendHttp(metricsPort, "/metrics")).status === 200,
  );
  return { ...server, clientPort, adminPort, metricsPort };
}

/** Starts the members in the subdirectories 1, 2 and 3, and waits until they are ready. */
export function serveEnsemble(directory: string, ports: PortLayout): Promise<Member[]> {
  return Promise.all(
    [1, 2, 3].map(async (id) => {
      const server = await serveMonitored(`${directory}/${id}`, ports.getMember(id));
      // A member in read-only mode is ready before the election has finished.
      const role = await waitUntil(`server ${id} to join the quorum`, async () => {
        const mode = await getMode(server.clientPort);
        return mode !== "read-only" && mode;
      });
      return { ...server, port: server.clientPort, role };
    }),
  );
}

export function findMember(members: readonly Member[], role: string): Member {
  return requireValue(members.find((member) => member.role === role));
}

/** Opens a superuser session as soon as the server accepts one. */
export async function connectAsSuperuser(port: number): Promise<WireClient> {
  const client = await waitUntil(
    `a session on port ${port}`,
    () => WireClient.connect(port, { timeoutMs: 600_000 }),
    80_000,
  );
  await client.auth("digest", superCredentials);
  return client;
}

/** Writes a self-signed certificate to cert.pem, its key to key.pem, and both to server.pem. */
export function createCertificate(
  commonName: string,
  alternativeNames?: string,
): { key: string; cert: string } {
  const args = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2".split(" ");
  args.push("-subj", `/CN=${commonName}`, "-keyout", "key.pem", "-out", "cert.pem");
  if (alternativeNames !== undefined) args.push("-addext", `subjectAltName=${alternativeNames}`);
  execFileSync("openssl", args, { cwd: workDir, stdio: "pipe" });
  const key = readFileSync(`${workDir}/key.pem`, "utf8");
  const cert = readFileSync(`${workDir}/cert.pem`, "utf8");
  writeFile(`${workDir}/server.pem`, key + cert);
  return { key, cert };
}
