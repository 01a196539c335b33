import { createHash } from "node:crypto";
import { encodeString, type RawClient } from "./rawClient.ts";

const saslOpCode = 102;
const md5 = (...parts: (string | Buffer)[]): Buffer => {
  const hash = createHash("md5");
  for (const part of parts) hash.update(part);
  return hash.digest();
};

/** Computes the response to the server's challenge according to RFC 2831. */
function computeDigestResponse(challenge: string, user: string, password: string): string {
  const nonce = /nonce="([^"]+)"/.exec(challenge)?.[1] ?? "";
  const realm = /realm="([^"]+)"/.exec(challenge)?.[1] ?? "";
  const [cnonce, uri] = ["client-nonce", "zookeeper/zk-sasl-md5"];
  const a1 = md5(md5(`${user}:${realm}:${password}`), `:${nonce}:${cnonce}`).toString("hex");
  const a2 = md5(`AUTHENTICATE:${uri}`).toString("hex");
  const response = md5(`${a1}:${nonce}:00000001:${cnonce}:auth:${a2}`).toString("hex");
  return (
    `charset=utf-8,username="${user}",realm="${realm}",nonce="${nonce}",nc=00000001,cnonce="${cnonce}",` +
    `digest-uri="${uri}",maxbuf=65536,response=${response},qop=auth`
  );
}

/** Authenticates with SASL DIGEST-MD5, and returns the error code. */
export async function authenticate(client: RawClient, user: string, password: string): Promise<number> {
  const challengeReply = await client.request(1, saslOpCode, encodeString(""));
  const challenge = challengeReply.body.subarray(4).toString();
  return (await client.request(2, saslOpCode, encodeString(computeDigestResponse(challenge, user, password))))
    .err;
}
