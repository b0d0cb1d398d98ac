import type { Variable } from "../syntax/tree.ts";
import type { ScriptWriter } from "./function-writer.ts";

/** The code emitted in place of a `Scope` when no enclosing block has variables captured by closures. */
export const noScope = "undefined";

/** What to restore at the end of a block. */
export interface BlockStart {
  readonly variables: number;
  readonly scope: string;
}

/**
 * Tracks the variables of one function that are in scope, and generates the code with which its loops pass
 * them to `refundGarbage` (../memory.ts). That code is omitted when replaying log entries of release 0.1.0.
 *
 * In the generated code, `m` is the value of `budget.bytes` at the start of the call, `n` the value above
 * which `refundGarbage` is called next, and `A` holds the spill arrays (`V` and `T`).
 */
export class Roots {
  /** The code for the innermost `Scope`. */
  scope: string;
  /** The start of the innermost loop's body. */
  loop: BlockStart | undefined;
  readonly #script: ScriptWriter;
  readonly #isOn: boolean;
  /** The JavaScript variables in scope that may hold a string, table or function, except captured ones. */
  readonly #variables: string[] = [];
  #hasLoop = false;
  #scopes = 0;

  constructor(script: ScriptWriter, scope: string) {
    this.#script = script;
    this.#isOn = script.rules.limitsSizes;
    this.scope = scope;
  }

  /** Native stack used by the generated code, in machine words. At most 200 blocks are nested. */
  get stackWords(): number {
    return (this.#hasLoop ? 8 : 0) + Math.min(this.#scopes, 200);
  }

  add(name: string): void {
    if (this.#isOn) this.#variables.push(name);
  }

  beginBlock(): BlockStart {
    return { variables: this.#variables.length, scope: this.scope };
  }

  /**
   * Generates the `Scope` of a block, or "" if it has no captured variables. `given` are already declared, such as
   * parameters, and `locals` are declared by its statements.
   */
  writeScope(given: readonly Variable[], locals: readonly Variable[]): string {
    const captured = [...given, ...locals].filter(({ isCaptured }) => isCaptured);
    if (captured.length === 0 || !this.#isOn) return "";
    const name = `C${this.#script.nextId()}`;
    for (const variable of captured) this.#script.scopes.set(variable, name);
    const declared = locals.filter(({ isCaptured }) => isCaptured).map(({ id }) => `v${id},`);
    const values = [this.scope, ...captured.map(({ id }) => `v${id}`)];
    this.scope = name;
    this.#scopes++;
    return `let ${declared.join("")}${name}=new Scope(()=>[${values}]);`;
  }

  /** Generates code that clears the variables declared since `start`. V8 would keep their values alive. */
  writeRelease({ variables }: BlockStart): string {
    return variables === this.#variables.length
      ? ""
      : this.#script.countList(`${this.#variables.slice(variables).join("=")}=undefined;`);
  }

  /** Ends a block, and generates the code that clears its variables. */
  endBlock(start: BlockStart): string {
    const text = this.writeRelease(start);
    this.#variables.length = start.variables;
    this.scope = start.scope;
    return text;
  }

  /**
   * Generates the check at the start of a loop iteration that calls `refundGarbage` when it is due.
   * `temporaries` is the number of temporary variables to clear before that call.
   */
  writeRefund(temporaries: number): string {
    if (!this.#isOn) return "";
    this.#hasLoop = true;
    const cleared = Array.from({ length: temporaries }, (_, i) => `t${i + 1}=`).join("");
    return this.#script.countList(
      `if(budget.bytes>n){${cleared}c=undefined;n=refundGarbage(m,[A,${[this.scope, ...this.#variables]}])}`,
    );
  }

  /** Generates the part of the prologue that a function with a loop needs. */
  writeBase(hasVariableArray: boolean, hasTemporaryArray: boolean): string {
    if (!this.#hasLoop) return "";
    const arrays =
      hasVariableArray || hasTemporaryArray
        ? `[${hasVariableArray ? "V," : ""}${hasTemporaryArray ? "T" : ""}]`
        : "0";
    return `const m=budget.oldBelow=budget.bytes,A=${arrays};let n=m+budget.g;`;
  }
}
