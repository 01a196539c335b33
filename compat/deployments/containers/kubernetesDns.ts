import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";

interface ResourceList<T> {
  readonly items: readonly (T & {
    readonly metadata: { name: string; namespace: string; labels?: Record<string, string> };
  })[];
}

interface Endpoint {
  readonly addresses: readonly string[];
  readonly hostname?: string;
  readonly conditions: { readonly ready?: boolean };
}

type DnsRecords = ReadonlyMap<string, readonly string[]>;
type ApiGetFn = (path: string) => Promise<string>;

const typeA = 1;
const typePtr = 12;
const cacheTtlMs = 30_000;

/** Maps each DNS query to a snapshot of the records taken when the query was cached. */
const cache = new Map<string, { readonly names: DnsRecords; readonly expiresMs: number }>();
let isCacheFrozen = false;

/** Clears the cache and prevents new entries from expiring until `run` completes. */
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
 * Emulates CoreDNS: serves records for Services and their pods under cluster.local, and reverse lookups for
 * pod addresses. Responses to pods, including negative responses, are cached as with `cache 30`. Queries from
 * the node, where the checks run, bypass the cache.
 */
export async function startDnsServer(address: string, apiGet: ApiGetFn): Promise<void> {
  let dnsRecords = await fetchDnsRecords(apiGet);
  const socket = createSocket("udp4");
  socket.on("message", (query, remote) => {
    const selectRecords = (question: string): DnsRecords => {
      if (remote.address === address) return dnsRecords;
      const cacheEntry = cache.get(question);
      if (cacheEntry !== undefined && (isCacheFrozen || Date.now() < cacheEntry.expiresMs))
        return cacheEntry.names;
      cache.set(question, { names: dnsRecords, expiresMs: Date.now() + cacheTtlMs });
      return dnsRecords;
    };
    socket.send(buildResponse(query, selectRecords), remote.port, remote.address);
  });
  await once(socket.bind(53, address), "listening");
  void (async () => {
    for (;;) {
      await delay(1000);
      dnsRecords = await fetchDnsRecords(apiGet).catch(() => dnsRecords);
    }
  })();
}

async function fetchDnsRecords(apiGet: ApiGetFn): Promise<Map<string, string[]>> {
  const services: ResourceList<{ spec: { clusterIP: string } }> = JSON.parse(
    await apiGet("/api/v1/services"),
  );
  const endpointSlices: ResourceList<{ endpoints: readonly Endpoint[] | null }> = JSON.parse(
    await apiGet("/apis/discovery.k8s.io/v1/endpointslices"),
  );
  const dnsRecords = new Map<string, string[]>();
  const addRecord = (name: string, value: string): unknown =>
    dnsRecords.set(name, [...(dnsRecords.get(name) ?? []), value]);
  for (const { metadata, spec } of services.items) {
    const service = `${metadata.name}.${metadata.namespace}.svc.cluster.local`;
    const isHeadless = spec.clusterIP === "None";
    if (!isHeadless) addRecord(service, spec.clusterIP);
    const endpoints = endpointSlices.items
      .filter((slice) => slice.metadata.namespace === metadata.namespace)
      .filter((slice) => slice.metadata.labels?.["kubernetes.io/service-name"] === metadata.name)
      .flatMap((slice) => slice.endpoints ?? []);
    for (const { addresses, hostname, conditions } of endpoints) {
      const [ip] = addresses;
      if (ip === undefined || conditions.ready !== true) continue;
      const name = `${hostname ?? ip.replaceAll(".", "-")}.${service}`;
      if (isHeadless) addRecord(service, ip);
      addRecord(name, ip);
      addRecord(`${ip.split(".").reverse().join(".")}.in-addr.arpa`, name);
    }
  }
  return dnsRecords;
}

/**
 * Builds the response to a DNS query with a single question (RFC 1035). `selectRecords` returns the cached or
 * current records for that question.
 */
function buildResponse(query: Buffer, selectRecords: (question: string) => DnsRecords): Buffer {
  const labels: string[] = [];
  let offset = 12;
  for (let length = query[offset++]; length !== undefined && length > 0; length = query[offset++]) {
    labels.push(query.toString("latin1", offset, (offset += length)));
  }
  const name = labels.join(".").toLowerCase();
  const type = query.readUInt16BE(offset);
  const dnsRecords = selectRecords(`${type} ${name}`);
  const values = type === (name.endsWith(".arpa") ? typePtr : typeA) ? (dnsRecords.get(name) ?? []) : [];
  const answerRecords = values.map((value) => {
    const parts = value.split(".");
    const data =
      type === typeA
        ? parts.map(Number)
        : [...parts.flatMap((label) => [label.length, ...Buffer.from(label)]), 0];
    return Buffer.from([0xc0, 12, 0, type, 0, 1, 0, 0, 0, 1, 0, data.length, ...data]);
  });
  const header = Buffer.from([
    0x85,
    dnsRecords.has(name) ? 0x80 : 0x83,
    0,
    1,
    0,
    answerRecords.length,
    0,
    0,
    0,
    0,
  ]);
  return Buffer.concat([query.subarray(0, 2), header, query.subarray(12, offset + 4), ...answerRecords]);
}
