import { sizes } from "../memory.ts";
import type { Rules } from "../rules.ts";
import type { Expression, FunctionTree, Variable } from "../syntax/tree.ts";
import type { Table } from "../table.ts";
import type { Value } from "../value.ts";
import { Cost, costs, slownessOf } from "./costs.ts";
import { noScope, Roots } from "./roots.ts";

/**
 * The globals of a script's top level and those of its functions. They only differ for a library loaded with
 * FUNCTION LOAD.
 */
export type Globals = readonly [script: Table, functions: Table];

/** The generated JavaScript for a Lua expression. */
export interface Code {
  /** Code that evaluates to the expression's value, or to the first if it has several. */
  readonly text: string;
  /** For a multi-value expression, code that evaluates to all its values: an array or a single value. */
  readonly all?: string;
  /** Code for a JavaScript condition that is true if the value is truthy in Lua. */
  readonly test?: string;
  readonly kind?: "number" | "string" | "boolean";
  /** Whether `text` is a name or constant, and so may be emitted more than once. */
  readonly isPlain?: boolean;
  /** For a variable that is appended to, code for its content (../run/append.ts). */
  readonly content?: string;
  /** How error messages refer to the expression, such as "local 'x'". */
  readonly name?: string;
  /** The value, if it is known at compile time: a library or one of its members. */
  readonly constant?: Value;
}

/** State shared by all functions of a script during code generation. */
export interface ScriptWriter {
  readonly globals: Globals;
  readonly rules: Rules;
  /** Whether the script's functions may be suspended by `coroutine.yield`. */
  readonly hasCoroutines: boolean;
  /** Whether functions are emitted as generators, whose frames live on the heap; see script-writer.ts. */
  readonly isOnHeap: boolean;
  /** Returns a new number for generating unique names. */
  nextId(): number;
  /** Registers a constant and returns its identifier in the generated code. */
  nameOf(constant: Value): string;
  /**
   * Adds generated code that lists variables to the estimated code length, and returns it. Such code can be
   * hundreds of times as long as its Lua source.
   */
  countList(code: string): string;
  /** Counts an operation, so that a script with too many is refused before all of its code is generated. */
  countOperation(): void;
  /** The generated name of the `Scope` that holds each captured variable. */
  readonly scopes: Map<Variable, string>;
  /** Generates a function expression. `scope` is the code for the innermost `Scope` around it. */
  writeFunction(tree: FunctionTree, scope: string): string;
}

/**
 * Maximum number of a function's variables, and of its temporaries, that become JavaScript variables. The
 * rest are stored in arrays, which limits the native frame size.
 */
const registersMax = 64;
/** Fixed overhead of a native frame in machine words, excluding variables and expressions. */
const frameWords = 24;
/**
 * Number of operands and operators that a function body or loop iteration may have beyond its cost in steps
 * (deterministic units of CPU cost) before it is charged extra.
 */
const freeItems = 64;
const stepsPerItem = 8;

/** Code generation state for one Lua function. */
export class FunctionWriter {
  readonly script: ScriptWriter;
  readonly tree: FunctionTree;
  readonly roots: Roots;
  /** Accumulated cost of the function body or loop iteration that is being generated. */
  cost: Cost = new Cost();
  /** Number of Lua variables, and the peak numbers of temporaries and call arguments. */
  variables = 0;
  temporaries = 0;
  arguments = 0;
  /** Peak native frame space needed to evaluate any one expression, in machine words. */
  expressionWords = 0;
  /** Number of temporaries in use by the current statement. */
  held = 0;
  /**
   * The value that the generated variable `L` (the line for error messages) has at this point. It is 0 if
   * that depends on the path taken, and negative during a method call.
   */
  line = 0;
  /**
   * Number of variables declared as JavaScript locals and of those captured by closures. `#inArray` maps the
   * generated name of each remaining variable to its element in the spill array, such as "v70" to "V[3]".
   */
  #inRegisters = 0;
  #captured = 0;
  readonly #inArray = new Map<string, string>();

