import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";

const repoRoot = fileURLToPath(new URL("../..", import.meta.url));

/** Returns the runtime imports (static and dynamic) of a module, as paths relative to the repository root. */
function findImports(file: string): string[] {
  const text = readFileSync(join(repoRoot, file), "utf8").replace(
    /^(?:import type |export type \{)[^;]*;/gm,
    "",
  );
  const matches = text.matchAll(/(?:from|import|import\()\s*"(\.[^"]+\.ts)"/g);
  return Array.from(matches, ([, target]) => relative(repoRoot, join(repoRoot, dirname(file), target)));
}

/**
 * The only import of src/testing that production code may contain. The exported `startTestServer()` loads it
 * lazily.
 */
const allowedImport = { from: "src/index.ts", to: "src/testing/startTestServer.ts" };

function findReachableFiles(...entryPoints: string[]): string[] {
  const reachableFiles = new Set(entryPoints);
  for (const file of reachableFiles)
    for (const importedFile of findImports(file))
      if (file !== allowedImport.from || importedFile !== allowedImport.to) reachableFiles.add(importedFile);
  return [...reachableFiles].map((file) => file.replaceAll("\\", "/"));
}

describe("a production server", () => {
  it("imports no module from src/testing", () => {
    const reachableFiles = findReachableFiles(
      allowedImport.from,
      "src/server/server.ts",
      "src/cli/serve/command.ts",
    );
    expect(reachableFiles).to.include("src/server/config/settingsTable.ts");
    expect(reachableFiles).to.include("src/server/admin/commandRoutes.ts");
    expect(reachableFiles.filter((file) => file.startsWith("src/testing/"))).to.deep.equal([]);
    const indexSource = readFileSync(join(repoRoot, allowedImport.from), "utf8").replace(
      /^(?:im|ex)port type [^;]*;/gm,
      "",
    );
    expect(indexSource.match(/.*"\.\/testing\/.*/g)).to.deep.equal([
      '  const testingModule = await import("./testing/startTestServer.ts");',
    ]);
  });

  it("references testHooks only in roleManager.ts and server.ts", () => {
    const filesWithHooks = readdirSync(join(repoRoot, "src"), { recursive: true, encoding: "utf8" })
      .map((name) => join("src", name).replaceAll("\\", "/"))
      .filter((file) => file.endsWith(".ts") && !file.startsWith("src/testing/"))
      .filter((file) => /\btestHooks\b/.test(readFileSync(join(repoRoot, file), "utf8")));
    expect(filesWithHooks.toSorted()).to.deep.equal(["src/server/roleManager.ts", "src/server/server.ts"]);
  });

  it("does not expose the control API on its AdminServer", async () => {
    const server = await startServer({ config: { "admin.serverPort": 0 } });
    try {
      const endpoints = [
        "GET /sessions",
        "POST /faults",
        "PUT /tree",
        "POST /reset",
        "GET /events",
        "POST /checkpoint",
      ];
      for (const endpoint of endpoints) {
        const [method, path] = endpoint.split(" ");
        const { status } = await fetch(`http://127.0.0.1:${server.adminPort}${path}`, {
          method,
          headers: { connection: "close" },
        });
        expect(status, endpoint).to.be.oneOf([404, 405]);
      }
    } finally {
      await server.stop();
    }
  });
});
