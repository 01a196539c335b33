import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl } from "../../../support/coreClient.ts";
import {
  ask,
  create,
  pause,
  type EndState,
  type Steps,
  type User,
  type Workload,
  type WorkloadHost,
} from "./workload.ts";

const parent = "/boxes";

/**
 * Container znodes. A container must survive until it has had a child and for as long as it has one. It must
 * be deleted after its last child is removed.
 */
export function containers(host: WorkloadHost): Workload {
  let made = 0;

  function* expectThere({ name }: User, path: string, when: string): Steps<boolean> {
    yield* pause();
    const { err } = yield* ask(OpCode.exists, { path, watch: false }, ErrorCode.NONODE);
    if (err !== 0) host.violated(`${name} finds the container ${path} gone ${when}`);
    return err === 0;
  }

  function* use(user: User): Steps {
    const path = `${parent}/${made++}`;
    yield* ask(OpCode.createContainer, { path, data: null, acl: openAcl, flags: CreateMode.CONTAINER });
    if (!(yield* expectThere(user, path, "before its first child"))) return;
    yield* create(`${path}/child`, CreateMode.PERSISTENT);
    if (!(yield* expectThere(user, path, "with its child"))) return;
    yield* pause();
    yield* ask(OpCode.delete, { path: `${path}/child`, version: -1 });
    host.met("containers emptied");
  }

  function checkEnd({ stats }: EndState): void {
    for (const [path, { cversion }] of stats)
      if (path.startsWith(`${parent}/`) && cversion > 0 && !stats.has(`${path}/child`))
        host.violated(`the container ${path} has outlived its last child`);
  }

  return { znodes: [{ path: parent }], join: (user) => ({ round: () => use(user) }), checkEnd };
}
