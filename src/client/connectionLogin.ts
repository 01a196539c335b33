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

/** Who the session is. Each connection of it logs in again. */
export interface LoginForm {
  /** Identities by the scheme `digest`, whose `auth` is `user:password`, or by another one of the servers. */
  readonly auth?: readonly { readonly scheme: string; readonly auth: Data }[];
  /** A user of the servers' JAAS file, who logs in by SASL DIGEST-MD5. */
  readonly sasl?: { readonly username: string; readonly password: string };
  /**
   * Logs in by Kerberos (SASL GSSAPI); `true` takes the tickets of `kinit`. It needs Node, and the library of
   * MIT Kerberos.
   */
  readonly kerberos?: boolean | KerberosForm;
}

const isSecret = true;
const secret: OptionKind = { ...text, isSecret };

/** What the options of a login take. `checkLogin` looks into them. */
export const loginKinds: OptionKinds<LoginForm> = {
  auth: {
    takes: Array.isArray,
    write: 'a list such as [{ scheme: "digest", auth: "bob:secret" }]',
    isSecret,
  },
  sasl: anything,
  kerberos: anything,
};

/** Throws a TypeError that says what to write if a login leaves open who the client is. */
export function checkLogin({ auth, sasl }: LoginForm): void {
  for (const entry of auth ?? [])
    checkOptions("a login", entry, { scheme: text, auth: { ...data, isSecret } }, ["scheme", "auth"]);
  if (sasl !== undefined)
    checkOptions("sasl", sasl, { username: text, password: secret }, ["username", "password"]);
}

/** Logs in on a connection. Rejects with an `AuthFailedError` if the server refuses. */
export async function logIn(world: ClientWorld, ask: Ask, form: LoginForm, place: LoginPlace): Promise<void> {
  const { auth = [], sasl, kerberos = false } = form;
  // First, because a server may let nobody do anything before.
  if (sasl !== undefined) await saslLogin(world, ask, sasl);
  if (kerberos !== false) {
    const send = async (token: Uint8Array): Promise<Uint8Array | null> =>
      (await ask(OpCode.sasl, { token })).body.token;
    // `connectWith` has rejected the option if the platform lacks Kerberos.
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
