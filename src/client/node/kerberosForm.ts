import { checkOptions, type OptionKind, type OptionKinds } from "../../core/optionKinds.ts";
import type { KerberosForm } from "../clientWorld.ts";
import type { LoginForm } from "../connectionLogin.ts";

const name = (write: string): OptionKind => ({
  // The native library would truncate the string at a NUL character.
  takes: (value) => typeof value === "string" && /^[^\0]+$/.test(value),
  write,
});

const kinds: OptionKinds<KerberosForm> = {
  principal: name('a name such as "app@EXAMPLE.COM"'),
  keyTab: name("the path of a key tab"),
  ticketCache: name("the path of the tickets"),
  service: name('a name such as "zookeeper"'),
  serverPrincipal: name('a name such as "zookeeper/_HOST@EXAMPLE.COM"'),
};

/**
 * Throws a TypeError that describes the fix if the `kerberos` option does not unambiguously identify the
 * client and the server.
 */
export function checkKerberos({ kerberos = false, sasl }: LoginForm): void {
  if (kerberos === false) return;
  if (sasl !== undefined) throw new TypeError("a session has one login by SASL; write sasl or kerberos");
  if (kerberos === true) return;
  checkOptions("kerberos", kerberos, kinds, []);
  const { principal, keyTab, ticketCache, service, serverPrincipal } = kerberos;
  if (keyTab !== undefined && principal === undefined)
    throw new TypeError(`a key tab needs a principal; write ${kinds.principal.write} for it`);
  if (keyTab !== undefined && ticketCache !== undefined)
    throw new TypeError("a key tab gets tickets of its own; write keyTab or ticketCache");
  if (service !== undefined && serverPrincipal !== undefined)
    throw new TypeError("serverPrincipal names the service, too; write one of the two");
}
