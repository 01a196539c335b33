import { signal, useSignal } from "@preact/signals";
import type { ComponentChildren, JSX } from "preact";
import type { Stat } from "../../../../protocol/records/client.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import type { AclEntry } from "../../../client/browser/browserClient.ts";
import { escapeInvisible } from "../../../util/escapeInvisible.ts";
import type { WatchersResponse } from "../../messages/feed.ts";
import { formatIdentity, formatPermissions } from "../bulk/aclSafety.ts";
import { AclButton } from "../bulk/toolbar.tsx";
import { formatMembers } from "../components.tsx";
import { localFeed, recentEvents } from "../feedClient.ts";
import { formatAge, formatBytes, formatCount, formatNumber, formatTime } from "../format.ts";
import { buildHref } from "../router.ts";
import { zk } from "../session.ts";
import { useMemberQueries, type QueryState } from "../useQuery.ts";
import type { ZnodeDetails } from "./currentZnode.ts";

/** The stat, ACL, quota and watches of a znode. */
export function ZnodeDetailPanels({ znode, stat }: { znode: ZnodeDetails; stat: Stat }): JSX.Element {
  const { path, acl, quota } = znode;
  return (
    <div class="znode-facts">
      <section class="panel">
        <header>
          <h3>Details</h3>
        </header>
        <dl class="facts">
          {/* A stat does not distinguish persistent, container and TTL znodes. */}
          {stat.ephemeralOwner !== 0n && (
            <DetailRow name="Type">
              Ephemeral, owned by session <SessionLink id={formatHex(stat.ephemeralOwner)} />
            </DetailRow>
          )}
          <DetailRow name="Created">
            {stat.czxid === 0n ? "Built-in" : <TxnTime at={stat.ctime} zxid={stat.czxid} />}
          </DetailRow>
          <DetailRow name="Modified">
            {stat.version === 0 ? "Never" : <TxnTime at={stat.mtime} zxid={stat.mzxid} />}
          </DetailRow>
          <DetailRow name="Version">{stat.version}</DetailRow>
          <DetailRow name="Children">
            {formatNumber(stat.numChildren)}
            {stat.cversion !== 0 && <ZxidLink id={stat.pzxid} name="pzxid" />}
          </DetailRow>
          {quota !== null && <QuotaUsage quota={quota} />}
          <WatcherList path={path} />
        </dl>
      </section>
      <section class="panel">
        <header>
          <h3>ACL</h3>
          {typeof acl !== "string" && <AclButton path={path} acl={acl} />}
        </header>
        {typeof acl === "string" ? <p class="note">{acl}</p> : <AclList key={path} acl={acl} />}
      </section>
    </div>
  );
}

function DetailRow({ name, children }: { name: string; children: ComponentChildren }): JSX.Element {
  return (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  );
}

const clockUpdateIntervalMs = 1000;
const currentTime = signal(Date.now());
setInterval(() => (currentTime.value = Date.now()), clockUpdateIntervalMs);

/** Shows the age of a transaction, such as "3 minutes ago", and its zxid. `at` is in ms since the epoch. */
function TxnTime({ at, zxid }: { at: bigint; zxid: bigint }): JSX.Element {
  const date = new Date(Number(at));
  return (
    <>
      <time dateTime={date.toISOString()} title={date.toLocaleString()}>
        {formatAge(date.getTime(), currentTime.value)}
      </time>
      <ZxidLink id={zxid} name="zxid" />
    </>
  );
}

/** Displays a zxid, linked to its replay if the transaction is still in `recentEvents`. */
function ZxidLink({ id, name }: { id: bigint; name: string }): JSX.Element {
  const zxid = formatHex(id);
  const isRetained = recentEvents.value.some((event) => event.kind === "txn" && event.zxid === zxid);
  return (
    <small>
      {name} {isRetained ? <a href={buildHref("ensemble", [zxid])}>{zxid}</a> : zxid}
    </small>
  );
}

function SessionLink({ id }: { id: string }): JSX.Element {
  return (
    <a href={buildHref("sessions", [id])}>
      <code>{id}</code>
    </a>
  );
}

