import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { parseConnectString } from "../../client/connectString.ts";
import { createLinkFactory } from "../../client/node/linkFactory.ts";
import type { TlsOptions } from "../../client/node/tls.ts";
import { detectForeignProtocol } from "../../client/session/serverConnection.ts";
import { disableIssuerLookup } from "../../node/tlsIssuerCycles.ts";
import type { ListenAddress, ServerConfig } from "../../server/config/serverConfig.ts";
import { describeConnectError } from "../../server/net/addresses.ts";
import { openClientStores } from "../../server/net/clientTlsStores.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { getErrorMessage, isError } from "../../util/errorInspection.ts";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { parseSrvrResponse, type SrvrResponse } from "../../util/srvrResponse.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { loadCommandConfig } from "../config/loadCommandConfig.ts";
import { explainLinkError, getRootCause } from "../connection/openConnection.ts";
import {
  defaultConnectString,
  readClientProperties,
  readClientTls,
  toConnectionArgs,
  type ConnectionArgs,
} from "../connection/options.ts";
import { ResponseTimeoutError, sendFourLetterCommand, type FourLetterResponse } from "../fourLetterClient.ts";
import type { Command } from "../parsedCommand.ts";

const responseTimeoutMs = 5000;
/** Error message for a server that accepts the connection but does not respond. */
const timeoutMessage = `timed out after ${responseTimeoutMs / 1000} s; the server is hung or overloaded`;
export const responseLimits = { timeoutMs: responseTimeoutMs, timeoutMessage, maxBytes: 64 * 1024 };

export type StatusCommand = Extract<Command, { kind: "status" }>;

/** A server to query. */
interface Target {
  readonly hostPort: string;
  readonly sendSrvr: () => Promise<FourLetterResponse>;
  /** Returns the message for a connection that failed, or that closed without a response (null). */
  readonly formatFailure: (error: unknown) => string;
}

/**
 * Implements `zabra status`: queries a server for its role and prints it, for example `Mode: follower`.
 * Resolves with exit code 1 if a server does not respond or has no role.
 */
export async function runStatus(
  command: StatusCommand,
  stdout: NodeJS.WritableStream,
  stderr: NodeJS.WritableStream,
): Promise<ExitCode> {
  let targets: Target[];
  try {
    targets = command.positional.length > 0 ? [await loadTarget(command)] : await listTargets(command);
  } catch (error) {
    return reportInvalidArguments(command, error, stderr);
  }
  const results = await Promise.all(targets.map(queryMode));
  for (const [index, result] of results.entries())
    if ("failure" in result) stderr.write(result.failure);
    else stdout.write(`${targets.length > 1 ? `${targets[index].hostPort} ` : ""}Mode: ${result.mode}\n`);
  return results.every((result) => "mode" in result)
    ? ExitCode.EXECUTION_FINISHED
    : ExitCode.UNEXPECTED_ERROR;
}

/** Prints an error in the options or the zoo.cfg, and returns the exit code. */
export function reportInvalidArguments(
  { positional }: StatusCommand,
  error: unknown,
  stderr: NodeJS.WritableStream,
): ExitCode {
  const file = positional.at(0);
  const hint = /:\d+$/.test(file ?? "") ? ". To query an address, put --server before it" : "";
  stderr.write(`zabra: ${getErrorMessage(error)}${hint}\n`);
  return file === undefined ? ExitCode.INVALID_INVOCATION : ExitCode.UNEXPECTED_ERROR;
}

export async function queryMode(
  target: Target,
): Promise<{ mode: string; response: SrvrResponse } | { failure: string }> {
  const { hostPort, sendSrvr, formatFailure } = target;
  try {
    const { bytes, error } = await sendSrvr();
    if (error !== null) throw error;
    if (bytes.length === 0) return { failure: formatFailure(null) };
    const response = parseSrvrResponse(bytes.toString());
    if (response.mode !== undefined) return { mode: response.mode, response };
    // Installed systemd units (deploy/zookeeper.service) wait for the words "no leader", so keep them.
    return { failure: `the server at ${hostPort} is running but has no leader; see its log for details\n` };
  } catch (error) {
    if (error instanceof ZabraError) return { failure: `zabra: ${error.message}\n` };
    if (error instanceof ResponseTimeoutError)
      return { failure: `no response from ${hostPort}: ${timeoutMessage}\n` };
    return { failure: formatFailure(error) };
  }
}

/** Resolves with the configuration in the zoo.cfg, and the server's client address. */
export async function loadStatusConfig({
  positional,
  defines,
}: StatusCommand): Promise<{ config: ServerConfig; address: ListenAddress; hostPort: string }> {
  const { config } = await loadCommandConfig({
    kind: "serve",
    positional,
    options: {},
    defines,
    isReadOnly: true,
  });
  const address = getClientAddress(config);
  if (address === null) throw new ZabraError(`${positional[0]}: no client port is configured`);
  return { config, address, hostPort: formatListenAddress(address) };
}

