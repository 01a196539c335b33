import { expect } from "chai";
import { once, setMaxListeners } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { LimitedProgram } from "../support/program.ts";

const count = 800;
const systemLimit = "/proc/sys/net/core/somaxconn";

describe("a storm of clients", () => {
  it("finds room in the queue of the port while the server accepts nobody", async function () {
    if (!existsSync(systemLimit) || Number(readFileSync(systemLimit, "utf8")) < count) {
      process.stdout.write(`skipped: the system does not let ${count} connections wait (${systemLimit})\n`);
      return this.skip();
    }
    const program = new LimitedProgram(
      ["--port", "0", "--memory", "-Dzookeeper.admin.enableServer=false"],
      {},
    );
    const port = await program.ready;
    program.pause();
    const sockets = Array.from({ length: count }, () => connect(port, "127.0.0.1"));
    try {
      // A connection that the queue drops is never made.
      const signal = AbortSignal.timeout(15_000);
      setMaxListeners(0, signal);
      const made = await Promise.all(sockets.map((socket) => once(socket, "connect", { signal })));
      expect(made).to.have.length(count);
    } finally {
      for (const socket of sockets) socket.destroy();
      await program.stop("SIGKILL");
    }
  });
});
