import { expect } from "chai";
import { treeCommand } from "../../../src/cli/shell/additionalCommands.ts";
import type { CommandContext } from "../../../src/cli/shell/commandParser.ts";

describe("the tree command", () => {
  // A real server would need 400 MB for these paths, and the indentation of the lines twice as much.
  it("walks 20,000 levels", async () => {
    const depth = 20_000;
    const getChildren = (path: string): Promise<{ names: string[] }> =>
      Promise.resolve({ names: path.length < 2 * depth ? ["a"] : [] });
    const pathLengths: number[] = [];
    const context = {
      session: { getClient: () => Promise.resolve({ getChildren }) },
      output: { printStyledResult: ({ path }: { path: string }) => pathLengths.push(path.length) },
      signal: new AbortController().signal,
    } as unknown as CommandContext;
    await treeCommand.run(context, { args: ["/a"], options: new Map() });
    expect(pathLengths).to.deep.equal(Array.from({ length: depth }, (_, i) => 2 * (i + 1)));
  });
});
