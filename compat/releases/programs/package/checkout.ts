/* What users run in a checkout: npm scripts, the executable and a client. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import zookeeper from "node-zookeeper-client";
import { splitNames } from "../support/baseline.ts";
import { assertMatches, check, type Json } from "../support/checks.ts";
import { checkoutDir, run, serve, zabraPath } from "../support/processes.ts";

const { name, bin, exports, scripts } = JSON.parse(readFileSync(join(checkoutDir, "package.json"), "utf8"));

await check("keeps the package's name, executable and entry points", () => {
  assertMatches([name, typeof bin.zabra], ["zabra", "string"]);
  for (const entry of [".", "./protocol", "./package.json"]) assertMatches(entry in exports, true, entry);
  assertMatches(
    [existsSync(zabraPath), existsSync(join(checkoutDir, bin.zabra))],
    [true, true],
    "the program",
  );
});

await check("defines the npm scripts that build, run and test Zabra", () =>
  assertMatches(
    splitNames("start test build binary release").filter((script) => !(script in scripts)),
    [],
  ),
);

await check("runs from any directory and through a symbolic link", async () => {
  const { code, stdout } = await run(
    ["-c", '"$0" --version && ln -s "$0" zabra && ./zabra --version', zabraPath],
    { command: ["bash"] },
  );
  assertMatches([code, stdout.split("\n").length], [0, 3], stdout);
});

await check("serves node-zookeeper-client", async () => {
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
