import type { Workload } from "../src/cli/bench/workloads.ts";

/** The workloads of core.ts and instructions.ts, by name. */
export const coreWorkloads: Readonly<Record<string, readonly [workload: Workload, dataBytes: number]>> = {
  "get-100B": ["get", 100],
  "exists-100B": ["exists", 100],
  "children-100B": ["children", 100],
  "set-100B": ["set", 100],
  "set-1024B": ["set", 1024],
  "create-100B": ["create", 100],
  "create-1024B": ["create", 1024],
  "mix-100B": ["mix", 100],
  "multi-100B": ["multi", 100],
};
