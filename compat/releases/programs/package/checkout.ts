/* What users run in a checkout: npm scripts, launchers and the README's example. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import zookeeper from "node-zookeeper-client";
import {
  assertMatches,
  release1,
  release2,
  release3,
  release6,
  type Json,
  type Release,
} from "../support/checks.ts";
import { checkoutDir, run, serve, workDir, zabraPath } from "../support/processes.ts";
import { sendFourLetter } from "../support/servers.ts";
import { splitNames } from "../support/storedData.ts";

const { name, bin, exports, scripts } = JSON.parse(readFileSync(join(checkoutDir, "package.json"), "utf8"));

await release1.check("keeps the package's name, executable and entry points", () => {
  assertMatches([name, typeof bin.zabra], ["zabra", "string"]);
  for (const entry of [".", "./protocol", "./package.json"]) assertMatches(entry in exports, true, entry);
  assertMatches(
    [existsSync(zabraPath), existsSync(join(checkoutDir, bin.zabra))],
    [true, true],
    "the program",
  );
});

async function checkScripts(release: Release, names: string): Promise<void> {
  for (const script of splitNames(names))
    await release.check(`defines npm run ${script}`, () =>
      assertMatches(typeof scripts[script], "string", script),
    );
}

await checkScripts(
  release1,
  "start test build lint nightly fuzz simulate simulate:mutants " +
    "loop:kill loop:folders loop:ensemble loop:reconfig loop:partitions " +
    "compat compat:diff compat:mutants compat:older compat:leaders compat:secured compat:migrate " +
    "compat:stalls bench bench:works bench:sessions bench:million bench:growth bench:start " +
    "bench:ensemble bench:quorum",
);
await checkScripts(release2, "binary compat:package compat:binary compat:managers bench:tenfold");
await checkScripts(release3, "bench:clients bench:testing compat:deploy compat:manual");
await checkScripts(
  release6,
  "compat:availability compat:silent-leader compat:failover compat:releases bench:heavy bench:failover",
);

for (const path of [
  "compat/launch/zabra",
  "compat/launch/apache",
  "compat/launch/with",
  "compat/java/tour",
  "compat/python/tour.py",
])
  await release1.check(`contains ${path}`, () =>
    assertMatches(existsSync(join(checkoutDir, path)), true, path),
  );

await release1.check("compat/launch/zabra passes ZK_PROPS to the server", async () => {
  writeFileSync(`${workDir}/zoo.cfg`, "dataDir=data\nclientPort=0\nclientPortAddress=127.0.0.1\n");
  const env = { ZK_PROPS: "-Dzookeeper.4lw.commands.whitelist=conf -Dzookeeper.snapCount=50" };
  const server = await serve(["zoo.cfg"], { env, command: [join(checkoutDir, "compat/launch/zabra")] });
  assertMatches((await sendFourLetter(server.port, "conf")).startsWith("clientPort="), true, "conf");
  assertMatches(await server.stop(), 0, "the exit code");
});

await release1.check("runs from any directory and through a symbolic link", async () => {
  const { code, stdout } = await run(
    ["-c", '"$0" --version && ln -s "$0" zabra && ./zabra --version', zabraPath],
    { command: ["bash"] },
  );
  assertMatches([code, stdout.split("\n").length], [0, 3], stdout);
});

await release1.check("runs the README's example with node-zookeeper-client", async () => {
  const server = await serve(["--port", 0, "--memory"]);
  const client = zookeeper.createClient(`127.0.0.1:${server.port}`);
  const output: string[] = [];
  await new Promise<void>((resolve, reject) => {
    function handleChange(event: zookeeper.Event): void {
      output.push(`event: ${event.name} ${event.path}`);
      client.remove("/tour", -1, (error: Json) => (error ? reject(error) : resolve()));
    }

    function readAndUpdate(): void {
      client.getData("/tour", handleChange, (error, data, stat) => {
        if (error) return reject(error);
        output.push(`data: ${String(data)}, version ${stat.version}`);
        client.setData("/tour", Buffer.from("two"), stat.version, (error) => {
          if (error) reject(error);
        });
      });
    }

    client.once("connected", () => {
      client.create(
        "/tour",
        Buffer.from("one"),
        zookeeper.ACL.OPEN_ACL_UNSAFE,
        zookeeper.CreateMode.PERSISTENT,
        (error: Json) => (error ? reject(error) : readAndUpdate()),
      );
    });
    client.connect();
  });
  client.close();
  assertMatches(output, ["data: one, version 0", "event: NODE_DATA_CHANGED /tour"]);
  await server.stop();
});
