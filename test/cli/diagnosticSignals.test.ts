import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { skipUnless } from "../harness/platform.ts";
import { waitFor } from "../harness/poll.ts";
import { SpawnedServer } from "../harness/spawnedServer.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";

const resolveSource = (path: string): string => fileURLToPath(new URL(`../../src/${path}`, import.meta.url));

describe("diagnostic signals", function () {
  this.timeout(60_000);
  let command: SpawnedServer | undefined;
  let target: Awaited<ReturnType<typeof startServer>> | undefined;

  before(async function () {
    skipUnless(this, "signals");
    target = await startServer();
  });
  after(() => target?.stop());
  afterEach(() => command?.stop("SIGKILL"));

  const readOutput = (): string => command?.tail() ?? "";
  const waitForOutput = (pattern: RegExp): Promise<unknown> =>
    waitFor(readOutput, () => pattern.test(readOutput()), { timeoutMs: 25_000, intervalMs: 20 });

  const commands: readonly (readonly [name: string, getArgs: () => string[], ready: RegExp])[] = [
    ["a server", () => ["--memory", "--port", "0"], /ready: serving/],
    ["zabra dev", () => ["dev", "--port", "0"], /connectString/],
    ["zabra console", () => ["console", target?.connectString ?? ""], /http:\/\//],
  ];
  for (const [name, getArgs, ready] of commands)
    it(`keeps ${name} running without a debugger after SIGUSR1 and SIGQUIT`, async () => {
      command = new SpawnedServer([process.execPath, "--inspect-port=0", ...zabraArgs, ...getArgs()]);
      await waitForOutput(ready);
      command.child.kill("SIGUSR1");
      command.child.kill("SIGQUIT");
      await waitForOutput(/SIGQUIT: .*up for \d+ s, using \d+ MB/);
      const closePromise = once(command.child, "close");
      expect(await command.stop()).to.equal(0);
      await closePromise;
      expect(readOutput()).not.to.include("Debugger");
    });

  /** Runs Node, and returns the number of listeners that each signal has at exit. */
  function countListeners(...args: readonly string[]): string | undefined {
    const counts = '["SIGUSR1", "SIGQUIT"].map((signal) => process.listenerCount(signal))';
    const hook = `data:text/javascript,process.on("exit", () => console.log("listeners " + ${counts}))`;
    const { stdout } = spawnSync(process.execPath, ["--import", "tsx", "--import", hook, ...args], {
      encoding: "utf8",
    });
    return /listeners (.*)/.exec(stdout)?.[1];
  }

  it("ignores SIGUSR1 in the container's entry point", () => {
    // With this command, the entry point changes no files.
    expect(countListeners(resolveSource("cli/container/entryPointMain.ts"), "start-zk.sh")).to.equal("1,0");
  });

  it("installs no handler in a program that embeds a server", () => {
    const script = `const { startServer } = await import(${JSON.stringify(resolveSource("index.ts"))});
      await startServer();
      process.exit();`;
    expect(countListeners("--input-type=module", "--eval", script)).to.equal("0,0");
  });
});
