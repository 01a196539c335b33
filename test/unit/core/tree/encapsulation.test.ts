import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";

const srcDir = new URL("../../../../src/", import.meta.url);
/** The modules in src/core/tree that other code may import. They define the `Tree` and `NodeRef` types. */
const publicModules = ["tree.ts", "nodeRef.ts"];

describe("src/core/tree", () => {
  it("exposes its internal modules only to startup, restore and CLI code", () => {
    const internalImports: string[] = [];
    const files = readdirSync(srcDir, { recursive: true, encoding: "utf8" })
      .map((file) => file.replaceAll("\\", "/"))
      .filter((file) => file.endsWith(".ts") && !file.startsWith("core/tree/"));
    for (const file of files)
      for (const [, name] of readFileSync(new URL(file, srcDir), "utf8").matchAll(
        /"[./\w]*\/tree\/(\w+\.ts)"/g,
      ))
        if (!publicModules.includes(name)) internalImports.push(`${file} imports ${name}`);
    expect(internalImports).to.have.members([
      "server/disk/snapshotAndRestore.ts imports dataTree.ts",
      "server/disk/serverDisk.ts imports dataTree.ts",
      "cli/storedData/snapshotLoader.ts imports dataTree.ts",
    ]);
  });
});
