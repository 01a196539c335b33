import { errorText, isError } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";

/** A port to listen on, and the settings that specify it. */
export interface WantedPort {
  readonly host: string | null;
  readonly port: number;
  /** Setting that contains the port, such as `zoo.cfg line 3: clientPort=2181`. */
  readonly setting: string;
  /** Setting that contains the host. */
  readonly hostSetting: string;
}

/** Error codes for an address that is not local or not valid. */
export const absentCodes: ReadonlySet<string> = new Set(["EADDRNOTAVAIL", "EAFNOSUPPORT", "EINVAL"]);

/**
 * Returns an error that explains to the administrator why the server cannot listen. Exit codes match
 * ZooKeeper's: 2 for an unknown host name, otherwise 1.
 */
export function listenRefusal({ host, port, setting, hostSetting }: WantedPort, cause: unknown): ZabraError {
  const system = systemCode(cause);
  if (isUnknownName(system))
    return new ZabraError(
      `${hostSetting}: no address is known for the name ${host} (${system})`,
      "correct it, or write an address of this machine",
      { cause },
    );
  const about = { code: "FAILED", cause } as const;
  if (absentCodes.has(system))
    return new ZabraError(
      `${hostSetting}: this machine has no address ${host} (${system})`,
      "write one that it has, or 0.0.0.0 for all of them",
      about,
    );
  if (system === "EACCES")
    return new ZabraError(
      `${setting}: this user may not listen on port ${port} (${system})`,
      "choose one above 1023, or allow it",
      about,
    );
  const advice = system === "EADDRINUSE" ? `stop what uses the port or choose another (${setting})` : "";
  const reason = `cannot listen on ${host ?? "all addresses"}, port ${port}: ${errorText(cause)}`;
  return new ZabraError(reason, advice, about);
}

/**
 * Returns an error that explains why the server cannot listen on its election port, which it needs to join
 * the ensemble. An address that is mapped to this machine by NAT is not a local address.
 */
export function electionRefusal({ host, port, hostSetting }: WantedPort, cause: unknown): ZabraError {
  const code = systemCode(cause);
  let reason = errorText(cause);
  let advice = "";
  if (isUnknownName(code)) {
    reason = `no address is known for the name ${host} (${code})`;
    advice = "correct it";
  } else if (absentCodes.has(code)) {
    reason = `this machine has no address ${host} (${code})`;
    advice =
      "correct it or the number in myid, or set quorumListenOnAllIPs=true if the address leads here from outside";
  } else if (code === "EADDRINUSE")
    advice = "stop what uses the port, choose another, or correct myid if it is another server's number";
  const place = `${hostSetting}: cannot listen on its election port ${port}`;
  return new ZabraError(`${place}: ${reason}`, advice, { code: "ELECTION_PORT", cause });
}

function isUnknownName(code: string): boolean {
  return code === "ENOTFOUND" || code.startsWith("EAI_");
}

/** Returns the system error code of an error or its cause, or an empty string if there is none. */
export function systemCode(error: unknown): string {
  if (!isError(error)) return "";
  return "code" in error && !(error instanceof ZabraError) ? String(error.code) : systemCode(error.cause);
}
