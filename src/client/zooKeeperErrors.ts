import { ErrorCode, errorCodeName } from "../../protocol/errors.ts";

/** An error returned by a server, or reported by the client on its behalf. */
export class ZooKeeperError extends Error {
  /** A value of `ErrorCode`, such as -101 for NONODE. */
  readonly code: number;
  /** The path as passed by the caller, or "" if the error does not concern a znode. */
  readonly path: string;

  constructor(code: number, path: string, message: string) {
    super(message);
    this.code = code;
    this.path = path;
  }
}

nameErrors(ZooKeeperError, "ZooKeeperError");

/** Sets the `name` of an error class explicitly, because minifiers rename classes. */
function nameErrors(Named: { readonly prototype: Error }, name: string): void {
  Object.defineProperty(Named.prototype, "name", { value: name, configurable: true, writable: true });
}

/**
 * Creates the error class for one code. `meaning` is used in the message unless the caller supplies a
 * message.
 */
function errorClass(name: string, code: ErrorCode, meaning: string) {
  class Named extends ZooKeeperError {
    constructor(path = "", message = path === "" ? meaning : `${path}: ${meaning}`) {
      super(code, path, message);
    }
  }
  nameErrors(Named, name);
  return Named;
}

export class SystemError extends errorClass("SystemError", ErrorCode.SYSTEMERROR, "the server has failed") {}
export class RuntimeInconsistencyError extends errorClass(
  "RuntimeInconsistencyError",
  ErrorCode.RUNTIMEINCONSISTENCY,
  "not done, because an earlier operation of the multi has failed",
) {}
export class DataInconsistencyError extends errorClass(
  "DataInconsistencyError",
  ErrorCode.DATAINCONSISTENCY,
  "the server's data is inconsistent",
) {}
export class ConnectionLossError extends errorClass(
  "ConnectionLossError",
  ErrorCode.CONNECTIONLOSS,
  "the connection was lost before the answer, so the server has done it or not",
) {}
export class MarshallingError extends errorClass(
  "MarshallingError",
  ErrorCode.MARSHALLINGERROR,
  "the server cannot read the request, or the answer would be too long",
) {}
export class UnimplementedError extends errorClass(
  "UnimplementedError",
  ErrorCode.UNIMPLEMENTED,
  "the server does not know this request; it may be too old",
) {}
export class OperationTimeoutError extends errorClass(
  "OperationTimeoutError",
  ErrorCode.OPERATIONTIMEOUT,
  "the server has given up after its timeout",
) {}
export class BadArgumentsError extends errorClass(
  "BadArgumentsError",
  ErrorCode.BADARGUMENTS,
  "the server refuses the arguments",
) {}
export class UnknownSessionError extends errorClass(
  "UnknownSessionError",
  ErrorCode.UNKNOWNSESSION,
  "the server does not know the session",
) {}
export class NewConfigNoQuorumError extends errorClass(
  "NewConfigNoQuorumError",
  ErrorCode.NEWCONFIGNOQUORUM,
  "too few of the servers in the new configuration are in touch with the leader",
) {}
export class ReconfigInProgressError extends errorClass(
  "ReconfigInProgressError",
  ErrorCode.RECONFIGINPROGRESS,
  "another reconfiguration is under way",
) {}
export class ApiError extends errorClass("ApiError", ErrorCode.APIERROR, "the server refuses the request") {}
export class NoNodeError extends errorClass("NoNodeError", ErrorCode.NONODE, "there is no such znode") {}
export class NoAuthError extends errorClass(
  "NoAuthError",
  ErrorCode.NOAUTH,
  "the ACL does not let this session do that",
) {}
export class BadVersionError extends errorClass(
  "BadVersionError",
  ErrorCode.BADVERSION,
  "the znode has another version; read it again",
) {}
export class NoChildrenForEphemeralsError extends errorClass(
  "NoChildrenForEphemeralsError",
  ErrorCode.NOCHILDRENFOREPHEMERALS,
  "an ephemeral znode cannot have children",
) {}
export class NodeExistsError extends errorClass(
  "NodeExistsError",
  ErrorCode.NODEEXISTS,
  "the znode exists already",
) {}
export class NotEmptyError extends errorClass(
  "NotEmptyError",
  ErrorCode.NOTEMPTY,
  "the znode has children",
) {}
export class SessionExpiredError extends errorClass(
  "SessionExpiredError",
  ErrorCode.SESSIONEXPIRED,
  "the session has expired; connect again",
) {}
export class InvalidCallbackError extends errorClass(
  "InvalidCallbackError",
  ErrorCode.INVALIDCALLBACK,
  "invalid callback",
) {}
export class InvalidAclError extends errorClass(
  "InvalidAclError",
  ErrorCode.INVALIDACL,
  'the server refuses the ACL; "creator" needs a session that has logged in',
) {}
export class AuthFailedError extends errorClass(
  "AuthFailedError",
  ErrorCode.AUTHFAILED,
  "the server refuses the login",
) {}
export class SessionMovedError extends errorClass(
  "SessionMovedError",
  ErrorCode.SESSIONMOVED,
  "the session has moved to another server",
) {}
export class NotReadOnlyError extends errorClass(
  "NotReadOnlyError",
  ErrorCode.NOTREADONLY,
  "the server is read-only, because it is cut off from the others",
) {}
export class EphemeralOnLocalSessionError extends errorClass(
  "EphemeralOnLocalSessionError",
  ErrorCode.EPHEMERALONLOCALSESSION,
  "a local session cannot have ephemeral znodes",
) {}
export class NoWatcherError extends errorClass(
  "NoWatcherError",
  ErrorCode.NOWATCHER,
  "there is no such watch",
) {}
export class RequestTimeoutError extends errorClass(
  "RequestTimeoutError",
  ErrorCode.REQUESTTIMEOUT,
  "the server has given up after its timeout",
) {}
export class ReconfigDisabledError extends errorClass(
  "ReconfigDisabledError",
  ErrorCode.RECONFIGDISABLED,
  "the servers do not allow reconfiguration; set reconfigEnabled=true",
) {}
export class SessionClosedRequireAuthError extends errorClass(
  "SessionClosedRequireAuthError",
  ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH,
  "the server takes only clients that log in",
) {}
export class QuotaExceededError extends errorClass(
  "QuotaExceededError",
  ErrorCode.QUOTAEXCEEDED,
  "a quota is exceeded",
) {}
export class ThrottledOpError extends errorClass(
  "ThrottledOpError",
  ErrorCode.THROTTLEDOP,
  "the server is overloaded and has dropped the request",
) {}

