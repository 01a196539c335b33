import { expect } from "chai";
import { PassThrough } from "node:stream";
import { runShell } from "../../../src/cli/shell/command.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { runShellInProcess, TextSink, type ShellResult } from "../../harness/shellRunner.ts";

// The expected texts are those of ZooKeeper 3.9.7's client, with JLine for zkCli.sh and without it for Kafka.
describe("the shell in place of ZooKeeper's programs", () => {
  let server: StartedServer;
  before(async () => {
    server = await startServer();
    await runShellInProcess(["-server", server.connectString], "create /a old\ncreate /a/7\n");
  });
  after(() => server.stop());
  afterEach(() => delete process.env["ZABRA_SHELL_PROGRAM"]);

  function run(program: string, args: string[], input: string, isTTY: boolean): Promise<ShellResult> {
    process.env["ZABRA_SHELL_PROGRAM"] = program;
    return runShellInProcess(["-server", server.connectString, ...args], input, isTTY);
  }

  const formatBanner = (jlineState: string): string =>
    `Connecting to ${server.connectString}\nWelcome to ZooKeeper!\nJLine support is ${jlineState}\n` +
    "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:None path:null zxid: -1\n";

  for (const isTTY of [false, true]) {
    const target = isTTY ? "a terminal" : "a pipe";

    it(`prints a script's results without prompts to ${target} as zookeeper-shell`, async () => {
      const { out } = await run("zookeeper-shell", [], "ls /a\n", isTTY);
      expect(out).to.equal(`${formatBanner("disabled")}[7]\n`);
    });

    it(`prints a script's results between prompts to ${target} as zkCli.sh`, async () => {
      const prompt = `[zk: ${server.connectString}(CONNECTED)`;
      const { out } = await run("zkCli.sh", [], "ls /a\n", isTTY);
      expect(out).to.equal(`${formatBanner("enabled")}${prompt} 0] [7]\n${prompt} 1] `);
    });
  }

  it("skips a line of spaces, which ZooKeeper takes for an unknown command", async () => {
    expect(await run("zkCli.sh", [], "ls /a\n \t \n", false)).to.deep.include({ code: 0, err: "" });
  });

  it("keeps ZooKeeper's messages and rules on a terminal", async () => {
    const runOnTerminal = (command: string): Promise<ShellResult> =>
      run("zkCli.sh", command.split(" "), "", true);
    expect((await runOnTerminal("get /missing")).err).to.equal("Node does not exist: /missing\n");
    expect((await runOnTerminal("create /new x")).err).to.equal("Created /new\n");
    expect((await runOnTerminal("create /new x")).err).to.equal("Node already exists: /new\n");
    expect((await runOnTerminal("set /new \x1b[2J 0")).code).to.equal(0);
    expect((await runOnTerminal("get /new")).out).to.match(/\n\\u001b\[2J\n$/);
  });

  it("prints CR LF and formatting characters to a terminal, but no other control characters", async () => {
    const text = "a=1\r\nb=👩\u200d💻\u00ad\r\n";
    await run("zkCli.sh", ["create", "/text", `${text}\r\x1b\x9b`], "", true);
    expect((await run("zkCli.sh", ["get", "/text"], "", true)).out).to.include(`${text}\\r\\u001b\\u009b\n`);
  });

  it("escapes errors on a terminal if only standard output is redirected", async () => {
    const [stdout, stderr] = [new TextSink(), new TextSink(true)];
    const args = ["-x\x1b[2J", "-server", server.connectString, "get", "/\x1b[2J"];
    await runShell(args, { stdin: new PassThrough(), stdout, stderr });
    expect(stderr.text).to.not.include("\x1b");
    expect(stderr.text.match(/\\u001b\[2J/g)).to.have.length(2);
  });
});
