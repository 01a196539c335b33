export function findMaintainer(root: string, env?: NodeJS.ProcessEnv): string;
export function formatControl(root: string, fields: string, executable: Buffer): string;
