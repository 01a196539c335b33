import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import type { Member } from "../../harness/ensemble.ts";
import { withTimeout } from "../../harness/load.ts";

const credentials = "jürgen:pässwört";
const rootPath = "/zürich";
const heartbeatPath = "/beat";
/**
 * Interval between writes. Must exceed the idle period after which a Zabra follower trusts the leader's
 * digest.
 */
const lightWriteIntervalMs = 400;
const writesAfterStep = 6;

/**
 * Runs the members the way system services often run: with no locale, with options in zkEnv.sh, and with a
 * short four-letter command whitelist. The data has non-ASCII paths that are protected by a non-ASCII
 * password.
 */
export class ServiceSetup {
  static readonly settings = { "4lw.commands.whitelist": "srvr,mntr" };
  /** Number of writes acknowledged during `runWhileWritingLightly`. */
  ackedCount = 0;
  readonly #members: readonly Member[];
  /** Paths of the znodes that can only be accessed with the password. */
  readonly #protectedPaths = [rootPath];
  #heartbeatVersion = 0;

  constructor(members: readonly Member[]) {
    this.#members = members;
    const jvmOptions = [
      "-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider",
      "-Dzookeeper.ensembleAuthName=production",
      // Zabra needs this option to accept the non-ASCII passwords, as the manual explains. ZooKeeper's JVM
      // already defaults to US-ASCII here.
      "-Dfile.encoding=US-ASCII",
    ];
    for (const member of members) {
      mkdirSync(join(member.dir, "bin"), { recursive: true });
      const script = `SERVER_JVMFLAGS="\${SERVER_JVMFLAGS:-} ${jvmOptions.join(" ")}"\n`;
      writeFileSync(join(member.dir, "bin", "zkEnv.sh"), script);
      member.prefix = [fileURLToPath(new URL("asService", import.meta.url))];
    }
  }

  /** Creates the initial data while all members still run ZooKeeper. */
  async seed(): Promise<void> {
    await withClient(this.#members, async (zk) => {
      await zk.create(rootPath, "", { acl: "creator" });
      await zk.create(heartbeatPath, "");
      const utf8Hash = createHash("sha1").update(credentials).digest("base64");
      if ((await zk.getAcl(rootPath)).acl[0].id.endsWith(utf8Hash))
        throw new Error("the JVM unexpectedly uses a UTF-8 locale");
    });
  }

  /**
   * Calls `run` while one client writes at a low rate, then performs a few more writes after `run` completes.
   */
  async runWhileWritingLightly(run: () => Promise<void>): Promise<void> {
    await withClient(this.#members, async (zk) => {
      let isRunning = true;
      const stepPromise = run().finally(() => (isRunning = false));
      stepPromise.catch(() => undefined);
      for (let remainingWrites = writesAfterStep; remainingWrites > 0;) {
        await sleep(lightWriteIntervalMs);
        const canFail = isRunning || remainingWrites === writesAfterStep;
        if (!isRunning) await stepPromise;
        try {
          this.#heartbeatVersion = (await withTimeout(zk.set(heartbeatPath, "x"))).version;
          this.ackedCount++;
          if (!isRunning) remainingWrites--;
        } catch (error) {
          if (!canFail || !(error instanceof Error) || error.name !== "ConnectionLossError") throw error;
        }
      }
    });
  }

  /**
   * Checks on each member that the password and the zkEnv.sh options work, no write is lost, and there is no
   * digest mismatch.
   */
  async verify(): Promise<void> {
    for (const member of this.#members) {
      await withClient([member], async (zk) => {
        for (const path of this.#protectedPaths) {
          await zk.set(path, `from ${member.sid}`);
          await zk.get(path);
        }
        const version = (await zk.exists(heartbeatPath))?.version ?? -1;
        if (version < this.#heartbeatVersion)
          throw new Error(`server ${member.sid} is missing an acknowledged write`);
        const createdPath = await zk.create(`${rootPath}/日本-`, "", {
          acl: "creator",
          mode: "persistent-sequential",
        });
        this.#protectedPaths.push(createdPath);
      });
      const logText = member.readLog("zabra");
      // These log lines are stable, because docs/reference/log-messages.md lists them.
      const line = /.*(its tree is not what the digests say|did not resolve|differs from the leader).*/.exec(
        logText,
      )?.[0];
      if (line !== undefined) throw new Error(`server ${member.sid} reports: ${line}`);
    }
  }
}

/**
 * Runs `action` with an authenticated client. Authentication with the `ensemble` scheme succeeds only if the
 * zkEnv.sh options are in effect.
 */
async function withClient(
  members: readonly Member[],
  action: (zk: ZooKeeper) => Promise<void>,
): Promise<void> {
  const auth = [
    { scheme: "digest", auth: credentials },
    { scheme: "ensemble", auth: "production" },
  ];
  const zk = await connect(members.map(({ port }) => `127.0.0.1:${port}`).join(), { auth });
  try {
    await action(zk);
  } finally {
    await zk.close();
  }
}
