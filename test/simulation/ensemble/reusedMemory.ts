interface MemoryClass {
  new (descriptor: { readonly initial: number }): object;
}
declare const WebAssembly: { Memory: MemoryClass };

/**
 * Hands the WebAssembly memories of ended runs to the next run. Each start of a server takes 8 MB of them for its log.
 * Only a full collection frees them, and each of those throws away much compiled code.
 * This changes a global, so only the programs call it. They call the returned function between two runs.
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
