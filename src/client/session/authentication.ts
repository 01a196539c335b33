import { Xid } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { toHex } from "../../core/auth/hashFunctions.ts";
import { DigestMd5Client } from "../../core/auth/sasl/digestMd5.ts";
import {
  anyRule,
  checkOptions,
  dataRule,
  stringRule,
  type OptionRule,
  type OptionRules,
} from "../../util/optionValidation.ts";
import { AuthFailedError } from "../errors.ts";
import { toBytes, type Data } from "../operationCodec.ts";
import type { AuthContext, ClientPlatform, KerberosOptions } from "../platform.ts";
import type { SendRequest } from "./clientSession.ts";

/** The session's credentials. The client authenticates again on each connection. */
export interface AuthOptions {
  /**
   * Credentials for the `digest` scheme, where `auth` is `user:password`, or for another scheme that the
   * servers support.
   */
  readonly auth?: readonly { readonly scheme: string; readonly auth: Data }[];
  /** Credentials for SASL DIGEST-MD5. The user must be defined in the servers' JAAS file. */
  readonly sasl?: { readonly username: string; readonly password: string };
  /**
   * Authenticates with Kerberos (SASL GSSAPI). `true` uses the tickets obtained by `kinit`. Requires Node and
   * the MIT Kerberos library.
   */
  readonly kerberos?: boolean | KerberosOptions;
}

const isSecret = true;
const secretRule: OptionRule = { ...stringRule, isSecret };

/** Validation rules for the authentication options. `checkAuthOptions` validates their contents. */
export const authRules: OptionRules<AuthOptions> = {
  auth: {
    isValid: Array.isArray,
    write: 'a list such as [{ scheme: "digest", auth: "bob:secret" }]',
    isSecret,
  },
  sasl: anyRule,
  kerberos: anyRule,
};

/** Throws a TypeError that describes the expected value if credentials are incomplete or invalid. */
export function checkAuthOptions({ auth, sasl }: AuthOptions): void {
  for (const entry of auth ?? [])
    checkOptions("auth entry", entry, { scheme: stringRule, auth: { ...dataRule, isSecret } }, [
      "scheme",
      "auth",
    ]);
  if (sasl !== undefined)
    checkOptions("sasl", sasl, { username: stringRule, password: secretRule }, ["username", "password"]);
}

/** Authenticates a connection. Rejects with an `AuthFailedError` if the server rejects the credentials. */
export async function authenticate(
  platform: ClientPlatform,
  sendRequest: SendRequest,
  options: AuthOptions,
  context: AuthContext,
): Promise<void> {
  const { auth = [], sasl, kerberos = false } = options;
  // Run SASL first, because a server may reject all other requests until SASL completes.
  if (sasl !== undefined) await authenticateDigestMd5(platform, sendRequest, sasl);
  if (kerberos !== false) {
    const send = async (token: Uint8Array): Promise<Uint8Array | null> =>
      (await sendRequest(OpCode.sasl, { token })).body.token;
    // `openSession` has already rejected this option if the platform does not support Kerberos.
    await platform.kerberosLogin?.(kerberos === true ? {} : kerberos, { ...context, send });
  }
  for (const { scheme, auth: credentials } of auth) {
    const record = { type: 0, scheme, auth: toBytes(credentials) };
    await sendRequest(OpCode.auth, record, Xid.AUTH).catch((error: unknown) => {
      if (!(error instanceof AuthFailedError)) throw error;
      throw new AuthFailedError("", `authentication failed for scheme ${JSON.stringify(scheme)}`);
    });
  }
}

async function authenticateDigestMd5(
  platform: ClientPlatform,
  sendRequest: SendRequest,
  { username, password }: NonNullable<AuthOptions["sasl"]>,
): Promise<void> {
  const send = async (token: Uint8Array): Promise<Uint8Array> => {
    const serverToken = (await sendRequest(OpCode.sasl, { token })).body.token;
    if (serverToken !== null) return serverToken;
    throw new AuthFailedError("", "the server does not support SASL DIGEST-MD5");
  };
  const client = new DigestMd5Client({
    protocol: "zookeeper",
    serverName: "zk-sasl-md5",
    user: username,
    password,
    hashFunctions: platform.digests,
    cnonce: toHex(platform.randomBytes(16)),
  });
  const response = client.respond(await send(new Uint8Array(0)));
  if (response === null) throw new AuthFailedError("", "the server sent no SASL DIGEST-MD5 challenge");
  const serverProof = await send(response).catch((error: unknown) => {
    if (!(error instanceof AuthFailedError)) throw error;
    throw new AuthFailedError("", `SASL authentication failed for ${JSON.stringify(username)}`);
  });
  if (!client.verifyServer(serverProof))
    throw new AuthFailedError("", "the server failed SASL mutual authentication");
}
