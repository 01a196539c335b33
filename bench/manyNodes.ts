import { OpCode } from "../protocol/opcodes.ts";
import { GetDataRequest } from "../protocol/records/client.ts";
import { LoadRequest, type LoadClient } from "../src/cli/bench/benchClient.ts";
import { createRequest } from "../src/cli/bench/benchWorks.ts";

const nodesPerParent = 1000;
const outstanding = 500;
/** The 100-byte payload used for all benchmark znodes. */
export const data = new Uint8Array(100).fill(0x64);

/** Returns the path of the znode that `makeNodes` creates for a zero-based index. */
export function pathOf(index: number): string {
  return `/p${Math.floor(index / nodesPerParent)}/n${index % nodesPerParent}`;
}

/** Creates `count` znodes, with one parent per 1,000 znodes. */
export async function makeNodes(client: LoadClient, count: number): Promise<void> {
  const make = (paths: (index: number) => string, many: number): Promise<number> =>
    client.run({ request: (index) => createRequest(paths(index), data), outstanding, count: many });
  await make((index) => `/p${index}`, Math.ceil(count / nodesPerParent));
  await make(pathOf, count);
}

/** Returns a getData request that sets a watch. */
export function watchRequest(path: string): LoadRequest {
  return LoadRequest.of(`getData ${path}`, OpCode.getData, GetDataRequest, { path, watch: true });
}
