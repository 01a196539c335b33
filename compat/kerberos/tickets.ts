import { rmSync } from "node:fs";
import type { GssResult, GssStep } from "../../src/core/auth/sasl/gssStep.ts";
import { GssLogins } from "../../src/node/gss/gssLogins.ts";
import { kerberosEnvironment } from "../../src/server/kerberos/kerberosEnvironment.ts";
import { pause } from "../ensemble/members.ts";
import { realmName, type Realm } from "./realm.ts";

const lifeSeconds = 3;

const environmentOf = ({ config, folder }: Realm): ReturnType<typeof kerberosEnvironment> =>
  kerberosEnvironment(config, { memoryOnly: false, dataDir: folder });

function byKeyTab(principal: string, keyTab: string): Parameters<typeof GssLogins.open>[1] {
  return { principal, usesKeyTab: true, keyTab, usesTicketCache: false, ticketCache: null };
}

/** Checks that a server holds valid tickets continuously for twice the ticket lifetime. */
export async function ticketsAreRenewed(realm: Realm): Promise<void> {
  realm.add("short", "-maxlife", `${lifeSeconds} seconds`);
  const login = byKeyTab("short", realm.keyTab("short.keytab", ["short"]));
  const logins = await GssLogins.open("initiate", login, environmentOf(realm));
  try {
    const endMs = performance.now() + 2000 * lifeSeconds;
    while (performance.now() < endMs) {
      const left = await logins.secondsLeft();
      if (typeof left === "string" || left <= 0) throw new Error(`the tickets have ended: ${left}`);
      await pause(100);
    }
  } finally {
    logins.close();
  }
}

/** Checks that a server obtains new tickets after a peer's key has been rotated. */
export async function newKeyIsFound(realm: Realm): Promise<void> {
  realm.add("zkquorum/moved");
  const file = realm.keyTab("moved.keytab", ["zkquorum/moved"]);
  const own = realm.keyTab("own.keytab", ["zkquorum/localhost"]);
  const server = await GssLogins.open("accept", byKeyTab("zkquorum/moved", file), environmentOf(realm));
  const learner = await GssLogins.open("initiate", byKeyTab("zkquorum/localhost", own), environmentOf(realm));
  const call = (side: GssLogins, step: GssStep): Promise<GssResult> =>
    new Promise((done) => side.begin(`zkquorum/moved@${realmName}`).step(step, done));
  const logIn = async (): Promise<string> => {
    const token = await call(learner, { call: "initiate", bytes: new Uint8Array(0) });
    const result = token.ok ? await call(server, { call: "accept", bytes: token.bytes }) : token;
    return result.ok ? "in" : result.reason;
  };
  try {
    const outcomes = [await logIn()];
    rmSync(file);
    realm.keyTab("moved.keytab", ["zkquorum/moved"], false);
    outcomes.push(await logIn());
    learner.forgetTickets(0);
    outcomes.push(await logIn());
    if (!/^in\n.*key.*\nin$/.test(outcomes.join("\n"))) throw new Error(outcomes.join(", "));
  } finally {
    server.close();
    learner.close();
  }
}
