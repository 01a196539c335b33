import { getErrorMessage, isError } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";

/** A port to listen on, and the settings that specify it. */
export interface PortSpec {
  readonly host: string | null;
  readonly port: number;
  /** Setting that contains the port, such as `zoo.cfg line 3: clientPort=2181`. */
  readonly setting: string;
  /** Setting that contains the host. */
  readonly hostSetting: string;
}

/** Error codes that mean the address is invalid or does not belong to this machine. */
export const addressUnavailableCodes: ReadonlySet<string> = new Set([
  "EADDRNOTAVAIL",
  "EAFNOSUPPORT",
  "EINVAL",
]);

/**
 * Returns an error that explains to the administrator why the server cannot listen. Exit codes match
 * ZooKeeper's: 2 for an unknown host name, otherwise 1.
 */
export function createListenError(
  { host, port, setting, hostSetting }: PortSpec,
  cause: unknown,
): ZabraError {
  const code = getSystemErrorCode(cause);
  if (isDnsError(code))
    return new ZabraError(
      `${hostSetting}: cannot resolve host name ${host} (${code})`,
      `${getDnsHint(code)}, or use an IP address of this machine`,
      { cause },
    );
  const details = { code: "FAILED", cause } as const;
  if (addressUnavailableCodes.has(code))
    return new ZabraError(
      `${hostSetting}: ${host} is not an address of this machine (${code})`,
      "use a local address, or 0.0.0.0 for all addresses",
      details,
    );
  if (code === "EACCES")
    return new ZabraError(
      `${setting}: cannot listen on port ${port}: permission denied (${code})`,
      "choose a port above 1023, or allow this user to bind privileged ports",
      details,
    );
  const hint =
    code === "EADDRINUSE"
      ? `stop the process that is using the port, or choose another port (${setting})`
      : "";
  const reason = `cannot listen on ${host ?? "all addresses"}, port ${port}: ${getErrorMessage(cause)}`;
  return new ZabraError(reason, hint, details);
}

/**
 * Returns an error that explains why the server cannot listen on its election port. A common cause is a NAT
 * address, which reaches this machine but is not a local address.
 */
export function createElectionListenError({ host, port, hostSetting }: PortSpec, cause: unknown): ZabraError {
  const code = getSystemErrorCode(cause);
  let reason = getErrorMessage(cause);
  let hint = "";
  if (isDnsError(code)) {
    reason = `cannot resolve host name ${host} (${code})`;
    hint = getDnsHint(code);
  } else if (addressUnavailableCodes.has(code)) {
    reason = `${host} is not an address of this machine (${code})`;
    hint =
      "correct the address or the ID in myid, or set quorumListenOnAllIPs=true if the address is " +
      "forwarded to this machine";
  } else if (code === "EADDRINUSE")
    hint =
      "stop the process that is using the port, choose another port, or correct myid if it contains " +
      "another server's ID";
  const prefix = `${hostSetting}: cannot listen on election port ${port}`;
  return new ZabraError(`${prefix}: ${reason}`, hint, { code: "ELECTION_PORT", cause });
}

function isDnsError(code: string): boolean {
  return code === "ENOTFOUND" || code.startsWith("EAI_");
}

/** Returns the system error code of an error or its cause, or an empty string if there is none. */
export function getSystemErrorCode(error: unknown): string {
  if (!isError(error)) return "";
  return "code" in error && !(error instanceof ZabraError)
    ? String(error.code)
    : getSystemErrorCode(error.cause);
}

/** EAI_AGAIN means that no name server has answered, so the name may well be correct. */
function getDnsHint(code: string): string {
  return code === "EAI_AGAIN"
    ? "the DNS server does not respond, so restore DNS or add the name to the hosts file; otherwise, correct the host name"
    : "correct the host name";
}
