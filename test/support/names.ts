import dns from "node:dns";
import type { LookupAddress } from "node:dns";

/**
 * Stubs DNS lookups so that the given names resolve to the given addresses, in order, until `forget` is
 * called. A name with no addresses fails to resolve. List addresses in the system's order, IPv6 first;
 * callers that prefer IPv4 request that order explicitly.
 */
export function nameAddresses(names: Readonly<Record<string, readonly string[]>>): { forget(): void } {
  const { lookup } = dns;
  const asked = new Proxy(lookup, {
    apply: (target, self, words: [string, LookupOptions, Done]): unknown => {
      const [name, options, done] = words;
      const known = names[name];
      if (known === undefined) return Reflect.apply(target, self, words);
      if (known.length === 0)
        return done(Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: "ENOTFOUND" }), []);
      const found = known.map((address) => ({ address, family: address.includes(":") ? 6 : 4 }));
      if (options.verbatim === false) found.sort((a, b) => a.family - b.family);
      return options.all === true ? done(null, found) : done(null, found[0].address, found[0].family);
    },
  });
  Reflect.set(dns, "lookup", asked);
  return { forget: () => void Reflect.set(dns, "lookup", lookup) };
}

interface LookupOptions {
  readonly all?: boolean;
  readonly verbatim?: boolean;
}

type Done = (error: Error | null, found: string | LookupAddress[], family?: number) => void;
