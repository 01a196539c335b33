import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";

interface Listed<T> {
  readonly items: readonly (T & {
    readonly metadata: { name: string; namespace: string; labels?: Record<string, string> };
  })[];
}

interface Endpoint {
  readonly addresses: readonly string[];
  readonly hostname?: string;
  readonly conditions: { readonly ready?: boolean };
}

type Names = ReadonlyMap<string, readonly string[]>;
type Get = (path: string) => Promise<string>;

const A = 1;
const PTR = 12;
const cacheTtlMs = 30_000;

/** Maps each cached DNS query to the version of the records that was current when it was cached. */
const cache = new Map<string, { readonly names: Names; readonly expiresMs: number }>();
let isCacheFrozen = false;

/**
 * Clears the cache and prevents new entries from expiring during `run`, no matter how slow the machine is.
 */
export async function withFrozenDnsCache(run: () => Promise<void>): Promise<void> {
  cache.clear();
  isCacheFrozen = true;
  try {
    await run();
  } finally {
    isCacheFrozen = false;
  }
}

/**
 * Serves DNS records for Services and their pods under cluster.local, and reverse lookups for pod addresses,
 * as CoreDNS does. Pods get responses from a cache that also stores negative responses, as with CoreDNS's
 * `cache 30`. The checks themselves run on the node and bypass the cache.
 */
export async function serveNames(address: string, get: Get): Promise<void> {
  let names = await readNames(get);
  const socket = createSocket("udp4");
  socket.on("message", (query, from) => {
    const select = (question: string): Names => {
      if (from.address === address) return names;
      const cached = cache.get(question);
      if (cached !== undefined && (isCacheFrozen || Date.now() < cached.expiresMs)) return cached.names;
      cache.set(question, { names, expiresMs: Date.now() + cacheTtlMs });
      return names;
    };
    socket.send(answer(query, select), from.port, from.address);
  });
  await once(socket.bind(53, address), "listening");
  void (async () => {
    for (;;) {
      await pause(1000);
      names = await readNames(get).catch(() => names);
    }
  })();
}

async function readNames(get: Get): Promise<Map<string, string[]>> {
  const services: Listed<{ spec: { clusterIP: string } }> = JSON.parse(await get("/api/v1/services"));
  const slices: Listed<{ endpoints: readonly Endpoint[] | null }> = JSON.parse(
    await get("/apis/discovery.k8s.io/v1/endpointslices"),
  );
  const names = new Map<string, string[]>();
  const add = (name: string, value: string): unknown => names.set(name, [...(names.get(name) ?? []), value]);
  for (const { metadata, spec } of services.items) {
    const service = `${metadata.name}.${metadata.namespace}.svc.cluster.local`;
    const isHeadless = spec.clusterIP === "None";
    if (!isHeadless) add(service, spec.clusterIP);
    const endpoints = slices.items
      .filter((slice) => slice.metadata.namespace === metadata.namespace)
      .filter((slice) => slice.metadata.labels?.["kubernetes.io/service-name"] === metadata.name)
      .flatMap((slice) => slice.endpoints ?? []);
    for (const { addresses, hostname, conditions } of endpoints) {
      const [ip] = addresses;
      if (ip === undefined || conditions.ready !== true) continue;
      const name = `${hostname ?? ip.replaceAll(".", "-")}.${service}`;
      if (isHeadless) add(service, ip);
      add(name, ip);
      add(`${ip.split(".").reverse().join(".")}.in-addr.arpa`, name);
    }
  }
  return names;
}

/**
 * Builds the response to a DNS query with a single question (RFC 1035). `select` returns the version of the
 * records to use.
 */
function answer(query: Buffer, select: (question: string) => Names): Buffer {
  const labels: string[] = [];
  let at = 12;
  for (let length = query[at++]; length !== undefined && length > 0; length = query[at++]) {
    labels.push(query.toString("latin1", at, (at += length)));
  }
  const name = labels.join(".").toLowerCase();
  const type = query.readUInt16BE(at);
  const names = select(`${type} ${name}`);
  const values = type === (name.endsWith(".arpa") ? PTR : A) ? (names.get(name) ?? []) : [];
  const records = values.map((value) => {
    const parts = value.split(".");
    const data = type === A ? parts.map(Number) : [...parts.flatMap((p) => [p.length, ...Buffer.from(p)]), 0];
    return Buffer.from([0xc0, 12, 0, type, 0, 1, 0, 0, 0, 1, 0, data.length, ...data]);
  });
  const head = Buffer.from([0x85, names.has(name) ? 0x80 : 0x83, 0, 1, 0, records.length, 0, 0, 0, 0]);
  return Buffer.concat([query.subarray(0, 2), head, query.subarray(12, at + 4), ...records]);
}