  constructor(script: ScriptWriter, tree: FunctionTree, scope: string) {
    this.script = script;
    this.tree = tree;
    this.roots = new Roots(script, scope);
    for (const variable of tree.parameters) {
      this.#count(variable);
      // The memory of an argument was counted before this call and is not measured again. A parameter is
      // therefore only a root if it is reassigned.
      if (variable.isReassigned && !variable.isCaptured) this.roots.add(nameOfVariable(variable));
    }
  }

  /**
   * Upper bound of the function's native frame size, in machine words. Valid once the body has been
   * generated.
   */
  get stackWords(): number {
    // A variable captured by a closure lives on the heap. Only its block's context takes a register, and at
    // most 400 blocks are nested.
    const variables = this.#inRegisters + Math.min(this.#captured, 400) + this.tree.parameters.length;
    return (
      frameWords +
      variables +
      Math.min(this.temporaries, registersMax) +
      this.expressionWords +
      this.roots.stackWords
    );
  }

  /** The steps to charge for the function body or loop iteration that has just been generated. */
  get steps(): number {
    const { steps, items } = this.cost;
    if (!this.script.rules.hasCalibratedCosts) return steps;
    // Apply the multiplier for large functions only to the function's own code. Tables and closures are
    // created by runtime code, which is not slowed down.
    const ownSteps = Math.min(steps, costs.round + costs.index * items);
    return steps + ownSteps * (slownessOf(this.tree.tokens) - 1);
  }

  /** Epilogue code that releases the call's frame size from the depth and stack budgets. */
  get leave(): string {
    return this.script.isOnHeap ? "budget.depth+=w;" : "budget.depth+=w;budget.stack=s;";
  }

