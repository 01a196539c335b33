import { connect, lock } from "zabra/client";

export async function work(): Promise<boolean> {
  const zk = await connect("ws://127.0.0.1:8080/zk");
  const held = await lock(zk, "/locks/job");
  await held[Symbol.asyncDispose]();
  return held.lost.aborted;
}
