import type { Command } from "./commandDefinition.ts";

export const healthCommands: readonly Command[] = [
  {
    names: ["ruok"],
    description:
      "Succeeds if the server is serving requests. For health checks, use `/readyz`, which sets the status.",
    runWhenServing: () => [],
  },
  {
    names: ["is_read_only", "isro"],
    description: "Reports whether the server is in read-only mode.",
    response: { description: "`read_only`." },
    runWhenServing: (view) => [["read_only", view.mode === "read-only"]],
  },
];
