import { equal } from "node:assert/strict";
import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { findFreePortRange } from "../../../test/harness/freePorts.ts";
import { zabraBin } from "../../harness/paths.ts";
import { pollUntil } from "./scenario.ts";

/** A member as listed in the table that `zabra ensemble` prints. */
export interface Member {
  readonly id: number;
  readonly port: number;
  readonly role: string;
  readonly pid: number;
  /** URL of the member's console. */
  readonly url: string;
}

/** Runs `zabra ensemble 3` and tracks its state by parsing its terminal output. */
export class EnsembleProcess {
  readonly #child: ChildProcessByStdio<null, Readable, null>;
  readonly dir: string;
  readonly #lines: AsyncIterableIterator<string>;
  #consoleUrls: readonly string[] = [];
  members: readonly Member[] = [];

  private constructor(child: ChildProcessByStdio<null, Readable, null>, dir: string) {
    this.#child = child;
    this.dir = dir;
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  }

  /** Starts three servers and waits until there is one leader and two followers. */
  static async start(): Promise<EnsembleProcess> {
    const dir = await mkdtemp(join(tmpdir(), "console-ensemble-"));
    const port = await findFreePortRange(3, [0, 3, 707, 1707]);
    const args = [zabraBin, "ensemble", "3", "--port", String(port), "--data-dir", dir];
    args.push("--console-port", String(port + 3));
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    const ensemble = new EnsembleProcess(child, dir);
    await ensemble.waitForRoles(["follower", "follower", "leader"]);
    try {
      equal(ensemble.members[2].url, `http://127.0.0.1:${port + 5}/`);
      // A member may report its role before its console is listening.
      for (const { url } of ensemble.members) await pollUntil(() => fetch(url).catch(() => null), Boolean);
    } catch (cause) {
      await ensemble.destroy();
      throw new Error("a member's console is not listening; another process may be using its port", {
        cause,
      });
    }
    return ensemble;
  }

  /** Reads the output until the members' roles, sorted alphabetically, equal `roles`. */
  async waitForRoles(roles: readonly string[]): Promise<void> {
    let rows: Member[] = [];
    for (;;) {
      const { value, done } = await this.#lines.next();
      if (done === true)
        throw new Error(`the ensemble exited before its members had the roles ${roles.join()}`);
      const [firstField, ...fields] = value.split(/\s+/);
      if (firstField === "console:") this.#consoleUrls = fields;
      else if (firstField === "server") rows = [];
      if (!/^\d+$/.test(firstField)) continue;
      const [port, role] = fields;
      const url = this.#consoleUrls[Number(firstField) - 1];
      rows.push({ id: Number(firstField), port: Number(port), role, pid: Number(fields.at(-1)), url });
      if (rows.length < 3) continue;
      this.members = rows;
      if (
        rows
          .map((row) => row.role)
          .toSorted()
          .join() === roles.join()
      )
        return;
    }
  }

  get leader(): Member {
    const leader = this.members.find(({ role }) => role === "leader");
    if (leader === undefined) throw new Error("the ensemble has no leader");
    return leader;
  }

  get followers(): readonly Member[] {
    return this.members.filter(({ role }) => role === "follower");
  }

  /** Stops a member by sending SIGTERM to its process. */
  stop({ pid }: Member): void {
    process.kill(pid, "SIGTERM");
  }

  connect({ port }: Member): Promise<ZooKeeper> {
    return connect(`127.0.0.1:${port}`);
  }

  /** Stops all members and removes their data. */
  async destroy(): Promise<void> {
    const exited = once(this.#child, "exit");
    this.#child.kill("SIGTERM");
    await exited;
    await rm(this.dir, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 });
  }
}
