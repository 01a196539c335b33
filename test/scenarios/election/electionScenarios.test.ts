import { readdirSync } from "node:fs";
import { installMemoryPool } from "../../simulation/ensemble/wasmMemoryPool.ts";
import { checkScenario } from "../scenarioFile.ts";
import { PeerRunner } from "./peerRunner.ts";

declare const WebAssembly: { Memory: unknown };

const directory = new URL("./", import.meta.url);

describe("election scenario", () => {
  // Without the pool, collecting the log buffers of the stopped servers would dominate the running time.
  const { Memory } = WebAssembly;
  let releaseMemories: () => void;
  before(() => void (releaseMemories = installMemoryPool()));
  afterEach(() => releaseMemories());
  after(() => void (WebAssembly.Memory = Memory));

  for (const file of readdirSync(directory).filter((name) => name.endsWith(".txt")))
    it(file, () => {
      const runner = new PeerRunner();
      const runCommand = async (command: string): Promise<string> =>
        (await runner.run(command.split(" "))).join("\n");
      return checkScenario(new URL(file, directory), runCommand);
    });
});
