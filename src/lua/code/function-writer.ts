import type { Rules } from "../rules.ts";
import type { Expression, FunctionTree, Variable } from "../syntax/tree.ts";
import type { Table } from "../table.ts";
import type { Value } from "../value.ts";
import { Cost, sizes } from "./costs.ts";

/** The globals that a script sees, and those that its functions see. They only differ in a library of functions. */
export type Globals = readonly [script: Table, functions: Table];

/** An expression as JavaScript. */
export interface Code {
  /** For its value: the first one, if there are several. */
  readonly text: string;
  /** For all its values, where there may be several: an array, or the one value. */
  readonly all?: string;
  /** True in JavaScript where Lua takes the value for true. */
  readonly test?: string;
  readonly kind?: "number" | "string" | "boolean";
  /** The text may be written twice: it is a name or a constant. */
  readonly isPlain?: boolean;
  /** As error messages call it: "local 'x'". */
  readonly name?: string;
  /** The value, if it is known now: a library, or a part of one. */
  readonly constant?: Value;
}

/** What the functions of one script share while it is written. */
export interface ScriptWriter {
  readonly globals: Globals;
  readonly rules: Rules;
  /** Functions may be suspended by coroutine.yield. */
  readonly hasCoroutines: boolean;
  /** The heap versions of the functions are being written: script-writer.ts. */
  readonly isOnHeap: boolean;
  /** A new number, for names that no other has. */
  nextId(): number;
  /** The name of a constant in the code. */
  nameOf(constant: Value): string;
  writeFunction(tree: FunctionTree): string;
}

/** Variables and temporaries of a function that become JavaScript variables. Further ones go into arrays, which bounds a native frame. */
const registersMax = 64;
/** Words of a native frame besides its variables and expressions. */
const frameWords = 24;
/** Items that a pass may have beyond its steps without paying for them. */
const freeItems = 64;
const stepsPerItem = 8;

/** What is known about a Lua function while it is written. */
export class FunctionWriter {
  readonly script: ScriptWriter;
  readonly tree: FunctionTree;
  /** The cost of the function's body, or of the loop iteration that is being written. */
  cost: Cost = new Cost();
  /** The number of Lua variables, and the most temporaries and call arguments at a time. */
  variables = 0;
  temporaries = 0;
  arguments = 0;
  /** The most words of the native frame that the evaluation of one expression takes. */
  expressionWords = 0;
  /** Temporaries that the statement has used so far. */
  held = 0;
  /**
   * The value of `L` here, the line for errors; 0 where that depends on the way that was taken. Negative while a method is called.
   */
  line = 0;
  /** The numbers of declared variables that are in registers and that closures keep, and the code for those in the array `V`. */
  #inRegisters = 0;
  #captured = 0;
  readonly #inArray = new Map<string, string>();

  constructor(script: ScriptWriter, tree: FunctionTree) {
    this.script = script;
    this.tree = tree;
    for (const variable of tree.parameters) this.#count(variable);
  }

  /** An upper bound of the words of the function's native frame. Call it after the body is written. */
  get stackWords(): number {
    // A variable that a closure keeps is on the heap. Only its block takes a register, and at most 400 blocks are nested.
    const variables = this.#inRegisters + Math.min(this.#captured, 400) + this.tree.parameters.length;
    return frameWords + variables + Math.min(this.temporaries, registersMax) + this.expressionWords;
  }

  /** The statements that give back the words of the call. */
  get leave(): string {
    return this.script.isOnHeap ? "budget.depth+=w;" : "budget.depth+=w;budget.stack=s;";
  }

  /** Declares the temporaries, and the arrays for what does not fit into registers. Call it after the body is written. */
  writeRegisters(): string {
    const inRegisters = Math.min(this.temporaries, registersMax);
    const names = Array.from({ length: inRegisters }, (_, i) => `,t${i + 1}`).join("");
    const arrays = { T: this.temporaries - inRegisters, V: this.#inArray.size };
    let text = `let c${this.script.isOnHeap ? ",r" : ""}${names};`;
    for (const [name, length] of Object.entries(arrays))
      if (length > 0) text += `spendExtra(${length});const ${name}=new Array(${length});`;
    return text;
  }

  /** Pays for the part of `cost` that is not in its steps. Most functions and loops have none. */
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

  /** A name for a value that is needed more than once, and what gives it that name. */
  hold({ text, isPlain }: Code): readonly [name: string, before: string] {
    if (isPlain) return [text, ""];
    const name = this.temporary();
    return [name, `${name}=${text},`];
  }

  /** A condition: what is true in JavaScript where the value is true in Lua. */
  test(code: Code): string {
    if (code.test !== undefined) return code.test;
    const [name, before] = this.hold(code);
    return `(${before}${name}!==undefined&&${name}!==false)`;
  }

  /** Tells the line for what follows, if it is not told already. */
  mark(line: number, end: string): string {
    if (line === this.line) return "";
    this.line = line;
    return `L=${line}${end}`;
  }

  /** What is done on a slow way alone, with its line. Behind it the line depends on the way. */
  slowly(text: string, line: number): string {
    if (Math.abs(this.line) === line) return text;
    this.line = 0;
    return `(L=${line},${text})`;
  }

  /** Declares a Lua variable. Returns the left side of the statement that initializes it. */
  declare(variable: Variable): string {
    this.#count(variable);
    return this.#declare(nameOfVariable(variable), variable.isCaptured);
  }

  /** Declares a variable for the compiler's own use. Returns its name, and the left side of the statement that initializes it. */
  declareHidden(): readonly [name: string, target: string] {
    const name = `h${this.script.nextId()}`;
    const target = this.#declare(name, false);
    return [this.#inArray.get(name) ?? name, target];
  }

  /** The code that reads a Lua variable. */
  read(variable: Variable): string {
    const name = nameOfVariable(variable);
    return this.#hasAccessors(variable) ? `${name}()` : (this.#inArray.get(name) ?? name);
  }

  /** The statement that assigns a Lua variable. */
  assign(variable: Variable, value: string): string {
    return this.#hasAccessors(variable)
      ? `${nameOfSetter(variable)}(${value});`
      : `${this.read(variable)}=${value};`;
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

export function nameOfVariable({ id }: Variable): string {
  return `v${id}`;
}

/** The name of the function that assigns an upvalue in a heap version. */
export function nameOfSetter({ id }: Variable): string {
  return `set${id}`;
}

export function boolean(text: string): Code {
  return { text, test: text, kind: "boolean" };
}

export function quoted(text: string | undefined): string {
  return text === undefined ? "undefined" : JSON.stringify(text);
}

/** The name as one more argument. */
export function nameArgument({ name }: Code): string {
  return name === undefined ? "" : `,${quoted(name)}`;
}

/** Whether an expression may have any number of values. */
export function isOpen({ kind }: Expression): boolean {
  return kind === "call" || kind === "varargs";
}
