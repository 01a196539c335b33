import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connect, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { pause, within, type Place } from "./members.ts";

const credentials = "jürgen:pässwört";
const root = "/zürich";
const beat = "/beat";
/** Longer than the idle period after which a follower trusts the leader's digest. */
const lightIntervalMs = 400;
const writesAfterStep = 6;

/**
 * Runs the members the way system services often run: with no locale, with options in zkEnv.sh, and with a
 * short four-letter command whitelist. The data has non-ASCII paths that are protected by a non-ASCII
 * password.
 */
export class ServiceSetup {
  static readonly settings = { "4lw.commands.whitelist": "srvr,mntr" };
  /** Number of writes acknowledged during `whileWritingLightly`. */
  ackedCount = 0;
  readonly #places: readonly Place[];
  /** Paths of the znodes that can only be accessed with the password. */
  readonly #protectedPaths = [root];
  #beatVersion = 0;

  constructor(places: readonly Place[]) {
    this.#places = places;
    const options = [
      "-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider",
      "-Dzookeeper.ensembleAuthName=production",
      // The manual requires this option for non-ASCII passwords. It is already the default in this JVM.
      "-Dfile.encoding=US-ASCII",
    ];
    for (const place of places) {
      mkdirSync(join(place.folder, "bin"), { recursive: true });
      const script = `SERVER_JVMFLAGS="\${SERVER_JVMFLAGS:-} ${options.join(" ")}"\n`;
      writeFileSync(join(place.folder, "bin", "zkEnv.sh"), script);
      place.prefix = [fileURLToPath(new URL("asService", import.meta.url))];
      place.hasAsciiJvm = true;
    }
  }

  /** Creates the initial data while all members still run ZooKeeper. */
  async seed(): Promise<void> {
    await withClient(this.#places, async (zk) => {
      await zk.create(root, "", { acl: "creator" });
      await zk.create(beat, "");
      const utf8Hash = createHash("sha1").update(credentials).digest("base64");
      if ((await zk.getAcl(root)).acl[0].id.endsWith(utf8Hash)) throw new Error("the JVM has a UTF-8 locale");
    });
  }

  /**
   * Runs a step while one client writes at a low rate, then performs a few more writes after the step
   * completes.
   */
  async whileWritingLightly(run: () => Promise<void>): Promise<void> {
    await withClient(this.#places, async (zk) => {
      let isRunning = true;
      const step = run().finally(() => (isRunning = false));
      step.catch(() => undefined);
      for (let left = writesAfterStep; left > 0;) {
        await pause(lightIntervalMs);
        const mayFail = isRunning || left === writesAfterStep;
        if (!isRunning) await step;
        try {
          this.#beatVersion = (await within(zk.set(beat, "x"))).version;
          this.ackedCount++;
          if (!isRunning) left--;
        } catch (error) {
          if (!mayFail || !(error instanceof Error) || error.name !== "ConnectionLossError") throw error;
        }
      }
    });
  }

  /**
   * Checks on each member that the password and the zkEnv.sh options work, no write is lost, and there is no
   * digest mismatch.
   */
  async verify(): Promise<void> {
    for (const place of this.#places) {
      await withClient([place], async (zk) => {
        for (const path of this.#protectedPaths) {
          await zk.set(path, `from ${place.sid}`);
          await zk.get(path);
        }
        const version = (await zk.exists(beat))?.version ?? -1;
        if (version < this.#beatVersion) throw new Error(`server ${place.sid} lacks an acknowledged write`);
        const created = await zk.create(`${root}/日本-`, "", {
          acl: "creator",
          mode: "persistent-sequential",
        });
        this.#protectedPaths.push(created);
      });
      const log = join(place.folder, "zabra.log");
      const text = existsSync(log) ? readFileSync(log, "utf8") : "";
      const line = /.*(takes a new snapshot|did not resolve|differs from the leader).*/.exec(text)?.[0];
      if (line !== undefined) throw new Error(`server ${place.sid} reports: ${line}`);
    }
  }
}

/**
 * Runs `use` with an authenticated client. The `ensemble` scheme fails unless the zkEnv.sh options are in
 * effect.
 */
async function withClient(places: readonly Place[], use: (zk: ZooKeeper) => Promise<void>): Promise<void> {
  const auth = [
    { scheme: "digest", auth: credentials },
    { scheme: "ensemble", auth: "production" },
  ];
  const zk = await connect(places.map(({ port }) => `127.0.0.1:${port}`).join(), { auth });
  try {
    await use(zk);
  } finally {
    await zk.close();
  }
}
