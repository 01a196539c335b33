/** IPv4 addresses by host name, and host names by reverse lookup name. */
export type DnsRecords = ReadonlyMap<string, readonly string[]>;

const typeA = 1;
const typePtr = 12;

/**
 * Builds the response to a DNS query with a single question (RFC 1035). `selectRecords` returns the cached or
 * current records for that question.
 */
export function buildDnsResponse(query: Buffer, selectRecords: (question: string) => DnsRecords): Buffer {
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
