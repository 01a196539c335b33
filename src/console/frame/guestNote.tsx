import type { JSX } from "preact";
import { server } from "../pageFeed.ts";
import { counted } from "../timeWords.ts";

/** Says what `zabra observe` has compared, and what it cannot see. Nothing on a member. */
export function GuestNote(): JSX.Element | null {
  const guest = server.value?.guest;
  if (guest === undefined) return null;
  const { by, compared, voterGroups } = guest;
  const proof =
    by === "digests"
      ? `${counted(compared, "transaction")} with the leader's digest`
      : `${counted(compared, "znode")} equal to a voter's`;
  return (
    <section class="frame-guest" aria-label="Observer">
      <p class="note">
        Observing: {proof}. It shows the writes of all clients and takes none. Reads and watches at the
        members cannot be seen from here.
      </p>
      {voterGroups.length > 0 && (
        <p class="note bad" role="status">
          The voters have different trees: {voterGroups.map((ids) => ids.join(", ")).join(" against ")}.
        </p>
      )}
    </section>
  );
}
