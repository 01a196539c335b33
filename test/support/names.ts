import dns from "node:dns";
import type { LookupAddress } from "node:dns";

/**
 * Gives names addresses of the test's own, in that order, until `forget`. A name without any is unknown. The system's order, IPv6 first, is the one to
 * write: a caller that wants IPv4 first asks for it.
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
