import { parseAst } from "rolldown/parseAst";

/** A condition that is forced to one value. */
export interface Mutant {
  readonly file: string;
  /** Identifies the mutant within its file, such as `tick: this.#isFinalizing -> false`. */
  readonly name: string;
  readonly line: number;
  readonly conditionId: number;
  readonly value: boolean;
}

/** A source file. If `filter` is set, only the mutants with a matching name are tested. */
export interface Target {
  readonly file: string;
  readonly filter?: RegExp;
}

interface AstNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name?: string;
  readonly operator?: string;
  readonly id?: AstNode | null;
  readonly key?: AstNode;
  readonly callee?: AstNode;
  readonly property?: AstNode;
}

const comparisonOperators = new Set(["===", "!==", "<", "<=", ">", ">=", "instanceof", "in"]);
const predicateMethods = new Set(["filter", "some", "every", "find", "findLast", "findIndex"]);

function isNode(value: unknown): value is AstNode {
  return typeof value === "object" && value !== null && "type" in value;
}

function isLogical({ operator }: AstNode): boolean {
  return operator === "&&" || operator === "||";
}

/** Returns the values to which `node` is forced. `node` is the property `key` of the last ancestor. */
function getForcedValues(node: AstNode, key: string, ancestors: readonly AstNode[]): boolean[] {
  const [grandparent, parent] = ancestors.slice(-2);
  if (parent === undefined || node.type === "Literal" || parent.type === "SwitchCase") return [];
  // An operand is removed. Forcing it to the other value equals a mutant of the whole expression.
  if (isLogical(parent)) return node.operator === parent.operator ? [] : [parent.operator === "&&"];
  // The negation is mutated instead.
  if (parent.operator === "!") return [];
  const isCondition =
    key === "test" ||
    isLogical(node) ||
    node.operator === "!" ||
    comparisonOperators.has(node.operator ?? "") ||
    (key === "right" && (parent.operator === "&&=" || parent.operator === "||=")) ||
    (key === "body" &&
      node.type !== "BlockStatement" &&
      predicateMethods.has(grandparent.callee?.property?.name ?? ""));
  return isCondition ? [true, false] : [];
}

/** Returns the name of the enclosing method or top-level function. */
function getScopeName(ancestors: readonly AstNode[], source: string): string {
  const scope = ancestors.find(({ type }) => /^(\w+Definition|FunctionDeclaration)$/.test(type));
  const name = scope?.key ?? scope?.id;
  return name ? source.slice(name.start, name.end) : "module";
}

/** Wraps each condition of a file in a call of the global `evaluateCondition(conditionId, value)`. */
export class Instrumenter {
  readonly mutants: Mutant[] = [];
  #conditionCount = 0;

  instrument({ file, filter }: Target, source: string): string {
    const insertions: { readonly offset: number; readonly text: string }[] = [];
    const countByLabel = new Map<string, number>();
    const visit = (node: AstNode, key: string, ancestors: readonly AstNode[]): void => {
      // An assertion holds in every correct run, so no test could notice its removal.
      if (node.callee?.name === "assert") return;
      const values = getForcedValues(node, key, ancestors);
      if (values.length > 0) {
        const conditionId = this.#conditionCount++;
        const text = source.slice(node.start, node.end).replaceAll(/\s+/g, " ");
        const label = `${getScopeName(ancestors, source)}: ${text}`;
        const count = (countByLabel.get(label) ?? 0) + 1;
        countByLabel.set(label, count);
        const line = source.slice(0, node.start).split("\n").length;
        for (const value of values) {
          const name = `${label}${count > 1 ? ` [${count}]` : ""} -> ${value}`;
          if (filter?.test(name) ?? true) this.mutants.push({ file, name, line, conditionId, value });
        }
        insertions.push({ offset: node.start, text: ` evaluateCondition(${conditionId}, ` });
      }
      for (const [childKey, children] of Object.entries(node))
        for (const child of [children].flat())
          if (isNode(child)) visit(child, childKey, [...ancestors, node]);
      if (values.length > 0) insertions.push({ offset: node.end, text: ")" });
    };
    visit(parseAst(source, { lang: "ts", preserveParens: false }), "", []);
    return insertions
      .sort((a, b) => a.offset - b.offset)
      .reduceRight((code, { offset, text }) => code.slice(0, offset) + text + code.slice(offset), source);
  }
}
