interface MemoryConstructor {
  new (descriptor: { readonly initial: number }): object;
}
declare const WebAssembly: { Memory: MemoryConstructor };

/**
 * Pools WebAssembly memories across runs. Each server start allocates 8 MB of WebAssembly memory for its log.
 * Without pooling, freeing that memory takes a full garbage collection, which also discards compiled code.
 *
 * This patches the global `WebAssembly.Memory`, so a test must restore it afterward. Call the returned
 * function between runs to release all memories to the pool.
 */
export function installMemoryPool(): () => void {
  const poolsByPageCount = new Map<number, { readonly memories: object[]; usedCount: number }>();
  WebAssembly.Memory = new Proxy(WebAssembly.Memory, {
    construct(Memory, [{ initial }]: [{ readonly initial: number }]) {
      const pool = poolsByPageCount.get(initial) ?? { memories: [], usedCount: 0 };
      poolsByPageCount.set(initial, pool);
      return (pool.memories[pool.usedCount++] ??= new Memory({ initial }));
    },
  });
  return () => {
    for (const pool of poolsByPageCount.values()) pool.usedCount = 0;
  };
}
