import { createHash } from "node:crypto";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type {
  RequestSteps,
  Workload,
  WorkloadClient,
  WorkloadDeps,
  WorkloadParticipant,
} from "./workload.ts";

const owners = ["ann", "bob", "eve"];
const getCredentials = (owner: string): string => `${owner}:secret`;

/**
 * Tests adding credentials to an open connection. A write may succeed only if the client authenticated as the
 * znode's owner before sending the write.
 */
export function createAuthWorkload(deps: WorkloadDeps): Workload {
  const znodes = owners.map((owner) => {
    const id = `${owner}:${createHash("sha1").update(getCredentials(owner)).digest("base64")}`;
    return { path: `/of-${owner}`, acl: [{ perms: Perms.ALL, id: { scheme: "digest", id } }] };
  });

  function join(client: WorkloadClient): WorkloadParticipant {
    const authenticatedOwners = new Set<string>();

    function* write(): RequestSteps {
      const owner = owners[client.random.nextInt(owners.length)];
      const isAuthorized = authenticatedOwners.has(owner);
      // Sometimes authenticate right after sending the write. The new credentials must not apply to that
      // write.
      const onSent = (): void => {
        if (isAuthorized || client.random.chance(0.7)) return;
        authenticatedOwners.add(owner);
        client.session.authenticate(getCredentials(owner));
      };
      const body = { path: `/of-${owner}`, data: null, version: -1 };
      const { err } = yield { type: OpCode.setData, body, onSent };
      if (err !== (isAuthorized ? 0 : ErrorCode.NOAUTH))
        deps.reportViolation(
          `${client.name} received result code ${err} for a write ${isAuthorized ? "with" : "without"} the ` +
            `credentials of ${owner}`,
        );
      deps.recordCase(isAuthorized ? "authenticated writes" : "unauthenticated writes rejected");
    }

    return {
      runRound: write,
      onConnect: () => authenticatedOwners.clear(),
    };
  }

  return { znodes, join };
}
