/* The Python, Java and Go test helpers that users copied from earlier releases. */
import { cpSync } from "node:fs";
import { assertMatches, hasTool, release3, release4, release5, release6 } from "../support/checks.ts";
import {
  run,
  workDir,
  writeFile,
  zabraPath,
  type Arguments,
  type CommandOptions,
} from "../support/processes.ts";

const hasPython = hasTool("python3", "--version");
const hasJava = hasTool("javac", "-version");
const hasGo = hasTool("go");
const env = { ZABRA: `${process.execPath} ${zabraPath}` };

async function assertOutput(
  text: string,
  command: string,
  args: Arguments,
  options: CommandOptions,
): Promise<void> {
  const { code, stdout, stderr } = await run(args, {
    command: [command],
    timeoutMs: 100_000,
    ...options,
    env: { ...env, ...options.env },
  });
  assertMatches([code, stdout.includes(text)], [0, true], `${stdout}${stderr}`);
}

// The helpers of releases 5 and 6 are tested with the suites of release 4.
for (const [release, suiteRelease] of [
  [release3, release3],
  [release4, release4],
  [release5, release4],
  [release6, release4],
]) {
  const projectDir = `${workDir}/${release.name}`;
  function copy(name: string, target: string): void {
    const source = /^use/i.test(name) ? suiteRelease : release;
    cpSync(`data/${source.name}/helpers/${name}`, `${projectDir}/${target}`);
  }

  if (hasPython)
    await release.check("the pytest helper controls the server", async () => {
      for (const name of ["zabra_server.py", "use.py"]) copy(name, `python/${name}`);
      await assertOutput("used all of it", "python3", ["use.py"], { cwd: `${projectDir}/python` });
    });

  if (hasJava)
    await release.check("the JUnit helper controls the server", async () => {
      copy("ZabraServer.java", "java/zabra/ZabraServer.java");
      copy("Use.java", "java/Use.java");
      // Declare the interfaces that the helper implements, so that JUnit need not be downloaded.
      const writeJunitInterface = (name: string, body: string) =>
        writeFile(
          `${projectDir}/java/org/junit/jupiter/api/extension/${name}.java`,
          `package org.junit.jupiter.api.extension;\npublic interface ${name} { ${body} }\n`,
        );
      writeJunitInterface("ExtensionContext", "java.util.Optional<Throwable> getExecutionException();");
      for (const name of ["BeforeAll", "BeforeEach", "AfterEach", "AfterAll"])
        writeJunitInterface(
          `${name}Callback`,
          `void ${name[0].toLowerCase()}${name.slice(1)}(ExtensionContext context) throws Exception;`,
        );
      const cwd = `${projectDir}/java`;
      await assertOutput("", "javac", ["-encoding", "UTF-8", "Use.java"], { cwd });
      await assertOutput("used all of it", "java", ["Use"], { cwd });
    });

  if (hasGo)
    await release.check("the Go helper controls the server", async () => {
      copy("zabraserver.go", "go/zabraserver/zabraserver.go");
      copy("use_test.go", "go/use_test.go");
      writeFile(`${projectDir}/go/go.mod`, "module example\n\ngo 1.21\n");
      const GOCACHE = process.env.GOCACHE ?? `${process.env.HOME}/.cache/go-build`;
      await assertOutput("ok", "go", ["test"], {
        cwd: `${projectDir}/go`,
        env: { GOCACHE, GOTOOLCHAIN: "local", GOFLAGS: "-mod=mod" },
      });
    });
}

if (hasPython)
  await release6.check("the Python helper passes `config` to the server", async () => {
    const script = `import socket
from zabra_server import ZabraServer
with ZabraServer(config={"maxClientCnxns": 7, "zabra.keepConnections": True, "4lw.commands.whitelist": "conf"}) as server:
    host, port = server.connect_string.split(":")
    connection = socket.create_connection((host, int(port)))
    connection.sendall(b"conf")
    print(connection.makefile().read())`;
    await assertOutput("maxClientCnxns=7\n", "python3", ["-c", script], {
      cwd: `${workDir}/release6/python`,
    });
  });
