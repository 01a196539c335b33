import { effect, signal, untracked, type Signal } from "@preact/signals";
import { useEffect, useMemo } from "preact/hooks";
import { getErrorMessage } from "../../util/errorInspection.ts";
import {
  feeds,
  localFeed,
  type MemberWithFeed,
  type QueryParams,
  type ResponseByKind,
} from "./feedClient.ts";
import { currentCredentials } from "./session.ts";

const retryDelayMs = 1000;
/** Delay before the first retry. It is short, because the feed connects soon after the page loads. */
const firstRetryDelayMs = 200;

/** The latest result of a query. */
export interface QueryState<T> {
  /** Null until the first response arrives. */
  readonly response: T | null;
  /** Time of the response, in ms since the epoch. */
  readonly updatedAt: number;
  /** User-facing reason that the last attempt failed, or null if it succeeded. */
  readonly error: string | null;
}

const initialState = { response: null, updatedAt: 0, error: null };

/**
 * Queries a server every `intervalMs` while the component is mounted. With an interval of Infinity, the query
 * is repeated only after a reconnect. Failed queries are always retried, because the failure may be
 * transient.
 */
export function useQuery<Kind extends keyof ResponseByKind>(
  kind: Kind,
  params: QueryParams<Kind>,
  intervalMs: number,
  feed = localFeed,
): QueryState<ResponseByKind[Kind]> {
  return useMemberQueries(kind, params, intervalMs, [{ id: 0, feed }])[0];
}

/** Like `useQuery`, but queries several members (all of them by default). */
export function useMemberQueries<Kind extends keyof ResponseByKind>(
  kind: Kind,
  params: QueryParams<Kind>,
  intervalMs: number,
  members = feeds.value,
): readonly (QueryState<ResponseByKind[Kind]> & MemberWithFeed)[] {
  // Include the credentials in the key, so that one user's results are not exposed to the next user.
  const queryKey = JSON.stringify([kind, params, currentCredentials.value]);
  const queries = useMemo(
    () =>
      members.map((member) => ({ ...member, state: signal<QueryState<ResponseByKind[Kind]>>(initialState) })),
    [queryKey, members.length, ...members.map(({ feed }) => feed)],
  );
  useEffect(() => {
    const disposers = queries.map(({ feed, state }) =>
      effect(() => {
        // Do not query a remote member until the first attempt to connect to it has succeeded or failed.
        if (feed.connectCount.value === 0 && feed !== localFeed && feed.connectError.value === null)
          return undefined;
        return untracked(() => startPolling(() => feed.query(kind, params), intervalMs, state));
      }),
    );
    return () => disposers.forEach((dispose) => dispose());
  }, [queries]);
  return queries.map(({ id, feed, state }) => ({ id, feed, ...state.value }));
}

/** Polls until the returned function is called. */
function startPolling<T>(
  sendQuery: () => Promise<T>,
  intervalMs: number,
  state: Signal<QueryState<T>>,
): () => void {
  let isActive = true;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const poll = async (isFirstAttempt: boolean): Promise<void> => {
    const nextState = await sendQuery().then(
      (response) => ({ response, updatedAt: Date.now(), error: null }),
      (error: unknown) => ({ ...state.peek(), error: getErrorMessage(error) }),
    );
    if (!isActive) return;
    const hasFailed = nextState.error !== null;
    if (!hasFailed || !isFirstAttempt) state.value = nextState;
    const delayMs = hasFailed
      ? Math.min(intervalMs, isFirstAttempt ? firstRetryDelayMs : retryDelayMs)
      : intervalMs;
    if (delayMs < Infinity) timer = setTimeout(() => void poll(false), delayMs);
  };
  void poll(true);
  return () => {
    isActive = false;
    clearTimeout(timer);
  };
}
