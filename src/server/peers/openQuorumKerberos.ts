import type { QuorumKerberosConfig } from "../config/kerberosConfig.ts";
import { GssLogins } from "../../node/gss/gssLogins.ts";
import { kerberosEnvironment, type DataPlace } from "../kerberos/kerberosEnvironment.ts";
import { TicketRenewal } from "../kerberos/ticketRenewal.ts";
import { QuorumKerberos, type QuorumKerberosOptions } from "./quorumKerberos.ts";

/**
 * Sets up Kerberos authentication between servers. The initiator and the acceptor each have their own thread,
 * so an unresponsive KDC blocks this server's outgoing authentication but not incoming authentication.
 * Rejects with ZabraError if the setup is incomplete.
 */
export async function openQuorumKerberos(
  config: QuorumKerberosConfig,
  place: DataPlace,
  common: Omit<QuorumKerberosOptions, "renewal" | keyof QuorumKerberosConfig>,
): Promise<QuorumKerberos> {
  const environment = kerberosEnvironment(config.krb5Config, place);
  const server = config.server === null ? null : await GssLogins.open("accept", config.server, environment);
  try {
    const learner =
      config.learner === null ? null : await GssLogins.open("initiate", config.learner, environment);
    const renewal =
      config.learner === null || learner === null || config.learner.usesKeyTab
        ? null
        : new TicketRenewal(learner, config, config.learner.ticketCache, common.warn);
    const { servicePrincipal, serverRealm, canonicalizes, renewalMsMin } = config;
    return new QuorumKerberos({
      ...common,
      learner,
      server,
      renewal,
      servicePrincipal,
      serverRealm,
      canonicalizes,
      renewalMsMin,
    });
  } catch (error) {
    server?.close();
    throw error;
  }
}
