import { signal, useSignal } from "@preact/signals";
import type { ComponentChildren, JSX } from "preact";
import { formatHex } from "../../../protocol/longs.ts";
import type { Stat } from "../../../protocol/records/client.ts";
import { visibleText } from "../../core/visibleText.ts";
import { containerOwner, mayBeSession, ttlMsMax } from "../../core/znode/ephemeralOwner.ts";
import { agoWords, clockTime, counted, durationWords, sizeWords } from "../timeWords.ts";
import { happenings, server } from "../pageFeed.ts";
import { hrefOf } from "../pageRoute.ts";
import { zk } from "../pageSession.ts";
import { useWatchers } from "../sessions/useWatchers.ts";
import type { ShownZnode } from "./shownZnode.ts";
import type { AclEntry } from "../../client/browser/browserClient.ts";
import { permissionWords, whoWords } from "../chores/lostAccess.ts";

/** What is known of a znode beside its data, in words. */
export function ZnodeFacts({
  znode,
  stat,
}: {
  readonly znode: ShownZnode;
  readonly stat: Stat;
}): JSX.Element {
  const { path, acl, quota } = znode;
  return (
    <dl class="znode-facts">
      {stat.version !== 0 && (
        <Fact name="Changed">
          <Ago at={Number(stat.mtime)} /> by transaction <Zxid id={stat.mzxid} />
          <small>version {stat.version}</small>
        </Fact>
      )}
      <Fact name="Created">
        {stat.czxid === 0n ? (
          "with the tree itself"
        ) : (
          <>
            <Ago at={Number(stat.ctime)} /> by transaction <Zxid id={stat.czxid} />
          </>
        )}
        {stat.version === 0 && <small>never changed</small>}
      </Fact>
      <Fact name="Children">
        {stat.numChildren === 0 ? "None" : counted(stat.numChildren, "znode")}
        {stat.cversion !== 0 && (
          <small>
            last one came or went by transaction <Zxid id={stat.pzxid} />
          </small>
        )}
      </Fact>
      <Fact name="Lives">{lifeOf(stat)}</Fact>
      <Fact name="Access">{typeof acl === "string" ? acl : <AccessList key={path} acl={acl} />}</Fact>
      {quota !== null && <Quota quota={quota} />}
      <Watchers path={path} />
    </dl>
  );
}

function Fact({
  name,
  children,
}: {
  readonly name: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <div>
      <dt class="faint">{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

const tickMs = 1000;
const now = signal(Date.now());
setInterval(() => (now.value = Date.now()), tickMs);

/** A moment in words that stay true, such as "3 minutes ago". `at` is in ms since 1970. */
function Ago({ at }: { readonly at: number }): JSX.Element {
  const date = new Date(at);
  return (
    <time dateTime={date.toISOString()} title={date.toLocaleString()}>
      {agoWords(at, now.value)}
    </time>
  );
}

/** Leads to how the transaction has passed through the ensemble, as long as the page remembers it. */
function Zxid({ id }: { readonly id: bigint }): JSX.Element {
  const zxid = formatHex(id);
  if (!happenings.value.some((event) => event.kind === "txn" && event.zxid === zxid))
    return <code>{zxid}</code>;
  return (
    <a href={hrefOf("ensemble", [zxid])} title="See how it passed through the ensemble">
      <code>{zxid}</code>
    </a>
  );
}

function SessionLink({ id }: { readonly id: string }): JSX.Element {
  return (
    <a href={hrefOf("sessions", [id])}>
      <code>{id}</code>
    </a>
  );
}

/** What ends a znode. ZooKeeper keeps more than sessions in the field of its owner. */
function lifeOf({ ephemeralOwner: owner }: Stat): ComponentChildren {
  if (owner === 0n) return "until somebody deletes it";
  if (owner === containerOwner) return "until its last child is gone";
  if (mayBeSession(owner)) return ["as long as session ", <SessionLink key="id" id={formatHex(owner)} />];
  return `until it has not changed for ${durationWords(Number(owner & ttlMsMax))}`;
}

function Quota({
  quota: { limits, used },
}: {
  readonly quota: NonNullable<ShownZnode["quota"]>;
}): JSX.Element {
  const rows = [
    { what: "znodes", now: used.count, soft: limits.count, hard: limits.countHardLimit, show: String },
    { what: "of data", now: used.bytes, soft: limits.bytes, hard: limits.byteHardLimit, show: sizeWords },
  ];
  return (
    <Fact name="Quota">
      {rows.flatMap(({ what, now, soft, hard, show }) => {
        const limit = hard >= 0n ? hard : soft;
        if (limit < 0n) return [];
        const count = Math.max(0, Number(now));
        return (
          <p key={what}>
            {show(count)} of {show(Number(limit))} {what}
            {hard < 0n && <small> (soft limit)</small>}
            <meter
              min={0}
              low={Number(limit) * 0.8}
              high={Number(limit) - 0.5}
              max={Math.max(1, Number(limit))}
              optimum={0}
              value={count}
              aria-label={`Quota ${what}`}
            />
          </p>
        );
      })}
    </Fact>
  );
}

const watchersMs = 3000;
const waitsWords = {
  data: "data",
  children: "children",
  all: "data and children",
  below: "everything below",
} as const;

/** Who watches the znode, on all members that can be asked. */
function Watchers({ path }: { readonly path: string }): JSX.Element | null {
  const { answer, at, error, unasked } = useWatchers(path, watchersMs);
  if (answer === null) return null;
  const own = zk.value === null ? "" : formatHex(zk.value.session.id);
  const others = answer.watchers.filter(({ session }) => session !== own);
  const total = answer.total - (others.length < answer.watchers.length ? 1 : 0);
  const isLone = server.value?.members.length === 1;
  const known = total === 0 ? "by no other client" : `by ${counted(total, "session")}`;
  return (
    <Fact name="Watched">
      {isLone && total === 0 ? "by nobody but this page" : known}
      {unasked.length > 0 && <small>{` without those on member ${unasked.join(", ")}: no answer`}</small>}
      {error !== null && <small> as of {clockTime(at)}</small>}
      {others.map(({ session, address, waitsFor }, i) => (
        <p key={i}>
          <SessionLink id={session} /> <small>{waitsWords[waitsFor]}</small>
          {address !== undefined && <small class="znode-address">{visibleText(address)}</small>}
        </p>
      ))}
    </Fact>
  );
}

/** Entries that are shown at first, and with each further step. */
const step = 100;

/** Who may do what with a znode. An ACL may have tens of thousands of entries. */
function AccessList({ acl }: { readonly acl: readonly AclEntry[] }): JSX.Element {
  const shown = useSignal(step);
  const left = acl.length - shown.value;
  return (
    <>
      {acl.slice(0, shown.value).map((entry, i) => (
        <p key={i}>
          <strong>{whoWords(entry)}</strong> may {permissionWords(entry.perms)}
        </p>
      ))}
      {left > 0 && (
        <button type="button" onClick={() => (shown.value += step)}>
          {left.toLocaleString("en")} more
        </button>
      )}
    </>
  );
}
