import { createRequire } from "node:module";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { GssLibrary, type GssIdentity, type Koffi } from "../../src/node/gss/gssLibrary.ts";
import { realmName, type Realm } from "./realm.ts";

const loginCount = 3000;
/**
 * The smallest malloc block is 32 bytes, and each authentication involves both an initiator and an acceptor.
 */
const bytesPerLoginMax = 60;

/**
 * Returns a function that runs garbage collection and then reports the number of bytes allocated by malloc.
 */
function mallocMeter(koffi: Koffi): () => Promise<number> {
  const fields = "arena ordblks smblks hblks hblkhd usmblks fsmblks uordblks fordblks keepcost".split(" ");
  koffi.struct("MallocInfo", Object.fromEntries(fields.map((name) => [name, "size_t"])));
  const info = koffi.load(null).func("MallocInfo mallinfo2()");
  setFlagsFromString("--expose-gc");
  const collect: () => void = runInNewContext("gc");
  return async () => {
    for (let count = 0; count < 3; count++) await nextTurn(collect());
    return Number((info() as { uordblks: number }).uordblks);
  };
}

/**
 * Throws if complete authentication exchanges leak native memory. Both sides of each exchange run in this
 * process.
 */
export async function loginsLeaveNothing(realm: Realm): Promise<void> {
  const koffi: Koffi = createRequire(import.meta.url)("koffi");
  const names = ["growth/localhost", "grower"];
  for (const name of names) realm.add(name);
  const keyTab = realm.keyTab("growth.keytab", names);
  const environment = { KRB5_CONFIG: realm.config, KRB5RCACHEDIR: realm.folder };
  const library = new GssLibrary(koffi, "libgssapi_krb5.so.2", environment);
  const server: GssIdentity = { use: "accept", principal: names[0], keyTab, ticketCache: null };
  const identity: GssIdentity = {
    use: "initiate",
    principal: names[1],
    keyTab,
    ticketCache: "MEMORY:growth",
  };
  const target = `${names[0]}@${realmName}`;
  const logIn = (own: number, other: number): void => {
    const first = library.run({ call: "initiate", login: own, identity, target, bytes: new Uint8Array(0) });
    const { bytes } = library.run({ call: "accept", login: other, identity: server, bytes: first.bytes });
    library.run({ call: "initiate", login: own, identity, target, bytes });
    const offer = library.run({ call: "wrap", login: other, bytes: new Uint8Array(4) });
    library.run({ call: "unwrap", login: own, bytes: offer.bytes });
    for (const login of [own, other]) library.run({ call: "release", login });
  };
  const used = mallocMeter(koffi);
  const after: number[] = [];
  // The first round warms up the JIT compiler and the caches.
  for (let round = 0; round < 2; round++) {
    for (let count = 0; count < loginCount; count++) logIn(2 * count, 2 * count + 1);
    after.push(await used());
  }
  const bytes = Math.round((after[1] - after[0]) / loginCount);
  if (bytes > bytesPerLoginMax) throw new Error(`each login leaves ${bytes} bytes`);
}
