import type { JSX } from "preact";
import type { Member, ServerEvent } from "../../core/stats/feedForm.ts";
import { formatLag } from "../mergeMembers.ts";
import { RoleBadge, Table } from "../parts.tsx";

/** Each member's role and replication lag. `id` is the member that serves the page. */
export function MemberTable({ id, members }: Pick<ServerEvent, "id" | "members">): JSX.Element {
  return (
    <div class="panel">
      <header>
        <h2>Members</h2>
      </header>
      <Table label="Ensemble" heads={["Member", "Role", "Replication", "Epoch", "Last zxid", "Console"]}>
        {members.map((member) => (
          <tr key={member.id}>
            <th scope="row">{member.id}</th>
            <td>
              <RoleBadge role={member.role} />
            </td>
            <td class={member.silentMs === undefined ? "" : "ensemble-silent"}>{formatLag(member)}</td>
            <td>{member.epoch ?? "–"}</td>
            <td class="mono">{member.zxid ?? "–"}</td>
            <td>{member.id === id ? "this page" : consoleLink(member)}</td>
          </tr>
        ))}
      </Table>
    </div>
  );
}

function consoleLink({ consoleUrl }: Member): JSX.Element | string {
  return consoleUrl === undefined ? "–" : <a href={consoleUrl}>{new URL(consoleUrl).host}</a>;
}
