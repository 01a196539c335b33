import { ErrorCode } from "../../../protocol/errors.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { ZooKeeperError } from "../../client/zooKeeperErrors.ts";

/** Advice on authenticating as a user who can read and write all znodes. */
export const superLogin = "log in as a super user: --auth digest:super:<password>";

const adviceByCode: ReadonlyMap<number, string> = new Map([
  [ErrorCode.NOAUTH, superLogin],
  [ErrorCode.INVALIDACL, "the server knows no such scheme of ACLs; set up its provider"],
  [ErrorCode.UNIMPLEMENTED, "for TTLs, set extendedTypesEnabled=true in zoo.cfg"],
  [ErrorCode.QUOTAEXCEEDED, "raise the quota, or turn enforceQuota off meanwhile"],
  [ErrorCode.CONNECTIONLOSS, "look whether its jute.maxbuffer is lower than where the data comes from"],
  [ErrorCode.NOTREADONLY, "the server has no leader; wait for one"],
]);

/**
 * Converts a server error to a user-facing error with advice. Returns other errors unchanged.
 *
 * @param end Appended to the message.
 */
export function explainRefusal(error: unknown, end = ""): unknown {
  if (!(error instanceof ZooKeeperError)) return error;
  const advice = adviceByCode.get(error.code);
  const message = `${error.message}${advice === undefined ? "" : `; ${advice}`}${end}`;
  return new ZabraError(message, "", { code: "FAILED", cause: error });
}
