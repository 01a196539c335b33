import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connect, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { pause, within, type Place } from "./members.ts";

const credentials = "jürgen:pässwört";
const root = "/zürich";
const beat = "/beat";
/** Longer than the pause after which a follower trusts the leader's digest. */
const lightIntervalMs = 400;
const writesAfterStep = 6;

/**
 * Runs the members as services often run: without a locale, with options in zkEnv.sh and a short whitelist.
 * Their data has non-ASCII paths, protected by a non-ASCII password.
 */
export class ServiceSetup {
  static readonly settings = { "4lw.commands.whitelist": "srvr,mntr" };
  /** Number of acknowledged writes of the light traffic. */
  ackedCount = 0;
  readonly #places: readonly Place[];
  /** The znodes that only the owner of the password can use. */
  readonly #protectedPaths = [root];
  #beatVersion = 0;

  constructor(places: readonly Place[]) {
    this.#places = places;
    const options = [
      "-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider",
      "-Dzookeeper.ensembleAuthName=production",
      // The manual asks for this option if passwords are not ASCII. It is the default of this JVM already.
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

  /** Creates the data while all members are ZooKeeper's. */
  async seed(): Promise<void> {
    await withClient(this.#places, async (zk) => {
      await zk.create(root, "", { acl: "creator" });
      await zk.create(beat, "");
      const utf8Hash = createHash("sha1").update(credentials).digest("base64");
      if ((await zk.getAcl(root)).acl[0].id.endsWith(utf8Hash)) throw new Error("the JVM has a UTF-8 locale");
    });
  }

  /** Runs a step while one client writes with pauses, and continues for a few writes after it. */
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

  /** Checks each member: the password and the script's options work, nothing is lost, no digest differs. */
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

/** The scheme `ensemble` fails unless the options of the script are in effect. */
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
