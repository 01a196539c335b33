export function findMaintainer(root: string, env?: NodeJS.ProcessEnv): string;
