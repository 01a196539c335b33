import { syncBuiltinESMExports } from "node:module";

type Call = (...args: unknown[]) => unknown;

/** Wraps functions of Node's built-in modules, including their named imports, until `restore` is called. */
export class BuiltinStubs {
  readonly #undoSteps: (() => void)[] = [];

  wrap(
    owner: object,
    name: string,
    stub: (original: Call, args: unknown[], thisArg: unknown) => unknown,
  ): void {
    const original = Reflect.get(owner, name) as Call;
    const apply = (_: Call, thisArg: unknown, args: unknown[]): unknown =>
      stub(original.bind(thisArg), args, thisArg);
    Reflect.set(owner, name, new Proxy(original, { apply }));
    this.#undoSteps.unshift(() => Reflect.set(owner, name, original));
    syncBuiltinESMExports();
  }

  restore(): void {
    for (const undo of this.#undoSteps.splice(0)) undo();
    syncBuiltinESMExports();
  }
}
