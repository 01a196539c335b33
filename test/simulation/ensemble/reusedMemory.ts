interface MemoryClass {
  new (descriptor: { readonly initial: number }): object;
}
declare const WebAssembly: { Memory: MemoryClass };

/**
 * Reuses the WebAssembly memories of finished runs in the next run. Every server start allocates 8 MB of
 * WebAssembly memory for its log. Only a full garbage collection frees that memory, and each full collection
 * discards a lot of compiled code.
 *
 * This function patches a global, so only the command-line scripts call it. They call the returned function
 * between runs.
 */
export function reuseMemories(): () => void {
  const byPages = new Map<number, { readonly memories: object[]; lent: number }>();
  WebAssembly.Memory = new Proxy(WebAssembly.Memory, {
    construct(Memory, [{ initial }]: [{ readonly initial: number }]) {
      const pool = byPages.get(initial) ?? { memories: [], lent: 0 };
      byPages.set(initial, pool);
      return (pool.memories[pool.lent++] ??= new Memory({ initial }));
    },
  });
  return () => {
    for (const pool of byPages.values()) pool.lent = 0;
  };
}
