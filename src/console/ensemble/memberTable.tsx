import type { JSX } from "preact";
import type { Member, ServerEvent } from "../../core/stats/feedForm.ts";
import { counted, lastingWords, shortMs } from "../timeWords.ts";

/** Where each member is, and how far behind. */
export function MemberTable({
  server: { id, members },
}: {
  readonly server: Pick<ServerEvent, "id" | "members">;
}): JSX.Element {
  return (
    <div class="scrolled" role="group" aria-label="Members" tabIndex={0}>
      <table aria-label="Ensemble">
        <thead>
          <tr>
            <th scope="col">Member</th>
            <th scope="col">Role</th>
            <th scope="col" class="number">
              Epoch
            </th>
            <th scope="col">Last transaction on disk</th>
            <th scope="col">Behind the leader</th>
            <th scope="col">Console</th>
          </tr>
        </thead>
        <tbody>
          {members.map((member) => (
            <tr key={member.id}>
              <th scope="row">{member.id}</th>
              <td>
                <span class={`badge role-${member.role}`}>{member.role}</span>
                {member.silentMs !== undefined && (
                  <small class="ensemble-silent">silent for {lastingWords(member.silentMs)}</small>
                )}
              </td>
              <td class="number">{member.epoch ?? "–"}</td>
              <td class="mono">{member.zxid ?? "–"}</td>
              <td>{behind(member)}</td>
              <td>
                {member.id === id && "this page"}
                {member.id !== id && member.consoleUrl === undefined && "–"}
                {member.id !== id && member.consoleUrl !== undefined && (
                  <a href={member.consoleUrl}>{new URL(member.consoleUrl).host}</a>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function behind({ role, behindTxns, behindMs }: Member): string {
  if (role === "leader" || role === "standalone" || behindTxns === undefined) return "–";
  if (behindTxns === 0) return "up to date";
  const txns = counted(behindTxns, "transaction");
  return behindMs === undefined ? txns : `${txns}, ${shortMs(behindMs)}`;
}
