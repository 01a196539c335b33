import { readFileSync } from "node:fs";
import { runInThisContext } from "node:vm";
import { expect } from "chai";
import { startTestServer } from "../../src/index.ts";

const manual = ["client.md", "client/recipes.md"]
  .map((page) => readFileSync(new URL(`../../docs/${page}`, import.meta.url), "utf8"))
  .join("\n");
const examples = Array.from(manual.matchAll(/^```js\n(.*?)^```/gms), ([, code]) => code);

/** Runs an example against the server at `place`. Resolves with the lines that it prints. */
async function run(example: string, place: string): Promise<string[]> {
  const code = example
    .replace(/^import (\{.*\}) from "zabra\/client";/m, "const $1 = client;")
    .replaceAll("127.0.0.1:2181", place);
  const lines: string[] = [];
  const console = { log: (...words: unknown[]) => lines.push(words.map(String).join(" ")) };
  const client = await import("../../src/client/node/nodeClient.ts");
  const main: (...words: unknown[]) => Promise<void> = runInThisContext(
    `async (client, console) => {${code}}`,
  );
  await main(client, console);
  return lines;
}

describe("the client library's manual", () => {
  examples.forEach((example, i) => {
    it(`shows the actual output of example ${i + 1}`, async () => {
      await using server = await startTestServer();
      const said = Array.from(example.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm), ([, text]) => text);
      expect((await run(example, server.connectString)).join(", ")).to.equal(said.join(", "));
      expect(said).not.to.deep.equal([]);
    });
  });
});
