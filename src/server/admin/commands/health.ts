import type { Command } from "./commandDefinition.ts";

export const healthCommands: readonly Command[] = [
  /**
   * Succeeds whenever this server is serving requests. Use `/readyz` to check whether a write would succeed.
   */
  { names: ["ruok"], runWhenServing: () => [] },
  {
    names: ["is_read_only", "isro"],
    runWhenServing: (view) => [["read_only", view.mode === "read-only"]],
  },
];
