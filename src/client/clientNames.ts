// The types and error classes that every entry point exports.
export type { AclEntry, AclForm } from "./aclForm.ts";
export type { SessionEnd, SessionState } from "./clientSession.ts";
export type { CreateModeName, Data } from "./createForm.ts";
export type { FollowOptions, Found } from "./follow.ts";
export type { HeldLock } from "./holding.ts";
export type { LockOptions } from "./lock.ts";
export type { EnsembleConfig, ReconfigureForm } from "./ensembleConfig.ts";
export type { MultiOp, MultiResult } from "./multiForm.ts";
export type { ReadOp, ReadResult } from "./multiForm.ts";
export type { SessionEvent } from "./sessionEvents.ts";
export type { Watch, WatchEvent } from "./watchReader.ts";
export type {
  ClientSessionInfo,
  CreateOptions,
  DeleteOptions,
  RequestOptions,
  VersionOptions,
  WatchOptions,
} from "./requestOptions.ts";
export type { ZooKeeper } from "./zooKeeper.ts";
export {
  ApiError,
  AuthFailedError,
  BadArgumentsError,
  BadVersionError,
  ConnectionLossError,
  DataInconsistencyError,
  EphemeralOnLocalSessionError,
  InvalidAclError,
  InvalidCallbackError,
  MarshallingError,
  NewConfigNoQuorumError,
  NoAuthError,
  NoChildrenForEphemeralsError,
  NoNodeError,
  NoWatcherError,
  NodeExistsError,
  NotEmptyError,
  NotReadOnlyError,
  OperationTimeoutError,
  QuotaExceededError,
  ReconfigDisabledError,
  ReconfigInProgressError,
  RequestTimeoutError,
  RuntimeInconsistencyError,
  SessionClosedRequireAuthError,
  SessionExpiredError,
  SessionMovedError,
  SystemError,
  ThrottledOpError,
  UnimplementedError,
  UnknownSessionError,
  ZooKeeperError,
} from "./zooKeeperErrors.ts";
