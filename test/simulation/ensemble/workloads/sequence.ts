import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  ask,
  create,
  pause,
  sequenceOf,
  type Steps,
  type User,
  type Workload,
  type WorkloadHost,
} from "./workload.ts";

const parent = "/sequence";

/**
 * Sequential znodes. Each sequence number must be unique and higher than all numbers acknowledged before its
 * request was sent.
 */
export function sequence(host: WorkloadHost): Workload {
  const numbers = new Set<number>();
  let highest = -1;

  function* draw({ name }: User): Steps {
    const floor = highest;
    const { path } = (yield* create(`${parent}/${name}-`, CreateMode.PERSISTENT_SEQUENTIAL)).body;
    const number = sequenceOf(path);
    if (numbers.has(number)) host.violated(`${name} gets sequence number ${number}, which is taken`);
    else if (!(number > floor)) host.violated(`${name} gets sequence number ${number} after ${floor}`);
    numbers.add(number);
    highest = Math.max(highest, number);
    host.met("sequence numbers");
    yield* pause();
    yield* ask(OpCode.delete, { path, version: -1 });
  }

  return { znodes: [{ path: parent }], join: (user) => ({ round: () => draw(user) }) };
}
