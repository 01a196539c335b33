import type { SessionState } from "./clientSession.ts";
import { createKinds, type CreateForm } from "./createForm.ts";
import { aclVersion, flag, signal, version, type OptionKinds } from "../core/optionKinds.ts";

/** Options common to all requests. */
export interface RequestOptions {
  /**
   * Rejects the request with the signal's reason. A write that was already sent may or may not be applied.
   */
  readonly signal?: AbortSignal | undefined;
}

/** Options for a conditional write. */
export interface VersionOptions extends RequestOptions {
  /**
   * Expected version of the znode. The write fails with a `BadVersionError` on a mismatch. By default, any
   * version matches.
   */
  readonly version?: number;
}

export interface CreateOptions extends CreateForm, RequestOptions {
  /** Creates missing parents with the same ACL. If the ACL is `read`, the parents get the open ACL. */
  readonly parents?: boolean;
}

export interface DeleteOptions extends VersionOptions {
  /** Deletes all descendants first, one by one. */
  readonly recursive?: boolean;
}

export interface WatchOptions {
  /** Also watches all descendants of the znode. */
  readonly recursive?: boolean;
}

/** Validation rules for the options, used by `checkOptions`. */
export const requestKinds: OptionKinds<RequestOptions> = { signal };
export const versionKinds: OptionKinds<VersionOptions> = { version, signal };
export const aclVersionKinds: OptionKinds<VersionOptions> = { version: aclVersion, signal };
export const createOptionKinds: OptionKinds<CreateOptions> = { ...createKinds, parents: flag, signal };
export const deleteKinds: OptionKinds<DeleteOptions> = { version, recursive: flag, signal };
export const watchKinds: OptionKinds<WatchOptions> = { recursive: flag };

/** The client's view of a session. */
export interface ClientSessionInfo {
  /** The session ID, as it appears in `stat.ephemeralOwner`. */
  readonly id: bigint;
  /** Anyone who has the password and the session ID can take over the session. */
  readonly password: Uint8Array;
  readonly state: SessionState;
  /** The negotiated session timeout. */
  readonly timeoutMs: number;
}
