import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { errorText, isError } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { ListenAddress, ServerConfig } from "../config/serverConfig.ts";
import { ExitCode } from "../exitCodes.ts";
import { openClientStores } from "../net/clientTls.ts";
import { connectFailure } from "../net/hostAddresses.ts";
import { hostAndPort } from "../running/serverAddress.ts";
import type { Command } from "./commandLine.ts";
import { loadCommandConfig } from "./commandConfig.ts";

const answerMsMax = 5000;
/** The reason if the port is open and nothing comes. */
const silence = `silent for ${answerMsMax / 1000} s, so the server is frozen or overloaded`;

/**
 * `zabra status`: asks the server of a configuration for its role, and prints it as `Mode: follower`.
 * Resolves with 1 if the server does not answer or has no role.
 */
export async function runStatus(
  { file, defines }: Extract<Command, { kind: "status" }>,
  out: NodeJS.WritableStream,
  errors: NodeJS.WritableStream,
): Promise<ExitCode> {
  let place = "";
  try {
    const { config } = await loadCommandConfig({
      kind: "serve",
      positional: [file],
      options: {},
      defines,
      isReadOnly: true,
    });
    const address = clientAddressOf(config);
    if (address === null)
      throw new ZabraError(`${file}: the server has no port for clients to ask`, "", { code: "FAILED" });
    place = placeOf(address);
    const socket = await connectAsClient(config, address);
    const mode = /^Mode: .*$/m.exec(await answerTo("srvr", socket))?.[0];
    if (mode !== undefined) {
      out.write(`${mode}\n`);
      return ExitCode.EXECUTION_FINISHED;
    }
    errors.write(`the server at ${place} runs, but has no leader to follow; its log says why\n`);
  } catch (error) {
    if (error instanceof ZabraError) errors.write(`zabra: ${error.message}\n`);
    else if (isError(error) && error.message === silence)
      errors.write(`no answer from ${place}: ${silence}\n`);
    else errors.write(`no answer from ${place}, the server is probably not running: ${reasonOf(error)}\n`);
  }
  return ExitCode.UNEXPECTED_ERROR;
}

/** Returns where a server can be asked as clients do, without TLS if possible. Null without such a port. */
export function clientAddressOf({ network }: ServerConfig): ListenAddress | null {
  return network.clientAddress ?? network.secureClientAddress;
}

/** Returns an address as text. A server on all addresses can be reached on the loopback. */
export function placeOf({ host, port }: ListenAddress): string {
  return hostAndPort(host ?? "127.0.0.1", port);
}

/**
 * Connects to an address of `clientAddressOf`. With TLS, it shows the certificate of `ssl.client.keyStore`
 * or the server's own, because the server may demand one. Rejects with ZabraError if the stores are unusable.
 */
export async function connectAsClient(config: ServerConfig, address: ListenAddress): Promise<Socket> {
  if (address === config.network.clientAddress) return connect(optionsOf(address));
  const { context } = await openClientStores(config, "client");
  // The question and its answer are no secret, so it does not matter who answers.
  return connectTls({ ...context, ...optionsOf(address), rejectUnauthorized: false });
}

/**
 * A server on all addresses, or on localhost, listens on 127.0.0.1. The machine may not know the name
 * localhost.
 */
function optionsOf({ host, port }: ListenAddress): { readonly host: string; readonly port: number } {
  return { host: host === null || host.toLowerCase() === "localhost" ? "127.0.0.1" : host, port };
}

/** Sends a four-letter word. Resolves with the whole answer, which is empty if the server is silent. */
async function answerTo(word: string, socket: Socket): Promise<string> {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.setTimeout(answerMsMax, () => socket.destroy(new Error(silence)));
  socket.write(word);
  await once(socket, "close");
  return Buffer.concat(chunks).toString();
}

function reasonOf(error: unknown): string {
  return isError(error) ? connectFailure(error) : errorText(error);
}
