import { expect } from "chai";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { skipUnless } from "../../harness/platform.ts";
import { normalizeShellResult, runShellInProcess } from "../../harness/shellRunner.ts";

/** Runs commands in one shell, one per line. Returns the output without the banner and prompts. */
async function runCommands(
  server: StartedServer,
  lines: readonly string[],
  ...options: string[]
): Promise<string> {
  const result = await runShellInProcess(
    ["-server", server.connectString, ...options],
    `${lines.join("\n")}\n`,
  );
  return (normalizeShellResult(result).out + result.err)
    .replace(/^Welcome.*\n.*\n/, "")
    .replace(/\[zk: .*?\(\w+\) \d+\] /g, "");
}

describe("zabra shell", () => {
  let server: StartedServer;
  before(async () => {
    server = await startServer();
    await runCommands(server, ["create /a top", "create /a/b red", "create /a/b/c", "create /a/x green"]);
  });
  after(() => server.stop());

  it("prints a subtree with the tree command, up to the depth given by -L", async () => {
    expect(await runCommands(server, ["tree /a"])).to.equal("/a\n├── b\n│   └── c\n└── x\n");
    expect(await runCommands(server, ["tree -L 1 /a"])).to.equal("/a\n├── b\n└── x\n");
  });

  it("explains that an option of the shell must precede the command", async () => {
    const message = "--server is an option of the shell, so put it before the command\n";
    expect(await runCommands(server, ["get /a --server zk1"])).to.equal(message);
    const args = ["-waitforconnection", "-server", server.connectString, "ls", "/", "--server", "zk1"];
    expect(await runShellInProcess(args)).to.deep.include({ code: 1, out: "", err: message });
  });

  it("does not run a command whose unused arguments contain an option of the shell", async () => {
    for (const command of [
      "set /a -- -1 --server zk1",
      "deleteall -- /a -server zk1",
      "whoami --server=zk1",
    ]) {
      const result = await runShellInProcess(
        ["-server", server.connectString, ...command.split(" ")],
        "",
        false,
      );
      expect(result.code, command).to.equal(1);
      expect(result.err).to.include("is an option of the shell, so put it before the command");
    }
    expect(await runCommands(server, ["stat /a"])).to.include("dataVersion = 0");
  });

  it("reports missing or unreadable znodes in the find, diff and tree commands", async () => {
    const noNodeMessage = "Node does not exist: /none\n";
    expect(await runCommands(server, ["find /none x", "diff /a /none"])).to.equal(
      noNodeMessage + noNodeMessage,
    );
    await runCommands(server, ["create /shut", "create /shut/in", "setAcl /shut/in ip:::9:r"]);
    expect(await runCommands(server, ["tree /shut"])).to.equal(
      "/shut\n└── in\nskipping the children of /shut/in: permission denied\n",
    );
    await runCommands(server, ["delete /shut/in", "delete /shut"]);
  });

  it("searches znode names with find and znode data with grep", async () => {
    expect(await runCommands(server, ["find /a ?", "find / *x*"])).to.equal("/a/b\n/a/x\n/a/b/c\n/a/x\n");
    expect(await runCommands(server, ["grep -i RE /a"])).to.equal("/a/b:red\n/a/x:green\n");
    expect(await runCommands(server, ["grep ( /a"])).to.match(/Invalid regular expression/);
  });

  it("lists the differences between two subtrees with diff", async () => {
    const commands = ["cp /a /copy", "set /copy/x blue", "delete /copy/b/c", "create /copy/new"];
    await runCommands(server, commands);
    expect(await runCommands(server, ["diff /a /copy"])).to.equal("! /a/x\n< /a/b/c\n> /copy/new\n");
    const getDiffExitCode = async (...paths: string[]): Promise<number> =>
      (await runShellInProcess(["-server", server.connectString, "diff", ...paths])).code;
    expect([await getDiffExitCode("/a", "/copy"), await getDiffExitCode("/a", "/a")]).to.deep.equal([1, 0]);
    await runCommands(server, ["deleteall /copy"]);
  });

  it("saves non-UTF-8 data from the edit command byte for byte", async function () {
    skipUnless(this, "posix");
    const { VISUAL } = process.env;
    process.env["VISUAL"] = "printf 'caf\\351\\n' >";
    // The znode name exceeds the 255-character limit on file names.
    const longPath = `/${"n".repeat(300)}`;
    try {
      expect(
        await runCommands(server, [`create ${longPath} cafe`, `edit ${longPath}`, `delete ${longPath}`]),
      ).to.include(`updated ${longPath}`);
      expect(await runCommands(server, ["create /edited cafe", "edit /edited", "get -b /edited"])).to.equal(
        "updated /edited\nY2Fm6Q==\nCreated /edited\n",
      );
    } finally {
      if (VISUAL === undefined) delete process.env["VISUAL"];
      else process.env["VISUAL"] = VISUAL;
    }
    await runCommands(server, ["delete /edited"]);
  });

  it("prints each result as one line of JSON with --json", async () => {
    const [getOutput, lsOutput] = (await runCommands(server, ["get /a/b", "ls /a"], "--json")).split("\n");
    expect(JSON.parse(getOutput)).to.deep.include({ path: "/a/b", data: "red" });
    expect(JSON.parse(lsOutput)).to.deep.include({ children: ["b", "x"] });
  });

  it("leaves ephemeral znodes in place after running a one-shot command", async () => {
    const serverArgs = ["-server", server.connectString];
    await runShellInProcess([...serverArgs, "create", "-e", "/lasting"]);
    expect(normalizeShellResult(await runShellInProcess([...serverArgs, "get", "/lasting"])).out).to.equal(
      "null\n",
    );
    await runCommands(server, ["create -e /ended", "quit"]);
    expect((await runShellInProcess([...serverArgs, "get", "/ended"])).err).to.equal(
      "Node does not exist: /ended\n",
    );
  });

  it("prints descriptive error messages when run in a terminal", async () => {
    const serverArgs = ["-server", server.connectString];
    expect((await runShellInProcess([...serverArgs, "get", "/none"], "", true)).err).to.include(
      "/none: znode does not exist",
    );
    for (const [command, expectedError] of [
      [
        "set /a/b hello world",
        "too many arguments for set: world. The command was not run; quote text that contains spaces",
      ],
      ["delete /a/b 5", "nothing was deleted; for a conditional delete, use delete -v 5 /a/b"],
      ["printwatches yes", "invalid argument yes for printwatches; expected on or off"],
      ["tree -L 1e3 /a", "invalid depth 1e3 for -L; expected a positive integer"],
    ]) {
      const result = await runShellInProcess([...serverArgs, ...command.split(" ")], "", true);
      expect(result.code).to.equal(1);
      expect(result.err).to.include(expectedError);
    }
    expect((await runShellInProcess(["-readonly", ...serverArgs, "get", "/a/b"])).err).to.match(
      /ignoring unknown option -readonly/,
    );
    await runShellInProcess([...serverArgs, "create", "/escape", "\x1b[31m"]);
    expect((await runShellInProcess([...serverArgs, "get", "/escape"], "", true)).out).to.equal(
      "\\u001b[31m\n",
    );
  });
});

describe("zabra shell with an unreachable server", () => {
  it("fails fast with zkCli's ConnectionLoss message", async () => {
    const server = await startServer();
    const { connectString } = server;
    await server.stop();
    const { code, err } = await runShellInProcess(["-server", connectString, "get", "/a"]);
    expect({ code, err }).to.deep.equal({
      code: 1,
      err:
        `no server is available: nothing is listening on ${connectString}\n` +
        "KeeperErrorCode = ConnectionLoss for /a\n",
    });
  });
});
