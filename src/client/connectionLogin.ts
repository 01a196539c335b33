import { Xid } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { hex } from "../core/auth/hashFunctions.ts";
import { DigestMd5Client } from "../core/auth/sasl/digestMd5Client.ts";
import type { Ask } from "./clientSession.ts";
import type { ClientWorld, KerberosForm, LoginPlace } from "./clientWorld.ts";
import { bytesOf, type Data } from "./createForm.ts";
import {
  anything,
  checkOptions,
  data,
  text,
  type OptionKind,
  type OptionKinds,
} from "../core/optionKinds.ts";
import { AuthFailedError } from "./zooKeeperErrors.ts";

/** The session's credentials. The client authenticates again on each connection. */
export interface LoginForm {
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
  readonly kerberos?: boolean | KerberosForm;
}

const isSecret = true;
const secret: OptionKind = { ...text, isSecret };

/** Validation rules for the authentication options. `checkLogin` validates their contents. */
export const loginKinds: OptionKinds<LoginForm> = {
  auth: {
    takes: Array.isArray,
    write: 'a list such as [{ scheme: "digest", auth: "bob:secret" }]',
    isSecret,
  },
  sasl: anything,
  kerberos: anything,
};

/** Throws a TypeError that describes the expected value if credentials are incomplete or invalid. */
export function checkLogin({ auth, sasl }: LoginForm): void {
  for (const entry of auth ?? [])
    checkOptions("a login", entry, { scheme: text, auth: { ...data, isSecret } }, ["scheme", "auth"]);
  if (sasl !== undefined)
    checkOptions("sasl", sasl, { username: text, password: secret }, ["username", "password"]);
}

/** Authenticates a connection. Rejects with an `AuthFailedError` if the server rejects the credentials. */
export async function logIn(world: ClientWorld, ask: Ask, form: LoginForm, place: LoginPlace): Promise<void> {
  const { auth = [], sasl, kerberos = false } = form;
  // SASL goes first, because a server may reject all other requests until it completes.
  if (sasl !== undefined) await saslLogin(world, ask, sasl);
  if (kerberos !== false) {
    const send = async (token: Uint8Array): Promise<Uint8Array | null> =>
      (await ask(OpCode.sasl, { token })).body.token;
    // `connectWith` has already rejected this option if the platform does not support Kerberos.
    await world.logInByKerberos?.(kerberos === true ? {} : kerberos, { ...place, send });
  }
  for (const { scheme, auth: secret } of auth) {
    const record = { type: 0, scheme, auth: bytesOf(secret) };
    await ask(OpCode.auth, record, Xid.AUTH).catch((error: unknown) => {
      if (!(error instanceof AuthFailedError)) throw error;
      throw new AuthFailedError("", `the server refuses the login by the scheme ${JSON.stringify(scheme)}`);
    });
  }
}

async function saslLogin(
  world: ClientWorld,
  ask: Ask,
  { username, password }: NonNullable<LoginForm["sasl"]>,
): Promise<void> {
  const send = async (token: Uint8Array): Promise<Uint8Array> => {
    const answer = (await ask(OpCode.sasl, { token })).body.token;
    if (answer !== null) return answer;
    throw new AuthFailedError("", "the server does not log in clients by SASL DIGEST-MD5");
  };
  const client = new DigestMd5Client({
    protocol: "zookeeper",
    serverName: "zk-sasl-md5",
    user: username,
    password,
    digests: world.digests,
    cnonce: hex(world.randomBytes(16)),
  });
  const response = client.respond(await send(new Uint8Array(0)));
  if (response === null) throw new AuthFailedError("", "the server has sent no challenge of SASL DIGEST-MD5");
  const proof = await send(response).catch((error: unknown) => {
    if (!(error instanceof AuthFailedError)) throw error;
    throw new AuthFailedError("", `the server refuses the SASL login of ${JSON.stringify(username)}`);
  });
  if (!client.isProved(proof))
    throw new AuthFailedError("", "the server has not proved that it knows the password");
}
