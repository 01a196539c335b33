/** Assembles WebAssembly text and returns the module in base64. */
export function assemble(text: string): Promise<string>;
