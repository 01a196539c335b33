import { signal, useSignal } from "@preact/signals";
import type { ComponentChildren, JSX } from "preact";
import { formatHex } from "../../../protocol/longs.ts";
import type { Stat } from "../../../protocol/records/client.ts";
import { visibleText } from "../../core/visibleText.ts";
import { agoWords, clockTime, counted, numberText, sizeWords } from "../timeWords.ts";
import { happenings } from "../pageFeed.ts";
import { hrefOf } from "../pageRoute.ts";
import { zk } from "../pageSession.ts";
import { useWatchers } from "../sessions/useWatchers.ts";
import type { ShownZnode } from "./shownZnode.ts";
import type { AclEntry } from "../../client/browser/browserClient.ts";
import { AclButton } from "../bulk/choreButtons.tsx";
import { permissionWords, whoWords } from "../bulk/lostAccess.ts";

/** The stat, ACL, quota and watches of a znode. */
export function ZnodeFacts({ znode, stat }: { znode: ShownZnode; stat: Stat }): JSX.Element {
  const { path, acl, quota } = znode;
  return (
    <div class="znode-facts">
      <section class="panel">
        <header>
          <h3>Details</h3>
        </header>
        <dl class="facts">
          <Fact name="Type">{describeType(stat)}</Fact>
          <Fact name="Created">
            {stat.czxid === 0n ? "Built in" : <When at={stat.ctime} zxid={stat.czxid} />}
          </Fact>
          <Fact name="Modified">
            {stat.version === 0 ? "Never" : <When at={stat.mtime} zxid={stat.mzxid} />}
          </Fact>
          <Fact name="Version">{stat.version}</Fact>
          <Fact name="Children">
            {numberText(stat.numChildren)}
            {stat.cversion !== 0 && <Zxid id={stat.pzxid} name="pzxid" />}
          </Fact>
          {quota !== null && <Quota quota={quota} />}
          <Watchers path={path} />
        </dl>
      </section>
      <section class="panel">
        <header>
          <h3>ACL</h3>
          {typeof acl !== "string" && <AclButton path={path} acl={acl} />}
        </header>
        {typeof acl === "string" ? <p class="note">{acl}</p> : <AccessList key={path} acl={acl} />}
      </section>
    </div>
  );
}

function Fact({ name, children }: { name: string; children: ComponentChildren }): JSX.Element {
  return (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  );
}

const tickMs = 1000;
const now = signal(Date.now());
setInterval(() => (now.value = Date.now()), tickMs);

/** The age of a transaction, such as "3 minutes ago", and its zxid. `at` is in ms since 1970. */
function When({ at, zxid }: { at: bigint; zxid: bigint }): JSX.Element {
  const date = new Date(Number(at));
  return (
    <>
      <time dateTime={date.toISOString()} title={date.toLocaleString()}>
        {agoWords(date.getTime(), now.value)}
      </time>
      <Zxid id={zxid} name="zxid" />
    </>
  );
}

/** Links to the replay of the transaction while the page retains it. */
function Zxid({ id, name }: { id: bigint; name: string }): JSX.Element {
  const zxid = formatHex(id);
  const isRetained = happenings.value.some((event) => event.kind === "txn" && event.zxid === zxid);
  return (
    <small>
      {name} {isRetained ? <a href={hrefOf("ensemble", [zxid])}>{zxid}</a> : zxid}
    </small>
  );
}

function SessionLink({ id }: { id: string }): JSX.Element {
  return (
    <a href={hrefOf("sessions", [id])}>
      <code>{id}</code>
    </a>
  );
}

/** Servers report an owner of 0 for container and TTL znodes, too. */
function describeType({ ephemeralOwner: owner }: Stat): ComponentChildren {
  if (owner !== 0n) return ["Ephemeral, owned by session ", <SessionLink key="id" id={formatHex(owner)} />];
  return "Persistent, container or TTL";
}

function Quota({ quota: { limits, used } }: { quota: NonNullable<ShownZnode["quota"]> }): JSX.Element {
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
            {hard < 0n && " (soft limit)"}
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
const waitsWords = { data: "data", children: "children", all: "data and children", below: "recursive" };

/** Who watches the znode, on all members that can be asked. */
function Watchers({ path }: { path: string }): JSX.Element | null {
  const { answer, at, error, unasked } = useWatchers(path, watchersMs);
  if (answer === null) return null;
  const own = zk.value === null ? "" : formatHex(zk.value.session.id);
  const others = answer.watchers.filter(({ session }) => session !== own);
  const total = answer.total - (others.length < answer.watchers.length ? 1 : 0);
  return (
    <Fact name="Watched by">
      {counted(total, "other session")}
      {unasked.length > 0 && <small>Excludes unresponsive servers: {unasked.join(", ")}</small>}
      {error !== null && <small>As of {clockTime(at)}</small>}
      {others.map(({ session, address, waitsFor }, i) => (
        <p key={i}>
          <SessionLink id={session} />
          <small>
            {waitsWords[waitsFor]}
            {address !== undefined && `, from ${visibleText(address)}`}
          </small>
        </p>
      ))}
    </Fact>
  );
}

/** Entries that are shown at first, and with each further step. */
const step = 100;

/** Who may do what with a znode. An ACL may have tens of thousands of entries. */
function AccessList({ acl }: { acl: readonly AclEntry[] }): JSX.Element {
  const shown = useSignal(step);
  const left = acl.length - shown.value;
  return (
    <>
      <dl class="facts">
        {acl.slice(0, shown.value).map((entry, i) => (
          <Fact key={i} name={whoWords(entry)}>
            {permissionWords(entry.perms)}
          </Fact>
        ))}
      </dl>
      {left > 0 && (
        <button type="button" onClick={() => (shown.value += step)}>
          {numberText(left)} more
        </button>
      )}
    </>
  );
}
