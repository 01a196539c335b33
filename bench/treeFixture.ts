import { OpCode } from "../protocol/opcodes.ts";
import { GetDataRequest } from "../protocol/records/client.ts";
import { LoadRequest, type LoadClient } from "../src/cli/bench/loadClient.ts";
import { buildCreateRequest } from "../src/cli/bench/workloads.ts";
import { getLimitsPath, getStatsPath, quotaRoot } from "../src/core/tree/quota/statsTrack.ts";

const nodesPerParent = 1000;
const outstanding = 500;
/** The 100-byte payload used for all benchmark znodes. */
export const znodeData = new Uint8Array(100).fill(0x64);

/** Returns the path of the znode that `createNodes` creates for a zero-based index. */
export function getNodePath(index: number): string {
  return `/p${Math.floor(index / nodesPerParent)}/n${index % nodesPerParent}`;
}

/** Creates `count` znodes, with one parent per 1,000 znodes. */
export async function createNodes(client: LoadClient, count: number): Promise<void> {
  const createAll = (getPath: (index: number) => string, total: number): Promise<number> =>
    client.run({
      getRequest: (index) => buildCreateRequest(getPath(index), znodeData),
      outstanding,
      count: total,
    });
  await createAll((index) => `/p${index}`, Math.ceil(count / nodesPerParent));
  await createAll(getNodePath, count);
}

/** Sets hard limits that no benchmark reaches on a top-level znode, which need not exist yet. */
export async function setQuota(client: LoadClient, path: string): Promise<void> {
  const create = (znodePath: string, text: string): Promise<unknown> =>
    client.request(buildCreateRequest(znodePath, new TextEncoder().encode(text)));
  await create(quotaRoot + path, "");
  await create(
    getLimitsPath(path),
    "count=-1,bytes=-1=;byteHardLimit=100000000000;countHardLimit=1000000000",
  );
  await create(getStatsPath(path), "count=0,bytes=0");
}

/** Returns a getData request that sets a watch. */
export function createWatchRequest(path: string): LoadRequest {
  return LoadRequest.create(`getData ${path}`, OpCode.getData, GetDataRequest, { path, watch: true });
}
