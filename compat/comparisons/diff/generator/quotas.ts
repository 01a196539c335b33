import type { Request } from "../steps.ts";
import { openAcl } from "./model.ts";
import { pickExistingPath } from "./paths.ts";
import { pick } from "./pick.ts";
import type { ModelConn, Sequence } from "./sequence.ts";

const quotaRoot = "/zookeeper/quota";
const limitValues: readonly (string | null)[] = [
  null,
  "count=3,bytes=-1",
  "count=-1,bytes=20",
  "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=4",
  "count=-1,bytes=-1=;byteHardLimit=25;countHardLimit=-1",
  "count=2,bytes=10=;byteHardLimit=60;countHardLimit=5",
  "count=,bytes=5",
  "nonsense",
  "",
];

/** Sets a quota on an existing node, or changes or removes a quota. */
export function setOrChangeQuota(sequence: Sequence, conn: ModelConn): void {
  const { random, model } = sequence;
  const limitPaths = [...model.nodes.keys()].filter((path) => path.endsWith("/zookeeper_limits"));
  if (limitPaths.length > 0 && random.chance(0.6)) {
    changeQuota(sequence, conn, pick(random, limitPaths));
    return;
  }
  const quotaPath = quotaRoot + pickExistingPath(sequence);
  const requests: Request[] = findMissingPaths(sequence, quotaPath).map((path) =>
    buildCreateRequest(path, ""),
  );
  requests.push(buildCreateRequest(`${quotaPath}/zookeeper_limits`, pick(random, limitValues)));
  if (random.chance(0.9))
    requests.push(buildCreateRequest(`${quotaPath}/zookeeper_stats`, "count=0,bytes=0"));
  sequence.send(conn, requests);
}

function changeQuota(sequence: Sequence, conn: ModelConn, path: string): void {
  const { random } = sequence;
  const statsPath = path.replace("_limits", "_stats");
  const requests = pick<() => Request[]>(random, [
    () => [{ op: "setData", path, data: pick(random, limitValues), version: -1 }],
    () => [{ op: "setData", path: statsPath, data: pick(random, [null, "count=", "=5"]), version: -1 }],
    () => [{ op: "delete", path, version: -1 }],
    () => [{ op: "getData", path: statsPath, watch: random.chance(0.3) }],
    () => [{ op: "getData", path: statsPath, watch: false }],
    () => [{ op: "delete", path: statsPath, version: -1 }],
    () => [buildCreateRequest(statsPath, "count=0,bytes=0")],
  ])();
  sequence.send(conn, requests);
}

function findMissingPaths({ model }: Sequence, quotaPath: string): string[] {
  const parts = quotaPath.slice(quotaRoot.length).split("/");
  const paths = parts.map((_, i) => quotaRoot + parts.slice(0, i + 1).join("/"));
  return paths.filter((path) => !model.nodes.has(path));
}

function buildCreateRequest(path: string, data: string | null): Request {
  return { op: "create", path, data, acl: openAcl, flags: 0 };
}
