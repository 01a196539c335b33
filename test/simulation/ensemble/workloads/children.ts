import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  ask,
  create,
  type Part,
  type Steps,
  type User,
  type Workload,
  type WorkloadHost,
} from "./workload.ts";

const parent = "/group";
const ownChildrenMax = 3;

/**
 * Group membership: clients add, remove, list and watch the children of one znode. The oracles check the
 * listings and the watch events.
 */
export function children(host: WorkloadHost): Workload {
  function join({ name, random }: User): Part {
    const own: string[] = [];
    let made = 0;

    function* round(): Steps {
      if (random.chance(0.6)) {
        yield* ask(OpCode.getChildren2, { path: parent, watch: true });
        host.met("lists of children");
      } else if (own.length <= random.below(ownChildrenMax))
        own.push(String((yield* create(`${parent}/${name}-${made++}`, CreateMode.PERSISTENT)).body.path));
      else yield* ask(OpCode.delete, { path: own.shift() ?? null, version: -1 });
    }

    return { round };
  }

  return { znodes: [{ path: parent }], join };
}
