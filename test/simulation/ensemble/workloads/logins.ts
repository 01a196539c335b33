import { createHash } from "node:crypto";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Part, Steps, User, Workload, WorkloadHost } from "./workload.ts";

const owners = ["ann", "bob", "eve"];
const credentialsOf = (owner: string): string => `${owner}:secret`;

/**
 * Changing credentials. A write succeeds only if the connection authenticated as the znode's owner before the
 * write was sent.
 */
export function logins(host: WorkloadHost): Workload {
  const znodes = owners.map((owner) => {
    const id = `${owner}:${createHash("sha1").update(credentialsOf(owner)).digest("base64")}`;
    return { path: `/of-${owner}`, acl: [{ perms: Perms.ALL, id: { scheme: "digest", id } }] };
  });

  function join(user: User): Part {
    const loggedIn = new Set<string>();

    function* write(): Steps {
      const owner = owners[user.random.below(owners.length)];
      const mayWrite = loggedIn.has(owner);
      // Authentication sent immediately after the write must not apply to that write.
      const whenSent = (): void => {
        if (mayWrite || user.random.chance(0.7)) return;
        loggedIn.add(owner);
        user.session.authenticate(credentialsOf(owner));
      };
      const body = { path: `/of-${owner}`, data: null, version: -1 };
      const { err } = yield { type: OpCode.setData, body, whenSent };
      if (err !== (mayWrite ? 0 : ErrorCode.NOAUTH))
        host.violatedUnless(
          host.settings.server.requestThrottle.maxRequests > 0
            ? host.lastReleaseExcuse([user.session.sid])
            : null,
          `${user.name} writes ${mayWrite ? "with" : "without"} the login of ${owner}, and gets ${err}`,
        );
      host.met(mayWrite ? "writes with a login" : "writes refused without a login");
    }

    return {
      round: write,
      connected: () => loggedIn.clear(),
    };
  }

  return { znodes, join };
}
