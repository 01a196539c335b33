/** What the file `place.json` beside the console says: where the page runs. */
export interface PagePlace {
  /** Whether all changes of znodes are refused. */
  readonly isReadOnly: boolean;
  /** Present if `zabra console` serves the page. There is no feed then. */
  readonly gateway?: GatewayPlace;
  /** URL of the WebSocket that takes `BreakOrder`s. Only `zabra ensemble` and `zabra dev` have one. */
  readonly breaking?: string;
}

/** The ensemble that `zabra console` shows at this address. */
export interface GatewayPlace {
  /** The connect strings of all ensembles. The page of the first one is `../1/`. */
  readonly ensembles: readonly string[];
  /** The connect string of this one. */
  readonly name: string;
  /** The znode that is shown as the root, or "" for the real one. */
  readonly chroot: string;
  /** Options of the page's session. */
  readonly session: { readonly sessionTimeoutMs: number; readonly readOnly: boolean };
  /** Whom the command line logs each session in as, such as `digest:bob`. It has no passwords. */
  readonly logins: readonly string[];
}
