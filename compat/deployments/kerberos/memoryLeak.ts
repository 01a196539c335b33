import { createRequire } from "node:module";
import { setImmediate as nextIteration } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { GssLibrary, type GssIdentity, type Koffi } from "../../../src/node/gss/library.ts";
import { realmName, type Realm } from "./realm.ts";

const exchangeCount = 3000;
/**
 * Allowed native memory growth per authentication. Leaking one minimum-size malloc block (32 bytes) on both
 * the initiator and the acceptor would exceed this limit.
 */
const maxLeakedBytesPerExchange = 60;

/**
 * Returns a function that runs garbage collection and then reports the number of bytes allocated by malloc.
 */
function createMallocMeter(koffi: Koffi): () => Promise<number> {
  const fields = "arena ordblks smblks hblks hblkhd usmblks fsmblks uordblks fordblks keepcost".split(" ");
  koffi.struct("MallocInfo", Object.fromEntries(fields.map((name) => [name, "size_t"])));
  const mallinfo = koffi.load(null).func("MallocInfo mallinfo2()");
  setFlagsFromString("--expose-gc");
  const gc: () => void = runInNewContext("gc");
  return async () => {
    for (let i = 0; i < 3; i++) await nextIteration(gc());
    return Number((mallinfo() as { uordblks: number }).uordblks);
  };
}

/**
 * Throws if complete authentication exchanges leak native memory. Both sides of each exchange run in this
 * process.
 */
export async function checkNoNativeLeak(realm: Realm): Promise<void> {
  const koffi: Koffi = createRequire(import.meta.url)("koffi");
  const principals = ["growth/localhost", "grower"];
  for (const name of principals) realm.addPrincipal(name);
  const keyTab = realm.writeKeytab("growth.keytab", principals);
  const environment = { KRB5_CONFIG: realm.config, KRB5RCACHEDIR: realm.dir };
  const library = new GssLibrary(koffi, "libgssapi_krb5.so.2", environment);
  const serverIdentity: GssIdentity = { use: "accept", principal: principals[0], keyTab, ticketCache: null };
  const clientIdentity: GssIdentity = {
    use: "initiate",
    principal: principals[1],
    keyTab,
    ticketCache: "MEMORY:growth",
  };
  const targetPrincipal = `${principals[0]}@${realmName}`;
  const authenticate = (initiatorId: number, acceptorId: number): void => {
    const initialToken = library.run({
      call: "initiate",
      exchangeId: initiatorId,
      identity: clientIdentity,
      target: targetPrincipal,
      bytes: new Uint8Array(0),
    });
    const { bytes: responseToken } = library.run({
      call: "accept",
      exchangeId: acceptorId,
      identity: serverIdentity,
      bytes: initialToken.bytes,
    });
    library.run({
      call: "initiate",
      exchangeId: initiatorId,
      identity: clientIdentity,
      target: targetPrincipal,
      bytes: responseToken,
    });
    const wrapResult = library.run({ call: "wrap", exchangeId: acceptorId, bytes: new Uint8Array(4) });
    library.run({ call: "unwrap", exchangeId: initiatorId, bytes: wrapResult.bytes });
    for (const exchangeId of [initiatorId, acceptorId]) library.run({ call: "release", exchangeId });
  };
  const getAllocatedBytes = createMallocMeter(koffi);
  const allocationSamples: number[] = [];
  // The first round warms up the JIT compiler and the caches.
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < exchangeCount; i++) authenticate(2 * i, 2 * i + 1);
    allocationSamples.push(await getAllocatedBytes());
  }
  const leakedBytes = Math.round((allocationSamples[1] - allocationSamples[0]) / exchangeCount);
  if (leakedBytes > maxLeakedBytesPerExchange)
    throw new Error(`each authentication leaks ${leakedBytes} bytes`);
}
