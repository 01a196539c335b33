/** Scenario results. `failed` maps the name of each failed scenario to its error. */
export interface ScenarioResult {
  readonly count: number;
  readonly failed: Readonly<Record<string, string>>;
}

export function runScenarios(options: {
  /** The client library's module exports. */
  readonly client: unknown;
  /** The connect string of the server under test. */
  readonly url: string;
  /** Closes the connection of the session with the given ID (`0x…`). */
  readonly disconnect: (sessionId: string) => Promise<void>;
}): Promise<ScenarioResult>;