/** Resolves with the server that a zoo.cfg describes. */
async function loadTarget(command: StatusCommand): Promise<Target> {
  const { config, address, hostPort } = await loadStatusConfig(command);
  const memberHint =
    config.ensemble === null
      ? ""
      : ". A member that waits for its disk closes its ports too; check with zabra doctor";
  return {
    hostPort,
    sendSrvr: async () =>
      sendFourLetterCommand(await connectAsClient(config, address), "srvr", responseLimits),
    formatFailure: (error) =>
      error === null || hasErrorCode(error, "ECONNRESET") || hasErrorCode(error, "EPIPE")
        ? formatClosed(hostPort)
        : `no response from ${hostPort}; the server is probably not running: ${describeError(error)}${memberHint}\n`,
  };
}

/** Resolves with the servers that the znode commands would connect to. */
function listTargets(command: StatusCommand): Promise<Target[]> {
  const { connectString, tls } = readStatusOptions(command);
  return createTargets(connectString, tls);
}

export function readStatusOptions({ tokens, defines }: StatusCommand): {
  connectString: string;
  tls: TlsOptions | undefined;
  args: ConnectionArgs;
} {
  const defineTokens = defines.map((name) => ({ key: "define", name, text: name.slice(2), position: 0 }));
  const args = toConnectionArgs([...defineTokens, ...tokens], responseTimeoutMs);
  const tls = readClientTls(readClientProperties(args), args.pem);
  return { connectString: args.server ?? defaultConnectString, tls, args };
}

export async function createTargets(connectString: string, tls: TlsOptions | undefined): Promise<Target[]> {
  const { servers } = parseConnectString(connectString);
  if (servers[0].url !== undefined)
    throw new ZabraError("a WebSocket URL does not report a role", "specify the client port in --server");
  const openLink = await createLinkFactory(connectString, tls ?? false);
  return servers.map((server) => {
    const hostPort = formatHostPort(server.host, server.port);
    return {
      hostPort,
      async sendSrvr() {
        const response = await sendFourLetterCommand(
          (listener) => openLink(server, listener),
          "srvr",
          responseLimits,
        );
        // A link reports even a normal close as an error.
        const { mode, isNotServing } = parseSrvrResponse(response.bytes.toString());
        if (mode !== undefined || isNotServing) return { ...response, error: null };
        if (response.bytes.length === 0) return response;
        return { ...response, error: detectForeignProtocol(response.bytes) ?? response.error };
      },
      formatFailure: (error) =>
        isError(error)
          ? `no response from ${hostPort}: ${explainLinkError(getRootCause(error), tls !== undefined)}\n`
          : formatClosed(hostPort),
    };
  });
}

function formatClosed(hostPort: string): string {
  return (
    `no response from ${hostPort}: the connection was accepted and then closed, as when the server has ` +
    "reached a connection limit or rejects the TLS handshake; run zabra doctor <zoo.cfg>\n"
  );
}

/** Returns the server's client address, preferring the non-TLS port, or null if it has no client port. */
export function getClientAddress({ network }: ServerConfig): ListenAddress | null {
  return network.clientAddress ?? network.secureClientAddress;
}

/** Formats a listen address as host:port, using 127.0.0.1 if the server listens on all interfaces. */
export function formatListenAddress({ host, port }: ListenAddress): string {
  return formatHostPort(host ?? "127.0.0.1", port);
}

/**
 * Connects to an address returned by `getClientAddress`. With TLS, presents the certificate from
 * `ssl.client.keyStore` or the server's own certificate, because the server may require client
 * authentication. Rejects with ZabraError if the key or trust store is unusable.
 */
export async function connectAsClient(config: ServerConfig, address: ListenAddress): Promise<Socket> {
  if (address === config.network.clientAddress) return connect(toSocketOptions(address));
  const { context } = await openClientStores(config, "client");
  // Neither the request nor the response is confidential, so the server certificate is not verified.
  return disableIssuerLookup(
    connectTls({ ...context, ...toSocketOptions(address), rejectUnauthorized: false }),
  );
}

/**
 * Returns the socket options for an address. Maps a wildcard address and localhost to 127.0.0.1, because
 * localhost may not resolve.
 */
function toSocketOptions({ host, port }: ListenAddress): { readonly host: string; readonly port: number } {
  return { host: host === null || host.toLowerCase() === "localhost" ? "127.0.0.1" : host, port };
}

function describeError(error: unknown): string {
  return isError(error) ? describeConnectError(error) : getErrorMessage(error);
}
