import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { connect, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { freePortsInARow } from "../../test/support/freePorts.ts";
import { until } from "./scenario.ts";

const program = fileURLToPath(new URL("../../dist/bin/zabra.js", import.meta.url));

/** A member as listed in the table that `zabra ensemble` prints. */
export interface ShownMember {
  readonly id: number;
  readonly port: number;
  readonly role: string;
  readonly process: number;
  /** URL of the member's console. */
  readonly url: string;
}

/** Runs `zabra ensemble 3` and tracks its state by parsing its terminal output. */
export class StartedEnsemble {
  readonly #child: ChildProcessByStdio<null, Readable, null>;
  readonly folder: string;
  readonly #lines: AsyncIterableIterator<string>;
  #consoles: readonly string[] = [];
  members: readonly ShownMember[] = [];

  private constructor(child: ChildProcessByStdio<null, Readable, null>, folder: string) {
    this.#child = child;
    this.folder = folder;
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  }

  /** Starts three servers and waits until there is one leader and two followers. */
  static async start(): Promise<StartedEnsemble> {
    const folder = await mkdtemp(join(tmpdir(), "console-ensemble-"));
    const port = await freePortsInARow(3, [0, 707, 1707]);
    const words = [program, "ensemble", "3", "--port", String(port), "--data-dir", folder];
    const child = spawn(process.execPath, words, { stdio: ["ignore", "pipe", "inherit"] });
    const ensemble = new StartedEnsemble(child, folder);
    await ensemble.until(["follower", "follower", "leader"]);
    try {
      // A member may report its role before its console is listening.
      for (const { url } of ensemble.members) await until(() => fetch(url).catch(() => null), Boolean);
    } catch (cause) {
      await ensemble.remove();
      throw new Error("a member's console does not listen; another process may have taken its port", {
        cause,
      });
    }
    return ensemble;
  }

  /** Reads the output until the members have the given roles, in any order. */
  async until(roles: readonly string[]): Promise<void> {
    let rows: ShownMember[] = [];
    for (;;) {
      const { value, done } = await this.#lines.next();
      if (done === true) throw new Error(`the ensemble has ended before its members were ${roles.join()}`);
      const [first, ...rest] = value.split(/\s+/);
      if (first === "console:") this.#consoles = rest;
      else if (first === "server") rows = [];
      if (!/^\d+$/.test(first)) continue;
      const [port, role] = rest;
      const url = this.#consoles[Number(first) - 1];
      rows.push({ id: Number(first), port: Number(port), role, process: Number(rest.at(-1)), url });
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

  get leader(): ShownMember {
    const leader = this.members.find(({ role }) => role === "leader");
    if (leader === undefined) throw new Error("nobody leads");
    return leader;
  }

  get followers(): readonly ShownMember[] {
    return this.members.filter(({ role }) => role === "follower");
  }

  /** Stops a member as a user would, by sending SIGTERM to its PID. */
  stop({ process: pid }: ShownMember): void {
    process.kill(pid, "SIGTERM");
  }

  connect({ port }: ShownMember): Promise<ZooKeeper> {
    return connect(`127.0.0.1:${port}`);
  }

  /** Stops all members and removes their data. */
  async remove(): Promise<void> {
    const exit = once(this.#child, "exit");
    this.#child.kill("SIGTERM");
    await exit;
    await rm(this.folder, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 });
  }
}
