/* The package's entry points: exported names and types, CommonJS, bundlers and module resolution. */
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import ts from "typescript-5";
import * as zabra from "zabra";
import * as client from "zabra/client";
import * as protocol from "zabra/protocol";
import type * as testing from "zabra/testing";
import { flattenGroups, listRetainedNames, readBaseline, type Reference } from "../support/baseline.ts";
import { assertMatches, check, requireValue } from "../support/checks.ts";

await check("loads zabra and zabra/protocol with require()", async () => {
  const require = createRequire(import.meta.url);
  const server: zabra.StartedServer = await (require("zabra") as typeof import("zabra")).startServer();
  await server.stop();
  assertMatches(
    Object.keys(protocol).filter((name) => name !== "default" && !(name in require("zabra/protocol"))),
    [],
  );
});

await check("loads startTestServer with require()", async () => {
  const required = createRequire(import.meta.url)("zabra") as typeof import("zabra");
  await (await required.startTestServer()).stop();
});

const functions =
  "connect lock elect follow followLeader keepSession writeOnce cacheTree cacheChildren " +
  "readLock writeLock semaphore barrier doubleBarrier " +
  "queue counter joinGroup leaderLatch";
const errors = Object.keys(zabra).filter((name) => name.endsWith("Error"));

function findMissingExports(names: string[]): string[] {
  return [...functions.split(" "), ...errors].filter((name) => !names.includes(name));
}

await check("loads zabra/client with import and require(), sharing error classes", () => {
  const required = createRequire(import.meta.url)("zabra/client") as typeof client;
  assertMatches(
    [findMissingExports(Object.keys(client)), findMissingExports(Object.keys(required))],
    [[], []],
  );
  assertMatches(
    [client.NoNodeError === zabra.NoNodeError, required.NoNodeError === zabra.NoNodeError],
    [true, true],
  );
});

await check("offers zabra/client to browsers without Node.js modules", () => {
  const script = `import * as all from "zabra/client"; import { readFileSync } from "node:fs";
    const source = readFileSync(new URL(import.meta.resolve("zabra/client")), "utf8");
    console.log(JSON.stringify([Object.keys(all), /["']node:/.test(source)]));`;
  const output = execFileSync(
    process.execPath,
    ["--conditions=browser", "--input-type=module", "-e", script],
    { encoding: "utf8" },
  );
  const [names, needsNode] = JSON.parse(output) as [string[], boolean];
  assertMatches([findMissingExports(names), needsNode], [[], false]);
});

await check("supports zabra/testing and zabra/client in CommonJS projects", () => {
  const required = createRequire(import.meta.url)("zabra/testing") as typeof testing;
  assertMatches([typeof required.startTestServer, typeof required.testServerAt], ["function", "function"]);
  const options = { moduleResolution: ts.ModuleResolutionKind.Node10 };
  for (const name of ["zabra/client", "zabra/testing"])
    assertMatches(
      ts.resolveModuleName(name, `${process.cwd()}/test.ts`, options, ts.sys).resolvedModule?.extension,
      ".d.ts",
      name,
    );
});

await check("resolves zabra and zabra/protocol with moduleResolution node10", () => {
  const options = { moduleResolution: ts.ModuleResolutionKind.Node10 };
  for (const name of ["zabra", "zabra/protocol"]) {
    const { resolvedModule } = ts.resolveModuleName(name, `${process.cwd()}/test.ts`, options, ts.sys);
    assertMatches(resolvedModule?.extension, ".d.ts", name);
  }
});

const options = { module: ts.ModuleKind.NodeNext, lib: ["lib.es2023.d.ts"], types: [] };

function resolveTypes(entry: string): string {
  return (
    ts.resolveModuleName(entry, `${process.cwd()}/test.ts`, options, ts.sys).resolvedModule
      ?.resolvedFileName ?? entry
  );
}

const reference: Reference = readBaseline("reference");
const entries = Object.keys(reference.exports);
const program = ts.createProgram(entries.map(resolveTypes), options);
const checker = program.getTypeChecker();

for (const [entry, documented] of Object.entries(reference.exports))
  await check(`${entry} has every documented export and member`, async () => {
    const module = await import(entry);
    assertMatches(
      listRetainedNames(entry, documented.values).filter((name) => !(name in module)),
      [],
      "values",
    );
    const symbols = new Map(
      checker
        .getExportsOfModule(
          requireValue(checker.getSymbolAtLocation(requireValue(program.getSourceFile(resolveTypes(entry))))),
        )
        .map((item) => [item.name, item]),
    );
    const names = listRetainedNames(entry, `${documented.values} ${documented.types}`);
    assertMatches(
      names.filter((name) => !symbols.has(name)),
      [],
      "types",
    );
    const hasMember = (symbol: ts.Symbol, member: string) =>
      [checker.getDeclaredTypeOfSymbol(symbol), checker.getTypeOfSymbol(symbol)].some((type) =>
        type.getProperty(member),
      );
    assertMatches(
      flattenGroups(documented.members).filter(
        ([member, name]) => names.includes(name) && !hasMember(requireValue(symbols.get(name)), member),
      ),
      [],
      "members",
    );
  });
