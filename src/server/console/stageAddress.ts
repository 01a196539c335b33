import type { Socket } from "node:net";

/**
 * The URL to which the consoles of this process send fault injection commands. Only `zabra ensemble` and
 * `zabra dev` set it (../faults). It is deliberately not part of the configuration, so that it cannot be
 * set in zoo.cfg.
 */
export const stageAddress: {
  url?: string;
  /** Serves the page while no server in this process can, so that the user can start one from the console. */
  standIn?: (socket: Socket) => void;
} = {};
