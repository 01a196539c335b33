export const declarationModules: readonly string[];

export function findDescriptions(
  code: string,
  path: string,
): { start: number; end: number; literals: string[] }[];

export function stripDescriptions(code: string, path: string): string;