type AnswerError = new (path?: string, message?: string) => ZooKeeperError;

const errorClasses: readonly AnswerError[] = [
  SystemError,
  RuntimeInconsistencyError,
  DataInconsistencyError,
  ConnectionLossError,
  MarshallingError,
  UnimplementedError,
  OperationTimeoutError,
  BadArgumentsError,
  UnknownSessionError,
  NewConfigNoQuorumError,
  ReconfigInProgressError,
  ApiError,
  NoNodeError,
  NoAuthError,
  BadVersionError,
  NoChildrenForEphemeralsError,
  NodeExistsError,
  NotEmptyError,
  SessionExpiredError,
  InvalidCallbackError,
  InvalidAclError,
  AuthFailedError,
  SessionMovedError,
  NotReadOnlyError,
  EphemeralOnLocalSessionError,
  NoWatcherError,
  RequestTimeoutError,
  ReconfigDisabledError,
  SessionClosedRequireAuthError,
  QuotaExceededError,
  ThrottledOpError,
];

const classByCode = new Map(errorClasses.map((Each) => [new Each().code, Each]));

/** Returns the error for a response's error code. */
export function errorOfCode(code: number, path: string): ZooKeeperError {
  const Found = classByCode.get(code);
  return Found === undefined
    ? new ZooKeeperError(code, path, `${path}: error ${errorCodeName(code)}`)
    : new Found(path);
}
