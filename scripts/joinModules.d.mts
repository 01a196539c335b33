import type { OutputChunk, OutputOptions } from "rolldown";

export interface JoinOptions {
  readonly input: Readonly<Record<string, string>>;
  readonly first: string;
  readonly rest?: string;
  readonly define?: Readonly<Record<string, string>>;
  readonly keepExports?: "strict" | false;
}

export interface JoinedModules {
  readonly files: readonly OutputChunk[];
  readonly modules: readonly string[];
}

/** Throws if a module appears in two files. `modules` is keyed by module path. */
export function refuseCopies(
  files: readonly { readonly fileName: string; readonly modules: Readonly<Record<string, unknown>> }[],
): void;
export function joinModules(options: JoinOptions): Promise<JoinedModules>;
export function joinInOne(entry: string, outfile: string, output?: OutputOptions): Promise<void>;
