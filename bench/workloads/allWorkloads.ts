import { fourLetterWorkloads } from "./fourLetterCommands.ts";
import { sessionWorkloads } from "./sessions.ts";
import { watchWorkloads } from "./watches.ts";
import { znodeWorkloads } from "./znodes.ts";

export const allWorkloads = [
  ...sessionWorkloads,
  ...watchWorkloads,
  ...znodeWorkloads,
  ...fourLetterWorkloads,
];
