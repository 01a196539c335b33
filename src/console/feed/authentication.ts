import type { IncomingMessage } from "node:http";
import { identifyCaller } from "../../server/admin/hostAndOriginChecks.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import { isLoopback } from "../../server/config/listenAddress.ts";

/**
 * Returns true if a console may skip authentication: the server listens only on loopback addresses, and the
 * request did not come through a proxy. The console of `zabra observe` always requires authentication.
 */
export function isAuthExempt({ config, unlistedObserver }: AdminContext, request: IncomingMessage): boolean {
  if (unlistedObserver !== undefined) return false;
  const { admin, network, auth } = config;
  const hosts = [admin?.address, network.clientAddress, network.secureClientAddress].flatMap(
    (address) => address ?? [],
  );
  const isLoopbackOnly = hosts.every(({ host }) => host !== null && isLoopback(host));
  return isLoopbackOnly && identifyCaller(request, auth.useXForwardedFor).isLocal;
}
