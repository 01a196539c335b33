import { ErrorCode } from "../../../../protocol/errors.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { GetDataResponse } from "../../../../protocol/records/client.ts";
import { dataOf, valueOf } from "../numberData.ts";
import { ask, type Steps, type User, type Workload, type WorkloadHost } from "./workload.ts";

const accounts = ["/account-0", "/account-1", "/account-2"];
const valueAtFirst = 1000;
/** Result codes that the operations of a multi can return when a check fails. */
const expectedErrors: readonly number[] = [0, ErrorCode.BADVERSION, ErrorCode.RUNTIMEINCONSISTENCY];

/**
 * Transfers between accounts with a multi that is guarded only by its check operations. Every multiRead must
 * return the same total.
 */
export function transfers(host: WorkloadHost): Workload {
  function* readAll({ name }: User): Steps<GetDataResponse[]> {
    const reads = accounts.map((path) => ({ type: OpCode.getData, record: { path, watch: false } }) as const);
    const { body } = yield* ask(OpCode.multiRead, reads);
    const found = body.flatMap((result) => (result.type === OpCode.getData ? [result.record] : []));
    const values = found.map(({ data }) => valueOf(data));
    if (values.reduce((sum, value) => sum + value, 0) !== accounts.length * valueAtFirst)
      host.violated(`${name} reads the accounts as ${values.join(" + ")}, which is another sum`);
    return found;
  }

  function* transfer(user: User): Steps {
    const found = yield* readAll(user);
    if (found.length < accounts.length) return;
    const { random, name } = user;
    const from = random.below(accounts.length);
    const to = (from + 1 + random.below(accounts.length - 1)) % accounts.length;
    const amount = 1 + random.below(50);
    const change = (index: number, by: number) => {
      const [path, { data, stat }] = [accounts[index], found[index]];
      return [
        { type: OpCode.check, record: { path, version: stat.version } },
        { type: OpCode.setData, record: { path, data: dataOf(valueOf(data) + by), version: -1 } },
      ] as const;
    };
    // The second check follows the first setData. If that check fails, the setData must be rolled back.
    const { body } = yield* ask(OpCode.multi, [...change(from, -amount), ...change(to, amount)]);
    const errors = body.flatMap((result) => (result.type === OpCode.error ? [result.record.err] : []));
    if (errors.some((err) => !expectedErrors.includes(err)))
      host.violated(`${name}: a transfer is refused with ${errors.join(", ")}`);
    host.met(errors.length === 0 ? "transfers" : "transfers refused");
  }

  return {
    znodes: accounts.map((path) => ({ path, value: valueAtFirst })),
    join: (user) => ({ round: () => transfer(user) }),
  };
}
