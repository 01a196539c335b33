import type { AuthConfig } from "../config/serverConfig.ts";
import type { Refusal } from "./login.ts";
import type { ServerResponse } from "node:http";
import { errorText } from "../../core/thrown.ts";
import type { Field } from "./json.ts";

/** ZooKeeper's error message for a server that has no role. */
export const notServing = "This ZooKeeper instance is not currently serving requests";

export const tooManyWrong: Refusal = {
  status: 429,
  error: "too many wrong logins from this address; try again in a few seconds",
};

export const fromOtherSite: Refusal = {
  status: 403,
  error:
    "a web page of another site has sent this request; follow the link in the list of commands, " +
    "use a program such as curl, or name the page's host in admin.hostNames",
};

/** Rejects a request whose Host header does not match any of this server's names. */
export function underOtherName(host: string): Refusal {
  const name = JSON.stringify(host.slice(0, 100));
  return {
    status: 403,
    error:
      `the request is for the host ${name}, which is no name of this server; ` +
      "use its address, log in as the super user, or add the name to admin.hostNames",
  };
}

/** Rejects a remote client that is authorized only by an open ACL or by an ACL entry for its IP address. */
export function fromOutside({ superDigest, digestAlg }: AuthConfig): Refusal {
  const login = "log in as the super user by the header Authorization: digest <user>:<password>";
  const hash =
    digestAlg === "SHA1"
      ? "printf super:<password> | openssl dgst -sha1 -binary | base64"
      : `super:<password> by ${digestAlg}, in base64`;
  const key = `DigestAuthenticationProvider.superDigest=super:<hash> in zoo.cfg (the hash: ${hash})`;
  const way = superDigest === undefined ? `set ${key}, and ${login}` : login;
  return {
    status: 403,
    error:
      "Not authorized: from another machine, this command is for the super user, and for those to whom the ACL of / " +
      `grants everything by name; ${way}, or open it to everybody by admin.openToAnyone=true`,
  };
}

/**
 * Builds the response for a command that was not executed. DIFFERS: ZooKeeper leaves `error` null in most of
 * these cases.
 *
 * @param reason A message, or an error whose message is used.
 */
export function refused(response: ServerResponse, status: number, reason: unknown): Field[] {
  response.statusCode = status;
  return [["error", typeof reason === "string" ? reason : errorText(reason)]];
}