  /**
   * Generates declarations for the temporaries and the spill arrays `T` and `V`. Call it after generating the
   * body.
   */
  writeRegisters(): string {
    const inRegisters = Math.min(this.temporaries, registersMax);
    const names = Array.from({ length: inRegisters }, (_, i) => `,t${i + 1}`).join("");
    const arrays = { T: this.temporaries - inRegisters, V: this.#inArray.size };
    let text = `let c${this.script.isOnHeap ? ",r" : ""}${names};`;
    for (const [name, length] of Object.entries(arrays))
      if (length > 0) text += `spendExtra(${length});const ${name}=new Array(${length});`;
    return text + this.roots.writeBase(this.#inArray.size > 0, arrays.T > 0);
  }

  /** Generates the check at the start of a loop iteration that refunds the memory of unreachable values. */
  writeRefund(): string {
    return this.roots.writeRefund(Math.min(this.temporaries, registersMax));
  }

  /** Generates a function expression, and charges for creating the closure. */
  writeClosure(tree: FunctionTree): string {
    this.cost.steps += costs.closure;
    this.cost.bytes += sizes.closure;
    const { scope } = this.roots;
    const text = this.script.writeFunction(tree, scope);
    return scope === noScope ? text : `closure(${text},${scope})`;
  }

  /**
   * Generates code that charges for memory and for operands not covered by `cost.steps`. For most functions
   * and loops this is empty.
   */
  writeExtraCost(): string {
    const { steps, items, bytes } = this.cost;
    return (
      (items > steps + freeItems ? `spendExtra(${stepsPerItem * (items - steps)});` : "") +
      (bytes > 0 ? `allocate(${bytes});` : "")
    );
  }

  temporary(): string {
    this.temporaries = Math.max(this.temporaries, ++this.held);
    return this.held <= registersMax ? `t${this.held}` : `T[${this.held - registersMax - 1}]`;
  }

  /**
   * Stores a value that is needed more than once in a temporary, if necessary. Returns its name and the code
   * that assigns it.
   */
  storeInTemporary({ text, isPlain }: Code): readonly [name: string, before: string] {
    if (isPlain) return [text, ""];
    const name = this.temporary();
    return [name, `${name}=${text},`];
  }

  /** Generates a JavaScript condition that is true if the value is truthy in Lua. */
  test(code: Code): string {
    if (code.test !== undefined) return code.test;
    const [name, before] = this.storeInTemporary(code);
    return `(${before}${name}!==undefined&&${name}!==false)`;
  }

  /** Generates code that sets the current line `L`, followed by `end`, unless it already has that value. */
  mark(line: number, end: string): string {
    if (line === this.line) return "";
    this.line = line;
    return `L=${line}${end}`;
  }

  /**
   * Wraps slow-path code so that it first sets the current line `L`. Afterward `L` is unknown at compile
   * time, since the slow path may not have run.
   */
  slowPath(text: string, line: number): string {
    if (Math.abs(this.line) === line) return text;
    this.line = 0;
    return `(L=${line},${text})`;
  }

  /** Declares a Lua variable. Returns the left side of the statement that initializes it. */
  declare(variable: Variable): string {
    this.#count(variable);
    const name = nameOfVariable(variable);
    const target = this.#declare(name, variable.isCaptured);
    // A block with a `Scope` declares its captured variables at its start.
    if (variable.isCaptured) return this.script.scopes.has(variable) ? name : target;
    if (!this.#inArray.has(name) && (!variable.isNumber || variable.isReassigned)) this.roots.add(name);
    return target;
  }

  /** Declares a variable for the compiler's own use. Returns its name, and the left side of the statement that initializes it. */
  declareHidden(isNumber: boolean = false): readonly [name: string, target: string] {
    const name = `h${this.script.nextId()}`;
    const target = this.#declare(name, false);
    if (!isNumber && !this.#inArray.has(name)) this.roots.add(name);
    return [this.#inArray.get(name) ?? name, target];
  }

  /** Generates code that reads a Lua variable. */
  read(variable: Variable): string {
    const name = nameOfVariable(variable);
    return this.#hasAccessors(variable) ? `${name}()` : (this.#inArray.get(name) ?? name);
  }

  /** Generates a statement that assigns a Lua variable. */
  assign(variable: Variable, value: string): string {
    return this.#hasAccessors(variable)
      ? `${nameOfSetter(variable)}(${value});`
      : `${this.read(variable)}=${value};${writeBarrier(this.script, variable)}`;
  }

  #hasAccessors({ owner, isReassigned }: Variable): boolean {
    return this.script.isOnHeap && isReassigned && owner !== this.tree;
  }

  #count({ isCaptured }: Variable): void {
    this.variables++;
    this.cost.items++;
    if (isCaptured) this.cost.bytes += sizes.capturedVariable;
  }

  #declare(name: string, isCaptured: boolean): string {
    if (isCaptured || this.#inRegisters < registersMax) {
      if (isCaptured) this.#captured++;
      else this.#inRegisters++;
      return `let ${name}`;
    }
    const element = `V[${this.#inArray.size}]`;
    this.#inArray.set(name, element);
    return element;
  }
}

/** Generates the statement that must follow an assignment to a variable, if a closure has captured it. */
export function writeBarrier({ scopes }: ScriptWriter, variable: Variable): string {
  return scopes.has(variable) ? `touch(${scopes.get(variable)});` : "";
}

export function nameOfVariable({ id }: Variable): string {
  return `v${id}`;
}

/** Returns the name of the setter through which a function's heap (generator) version assigns an upvalue. */
export function nameOfSetter({ id }: Variable): string {
  return `set${id}`;
}

export function boolean(text: string): Code {
  return { text, test: text, kind: "boolean" };
}

export function quoted(text: string | undefined): string {
  return text === undefined ? "undefined" : JSON.stringify(text);
}

/** Generates an extra argument with the expression's name for error messages, or "" if it has no name. */
export function nameArgument({ name }: Code): string {
  return name === undefined ? "" : `,${quoted(name)}`;
}

/** Whether an expression may have any number of values. */
export function isOpen({ kind }: Expression): boolean {
  return kind === "call" || kind === "varargs";
}
