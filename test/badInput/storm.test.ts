import { expect } from "chai";
import { once, setMaxListeners } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { LimitedProgram } from "../support/program.ts";

const count = 800;
const systemLimit = "/proc/sys/net/core/somaxconn";

describe("a connection storm", () => {
  it("fits in the listen backlog while the server is not accepting connections", async function () {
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
      // A connection dropped from the backlog never completes, so use a timeout.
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
