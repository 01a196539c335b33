import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { GssResult, GssStep } from "../../../src/core/auth/sasl/gssapi.ts";
import { GssAuthenticator } from "../../../src/node/gss/authenticator.ts";
import { buildKerberosEnv } from "../../../src/server/kerberos/krb5ConfAndReplayCache.ts";
import { realmName, type Realm } from "./realm.ts";

const lifetimeSeconds = 3;

const getKerberosEnv = ({ config, dir }: Realm): ReturnType<typeof buildKerberosEnv> =>
  buildKerberosEnv(config, { memoryOnly: false, dataDir: dir });

function createKeytabCredentials(
  principal: string,
  keyTab: string,
): Parameters<typeof GssAuthenticator.open>[1] {
  return { principal, useKeyTab: true, keyTab, useTicketCache: false, ticketCache: null };
}

/** Checks that a server holds valid tickets continuously for twice the ticket lifetime. */
export async function checkTicketRenewal(realm: Realm): Promise<void> {
  realm.addPrincipal("short", "-maxlife", `${lifetimeSeconds} seconds`);
  const credentials = createKeytabCredentials("short", realm.writeKeytab("short.keytab", ["short"]));
  const authenticator = await GssAuthenticator.open("initiate", credentials, getKerberosEnv(realm));
  try {
    const deadlineMs = performance.now() + 2000 * lifetimeSeconds;
    while (performance.now() < deadlineMs) {
      const remainingSeconds = await authenticator.getTicketLifetime();
      if (typeof remainingSeconds === "string" || remainingSeconds <= 0)
        throw new Error(`the tickets expired: ${remainingSeconds}`);
      await sleep(100);
    }
  } finally {
    authenticator.close();
  }
}

/** Checks that a server obtains new tickets after a peer's key has been rotated. */
export async function checkKeyRotation(realm: Realm): Promise<void> {
  realm.addPrincipal("zkquorum/moved");
  const serverKeytab = realm.writeKeytab("moved.keytab", ["zkquorum/moved"]);
  const learnerKeytab = realm.writeKeytab("own.keytab", ["zkquorum/localhost"]);
  const server = await GssAuthenticator.open(
    "accept",
    createKeytabCredentials("zkquorum/moved", serverKeytab),
    getKerberosEnv(realm),
  );
  const learner = await GssAuthenticator.open(
    "initiate",
    createKeytabCredentials("zkquorum/localhost", learnerKeytab),
    getKerberosEnv(realm),
  );
  const runStep = (authenticator: GssAuthenticator, step: GssStep): Promise<GssResult> =>
    new Promise((resolve) => authenticator.beginExchange(`zkquorum/moved@${realmName}`).step(step, resolve));
  const authenticate = async (): Promise<string> => {
    const initiateResult = await runStep(learner, { call: "initiate", bytes: new Uint8Array(0) });
    const result = initiateResult.ok
      ? await runStep(server, { call: "accept", bytes: initiateResult.bytes })
      : initiateResult;
    return result.ok ? "in" : result.reason;
  };
  try {
    const outcomes = [await authenticate()];
    rmSync(serverKeytab);
    realm.writeKeytab("moved.keytab", ["zkquorum/moved"], false);
    outcomes.push(await authenticate());
    learner.discardTickets(0);
    outcomes.push(await authenticate());
    if (!/^in\n.*key.*\nin$/.test(outcomes.join("\n"))) throw new Error(outcomes.join(", "));
  } finally {
    server.close();
    learner.close();
  }
}
