import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { buildDnsResponse, type DnsRecords } from "../../harness/dns.ts";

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

type ApiGetFn = (path: string) => Promise<string>;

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
    socket.send(buildDnsResponse(query, selectRecords), remote.port, remote.address);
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
