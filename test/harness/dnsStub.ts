import dns from "node:dns";
import type { LookupAddress } from "node:dns";

/**
 * Stubs dns.lookup() with the given addresses until `restore()` is called. A name with an empty list fails
 * with `code`. Addresses are returned in the given order, except that `verbatim: false` sorts IPv4 first.
 * List IPv6 addresses first to mimic the system resolver.
 */
export function stubDnsLookup(
  addressesByName: Readonly<Record<string, readonly string[]>>,
  code = "ENOTFOUND",
): {
  restore(): void;
} {
  const { lookup } = dns;
  const stub = new Proxy(lookup, {
    apply: (target, thisArg, args: [string, LookupOptions, LookupCallback]): unknown => {
      const [name, options, callback] = args;
      const addresses = addressesByName[name];
      if (addresses === undefined) return Reflect.apply(target, thisArg, args);
      if (addresses.length === 0)
        return callback(Object.assign(new Error(`getaddrinfo ${code} ${name}`), { code }), []);
      const results = addresses.map((address) => ({ address, family: address.includes(":") ? 6 : 4 }));
      if (options.verbatim === false) results.sort((a, b) => a.family - b.family);
      return options.all === true
        ? callback(null, results)
        : callback(null, results[0].address, results[0].family);
    },
  });
  Reflect.set(dns, "lookup", stub);
  return { restore: () => void Reflect.set(dns, "lookup", lookup) };
}

interface LookupOptions {
  readonly all?: boolean;
  readonly verbatim?: boolean;
}

type LookupCallback = (error: Error | null, results: string | LookupAddress[], family?: number) => void;
