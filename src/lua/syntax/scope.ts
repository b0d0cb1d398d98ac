import type { Lexer } from "./lexer.ts";
import type { Expression, FunctionTree, Variable } from "./tree.ts";

/** The per-function limits of Lua 5.1. */
const localsMax = 200;
const upvaluesMax = 60;

/** Resolves names to variables at the parser's current position. */
export class LexicalScope {
  readonly #lexer: Lexer;
  /** The enclosing functions, outermost first, each with its locals that are in scope. */
  readonly #functions: { readonly tree: FunctionTree; readonly locals: Variable[] }[] = [];
  /** The variables in scope, by name. The last one in each list shadows the others. */
  readonly #byName = new Map<string, Variable[]>();
  #variableCount = 0;
  #functionCount = 0;

  constructor(lexer: Lexer) {
    this.#lexer = lexer;
  }

  /** Enters a new function. */
  begin(line: number, isVariadic: boolean): FunctionTree {
    const index = this.#functionCount++;
    const tree: FunctionTree = {
      index,
      upvalues: new Set(),
      parameters: [],
      isVariadic,
      line,
      block: [],
      tokens: 0,
    };
    this.#functions.push({ tree, locals: [] });
    return tree;
  }

  end(): void {
    this.leave(0);
    this.#functions.pop();
  }

  get current(): FunctionTree {
    return this.#functions.at(-1)!.tree;
  }

  /** Number of locals in scope in the current function. Pass it to `leave` to return to this scope. */
  get size(): number {
    return this.#functions.at(-1)!.locals.length;
  }

  leave(size: number): void {
    const { locals } = this.#functions.at(-1)!;
    while (locals.length > size) this.#byName.get(locals.pop()!.name)!.pop();
  }

  declare(name: string): Variable {
    const { tree, locals } = this.#functions.at(-1)!;
    if (locals.length === localsMax) this.#tooMany(tree, `${localsMax} local variables`);
    const id = ++this.#variableCount;
    const variable = {
      name,
      id,
      owner: tree,
      isReassigned: false,
      isAppendedTo: false,
      isCaptured: false,
      isNumber: false,
    };
    locals.push(variable);
    const sameName = this.#byName.get(name);
    if (sameName === undefined) this.#byName.set(name, [variable]);
    else sameName.push(variable);
    return variable;
  }

  /** Resolves a name to a local or upvalue, or otherwise to a global. */
  find(name: string): Expression {
    const variable = this.#byName.get(name)?.at(-1);
    if (variable === undefined) return { kind: "global", name, line: this.#lexer.lastLine };
    const isUpvalue = variable.owner !== this.current;
    if (isUpvalue && !this.current.upvalues.has(variable)) this.#capture(variable);
    return { kind: "local", variable, isUpvalue };
  }

  /** Makes a variable an upvalue of every function between its owner and the current one. */
  #capture(variable: Variable): void {
    variable.isCaptured = true;
    for (const { tree } of this.#functions) {
      if (tree.index <= variable.owner.index) continue;
      if (tree.upvalues.add(variable).size > upvaluesMax) this.#tooMany(tree, `${upvaluesMax} upvalues`);
    }
  }

  #tooMany({ line }: FunctionTree, what: string): never {
    const name = line === 0 ? "main function" : `function at line ${line}`;
    return this.#lexer.failWithoutToken(`${name} has more than ${what}`);
  }
}
