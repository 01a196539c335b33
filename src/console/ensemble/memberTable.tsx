import type { JSX } from "preact";
import type { ServerEvent } from "../../core/stats/feedForm.ts";
import { formatLag } from "../mergeMembers.ts";
import { RoleBadge, Table } from "../parts.tsx";

/** Each member's role and replication lag. `id` is the member that serves the page. */
export function MemberTable({ id, members }: Pick<ServerEvent, "id" | "members">): JSX.Element {
  return (
    <div class="panel ensemble-members">
      <header>
        <h2>Members</h2>
      </header>
      <Table label="Ensemble" heads={["Member", "Role", "Replication", "Epoch", "Last zxid", "Address"]}>
        {members.map((member) => (
          <tr key={member.id}>
            <th scope="row">
              {member.id === id || member.consoleUrl === undefined ? (
                member.id
              ) : (
                <a href={member.consoleUrl} title="Open this member's console">
                  {member.id}
                </a>
              )}
            </th>
            <td>
              <RoleBadge role={member.role} />
            </td>
            <td class={member.silentMs === undefined ? "" : "bad"}>{formatLag(member)}</td>
            <td>{member.epoch ?? "–"}</td>
            <td class="mono">{member.zxid ?? "–"}</td>
            <td>
              {member.address} {member.id === id && <span class="faint">this page</span>}
            </td>
          </tr>
        ))}
      </Table>
    </div>
  );
}
