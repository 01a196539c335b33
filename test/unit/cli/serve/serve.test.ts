import { expect } from "chai";
import { serve, type ServerModule } from "../../../../src/cli/serve/command.ts";
import type { ServerExit } from "../../../../src/server/runtime/lifecycle.ts";
import { ExitCode } from "../../../../src/util/exitCodes.ts";

/** A serve command with logging disabled to keep the test output clean. */
const command = {
  kind: "serve" as const,
  positional: [],
  options: { memory: true, logLevel: "silent" },
  defines: [],
};

describe("serve", () => {
  function createFakeServer(): ServerModule & { stopCount: number; started: Promise<void> } {
    let resolveClosed: (exit: ServerExit) => void = () => {};
    let notifyStarted: () => void = () => {};
    const closed = new Promise<ServerExit>((resolve) => (resolveClosed = resolve));
    const server = {
      stopCount: 0,
      started: new Promise<void>((resolve) => (notifyStarted = resolve)),
      async runServer() {
        // Defer until the caller has received the server handle.
        setImmediate(notifyStarted);
        return {
          closed,
          async stop() {
            server.stopCount += 1;
            resolveClosed({ exitCode: ExitCode.EXECUTION_FINISHED });
          },
        };
      },
    };
    return server;
  }

  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    it(`stops the server and returns exit code 0 on ${signal}`, async () => {
      const initialListenerCount = process.listenerCount(signal);
      const server = createFakeServer();
      const exitCodePromise = serve(command, async () => server);
      await server.started;
      process.emit(signal, signal);
      expect(await exitCodePromise).to.equal(ExitCode.EXECUTION_FINISHED);
      expect(server.stopCount).to.equal(1);
      expect(process.listenerCount(signal)).to.equal(initialListenerCount);
    });
  }

  it("exits with the server's exit code if the server stops on its own", async () => {
    const closed = Promise.resolve({ exitCode: ExitCode.TXNLOG_WRITE_FAILED });
    const loadServer = async (): Promise<ServerModule> => ({
      runServer: async () => ({ closed, async stop() {} }),
    });
    expect(await serve(command, loadServer)).to.equal(ExitCode.TXNLOG_WRITE_FAILED);
  });

  const failures: [string, Error, number][] = [
    ["the error's exitCode if startup fails", Object.assign(new Error("no folder"), { exitCode: 3 }), 3],
    [
      "code 1 if the startup error has an unrecognized exitCode",
      Object.assign(new Error("odd"), { exitCode: 77 }),
      1,
    ],
    ["code 1 if the startup error has no exitCode", new Error("taken"), 1],
  ];
  for (const [name, error, exitCode] of failures) {
    it(`exits with ${name}`, async () => {
      expect(await serve(command, async () => ({ runServer: () => Promise.reject(error) }))).to.equal(
        exitCode,
      );
    });
  }
});
