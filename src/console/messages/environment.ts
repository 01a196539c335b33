/** Describes the environment that the console runs in. Served alongside the console as `place.json`. */
export interface ConsoleEnvironment {
  /** Whether all changes to znodes are rejected. */
  readonly isReadOnly: boolean;
  /** Present if the server would reject a session that this browser opens without a login. */
  readonly rejection?: SessionRejection;
  /** Present if the console is served by `zabra console`, which provides no event feed. */
  readonly gateway?: GatewayInfo;
  /**
   * URL of the fault injection WebSocket, which accepts `FaultCommand`s. Only set by `zabra ensemble` and
   * `zabra dev`.
   */
  readonly breaking?: string;
}

/** Why the server rejects a session. A page cannot read the response to a failed WebSocket upgrade. */
export interface SessionRejection {
  /** The cause and the fix, in full sentences. */
  readonly reason: string;
  /** Whether a `digest` login satisfies the server. */
  readonly acceptsPassword: boolean;
}

/** Describes the ensemble that `zabra console` serves at this URL. */
export interface GatewayInfo {
  /** The connect strings of all ensembles. The page for the first ensemble is at `../1/`. */
  readonly ensembles: readonly string[];
  /** The connect string of this ensemble. */
  readonly name: string;
  /** The chroot path, which the console displays as the root. Empty if there is no chroot. */
  readonly chroot: string;
  /** Options for the console's session. */
  readonly session: { readonly sessionTimeoutMs: number; readonly readOnly: boolean };
  /**
   * The identities, such as `digest:bob`, that command-line options add to each session. Passwords are not
   * included.
   */
  readonly logins: readonly string[];
}
