import type { Socket } from "node:net";

/**
 * Where the consoles of this process send the orders that break members. Only `zabra ensemble` and `zabra
 * dev` set it (../breaking). It is no part of the configuration, so that no zoo.cfg can have it.
 */
export const stageAddress: {
  url?: string;
  /** Serves the page while no server of the process can, so that a button can start one. */
  standIn?: (socket: Socket) => void;
} = {};