function QuotaUsage({
  quota: { limits, usage },
}: {
  quota: NonNullable<ZnodeDetails["quota"]>;
}): JSX.Element {
  const rows = [
    {
      unit: "znodes",
      usage: usage.count,
      softLimit: limits.count,
      hardLimit: limits.countHardLimit,
      format: String,
    },
    {
      unit: "of data",
      usage: usage.bytes,
      softLimit: limits.bytes,
      hardLimit: limits.byteHardLimit,
      format: formatBytes,
    },
  ];
  return (
    <DetailRow name="Quota">
      {rows.flatMap(({ unit, usage, softLimit, hardLimit, format }) => {
        const limit = hardLimit >= 0n ? hardLimit : softLimit;
        if (limit < 0n) return [];
        const usedAmount = Math.max(0, Number(usage));
        return (
          <p key={unit}>
            {format(usedAmount)} of {format(Number(limit))} {unit}
            {hardLimit < 0n && " (soft limit)"}
            <meter
              min={0}
              low={Number(limit) * 0.8}
              high={Number(limit) - 0.5}
              max={Math.max(1, Number(limit))}
              optimum={0}
              value={usedAmount}
              aria-label={`Quota ${unit}`}
            />
          </p>
        );
      })}
    </DetailRow>
  );
}

const watchersPollIntervalMs = 3000;
const watchTypeLabels = { data: "data", children: "children", all: "data and children", below: "recursive" };

/** Lists the sessions that watch the znode, collected from all reachable members. */
function WatcherList({ path }: { path: string }): JSX.Element | null {
  const { response, updatedAt, error, omissions } = useWatchers(path, watchersPollIntervalMs);
  if (response === null) return null;
  const localSessionId = zk.value === null ? "" : formatHex(zk.value.session.id);
  const otherWatchers = response.watchers.filter(({ session }) => session !== localSessionId);
  const otherSessionCount = response.total - (otherWatchers.length < response.watchers.length ? 1 : 0);
  return (
    <DetailRow name="Watched by">
      {formatCount(otherSessionCount, "other session")}
      {omissions.map((text) => (
        <small key={text}>{text}</small>
      ))}
      {error !== null && <small>As of {formatTime(updatedAt)}</small>}
      {otherWatchers.map(({ session, address, waitsFor: watchType }, i) => (
        <p key={i}>
          <SessionLink id={session} />
          <small>
            {watchTypeLabels[watchType]}
            {address !== undefined && `, from ${escapeInvisible(address)}`}
          </small>
        </p>
      ))}
    </DetailRow>
  );
}

/** Number of ACL entries displayed initially and added by each click on the "more" button. */
const aclPageSize = 100;

/** Lists the entries of an ACL in pages, because an ACL can have tens of thousands of entries. */
function AclList({ acl }: { acl: readonly AclEntry[] }): JSX.Element {
  const visibleCount = useSignal(aclPageSize);
  const remainingCount = acl.length - visibleCount.value;
  return (
    <>
      <dl class="facts">
        {acl.slice(0, visibleCount.value).map((entry, i) => (
          <DetailRow key={i} name={formatIdentity(entry)}>
            {formatPermissions(entry.perms)}
          </DetailRow>
        ))}
      </dl>
      {remainingCount > 0 && (
        <button type="button" onClick={() => (visibleCount.value += aclPageSize)}>
          {formatNumber(remainingCount)} more
        </button>
      )}
    </>
  );
}

/**
 * Queries all members for the watchers of a znode, because each member only knows its own clients' watches.
 * The response is null until the local member has responded. `omissions` explains which members' watchers are
 * not included.
 */
function useWatchers(
  path: string,
  intervalMs: number,
): QueryState<WatchersResponse> & { readonly omissions: string[] } {
  const queries = useMemberQueries("watchers", { path }, intervalMs);
  const {
    response = null,
    updatedAt = 0,
    error = null,
  } = queries.find(({ feed }) => feed === localFeed) ?? {};
  const remoteQueries = queries.filter(({ feed }) => feed !== localFeed);
  const remoteResponses = remoteQueries.flatMap((query) =>
    query.error === null ? (query.response ?? []) : [],
  );
  const missingByReason = Map.groupBy(
    remoteQueries.filter((query) => query.error !== null || query.response === null),
    (query) => query.feed.unavailableReason.value ?? query.error ?? "waiting for a response",
  );
  const omissions = Array.from(
    missingByReason,
    ([reason, members]) => `Excludes ${formatMembers(members)}: ${reason}`,
  );
  if (response === null) return { response, updatedAt, error, omissions };
  const watchers = [response, ...remoteResponses].flatMap((memberResponse) => memberResponse.watchers);
  const total = remoteResponses.reduce((sum, memberResponse) => sum + memberResponse.total, response.total);
  return { response: { ...response, watchers, total }, updatedAt, error, omissions };
}
