import { memoryUsage } from "node:process";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const collect: unknown = runInNewContext("gc");

/** Returns the heap and buffer bytes that this process uses after a garbage collection. */
export function memoryInUse(): number {
  if (typeof collect !== "function") throw new Error("this node has no garbage collection on demand");
  collect();
  const { heapUsed, arrayBuffers } = memoryUsage();
  return heapUsed + arrayBuffers;
}
