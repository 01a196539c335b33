import { ErrorCode } from "../../../../protocol/errors.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { dataOf, valueOf } from "../numberData.ts";
import { ask, type Steps, type User, type Workload, type WorkloadHost } from "./workload.ts";

const path = "/counter";

/**
 * Conditional updates. Each setData increments the value, so the value equals the version. At most one update
 * succeeds per version, and an uncontended update must succeed.
 */
export function counter(host: WorkloadHost): Workload {
  const attemptsByVersion = new Map<number, number>();
  const won = new Set<number>();

  function* add({ name }: User): Steps {
    const { data, stat } = (yield* ask(OpCode.getData, { path, watch: false })).body;
    const { version } = stat;
    if (valueOf(data) !== version)
      return host.violated(`${name} reads the counter as ${valueOf(data)} after ${version} sets`);
    attemptsByVersion.set(version, (attemptsByVersion.get(version) ?? 0) + 1);
    const next = { path, data: dataOf(version + 1), version };
    const { err, body } = yield* ask(OpCode.setData, next, ErrorCode.BADVERSION);
    if (err !== 0) {
      if (attemptsByVersion.get(version) === 1)
        host.violated(`${name} is refused version ${version} of the counter, which nobody else has set`);
      return host.met("sets by version refused");
    }
    if (won.has(version) || body.stat.version !== version + 1)
      host.violated(`${name} sets version ${version} of the counter, which another set has replaced`);
    won.add(version);
    host.met("sets by version");
  }

  return { znodes: [{ path }], join: (user) => ({ round: () => add(user) }) };
}
