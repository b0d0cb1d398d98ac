import type { Rules } from "../rules.ts";
import type { FunctionTree, Variable } from "../syntax/tree.ts";
import type { Value } from "../value.ts";
import { costs } from "./costs.ts";
import {
  FunctionWriter,
  type Globals,
  nameOfSetter,
  nameOfVariable,
  type ScriptWriter,
  writeBarrier,
} from "./function-writer.ts";
import { noScope } from "./roots.ts";
import { writeBlock } from "./statements.ts";

/**
 * Generates the functions of one script. Every Lua function has a native version, which is fast, and a heap
 * version, which is a generator and uses no native stack while it waits for a call. Both are charged the same
 * steps (deterministic units of CPU cost) for their body, and the same call depth.
 *
 * In the generated code, `L` is the current line, `w` is the frame size charged to `budget.depth`, `s` and
 * `b` are the values of `budget.stack` before and during the call, and `c`, `r`, `t1`, `t2` … are
 * temporaries.
 */
abstract class BaseWriter implements ScriptWriter {
  readonly globals: Globals;
  readonly rules: Rules;
  readonly hasCoroutines: boolean;
  abstract readonly isOnHeap: boolean;
  readonly constants: Value[] = [];
  readonly scopes: Map<Variable, string> = new Map();
  #ids = 0;

  constructor(globals: Globals, rules: Rules, hasCoroutines: boolean) {
    this.globals = globals;
    this.rules = rules;
    this.hasCoroutines = hasCoroutines;
  }

  nextId(): number {
    return ++this.#ids;
  }

  nameOf(constant: Value): string {
    const known = this.constants.indexOf(constant);
    return `k${known < 0 ? this.constants.push(constant) - 1 : known}`;
  }

  countList(code: string): string {
    return code;
  }

  countOperation(): void {}

  abstract writeFunction(tree: FunctionTree, scope: string): string;
}

/** The typical length of the code of an operator, with its fast path and its slow path. */
const operationLength = 96;

/**
 * Generates the native versions of a script's functions: ordinary JavaScript functions, nested as in the
 * source.
 */
export class NativeWriter extends BaseWriter {
  readonly isOnHeap: boolean = false;
  /**
   * The frame size that each function charges to `budget.depth` per call, indexed by `FunctionTree.index`.
   */
  readonly depthWords: number[] = [];
  readonly #checkLength: (length: number) => void;
  #estimatedLength = 0;

  /** `checkLength` is called with a growing estimate of the code's length, and throws if that is too long. */
  constructor(globals: Globals, rules: Rules, hasCoroutines: boolean, checkLength: (length: number) => void) {
    super(globals, rules, hasCoroutines);
    this.#checkLength = checkLength;
  }

  override countList(code: string): string {
    this.#count(code.length);
    return code;
  }

  override countOperation(): void {
    this.#count(operationLength);
  }

  #count(length: number): void {
    this.#estimatedLength += length;
    this.#checkLength(this.#estimatedLength);
  }

  writeFunction(tree: FunctionTree, scope: string): string {
    const writer = new FunctionWriter(this, tree, scope);
    const block = writeBlock(writer, tree.block, { variables: tree.parameters });
    const words = depthWordsOf(writer);
    this.depthWords[tree.index] = words;
    const upvalues = writeScope(scope) + writeUpvalues(tree, (variable) => writeAccessors(this, variable));
    return (
      `function f(${writeParameters(tree, "...va")}){const s=budget.stack,b=s-${writer.stackWords};` +
      `if(s<budget.heapBelow)return ${writeOnHeap(tree, "b", this.countList(upvalues))};` +
      `budget.stack=b;${writeBody(writer, block, words)}}`
    );
  }
}

/**
 * Generates the heap (generator) versions of a script's functions as a flat array. Closures that they create
 * also always run on the heap.
 */
export class HeapWriter extends BaseWriter {
  readonly isOnHeap: boolean = true;
  readonly #depthWords: readonly number[];
  readonly #functions: string[] = [];
  /** The function whose body is being generated. */
  #enclosing: FunctionTree | undefined;

  constructor(globals: Globals, rules: Rules, hasCoroutines: boolean, depthWords: readonly number[]) {
    super(globals, rules, hasCoroutines);
    this.#depthWords = depthWords;
  }

  /** Generates an expression that evaluates to the script's array of HeapFunction. */
  writeScript(main: FunctionTree): string {
    this.writeFunction(main, noScope);
    return `[${this.#functions}]`;
  }

  writeFunction(tree: FunctionTree, scope: string): string {
    const enclosing = this.#enclosing;
    this.#enclosing = tree;
    const writer = new FunctionWriter(this, tree, scope === noScope ? noScope : "C");
    const block = writeBlock(writer, tree.block, { variables: tree.parameters });
    const body = writeBody(writer, block, this.#depthWords[tree.index]!);
    this.#enclosing = enclosing;
    const inputs =
      (scope === noScope ? "" : "C,") + writeUpvalues(tree, nameAccessors) + writeParameters(tree, "va");
    const stackWords = writer.stackWords + 2 * tree.upvalues.size;
    this.#functions[tree.index] = `{stackWords:${stackWords},begin:function*(${inputs}){${body}}}`;
    const pass = (variable: Variable) =>
      variable.owner === enclosing ? writeAccessors(this, variable) : nameAccessors(variable);
    return writeStub(tree, writeScope(scope) + writeUpvalues(tree, pass));
  }
}

/** The frame size to charge to `budget.depth` per call, in machine words, excluding the values of `...`. */
function depthWordsOf(writer: FunctionWriter): number {
  const { rules, hasCoroutines } = writer.script;
  const slots = writer.variables + writer.temporaries;
  if (!rules.allowsDeepNesting) return (hasCoroutines ? 200 : 24) + slots + writer.arguments;
  // The minimum limits the call depth to under 18,500, so infinite recursion overflows well before the step
  // limit.
  return Math.max(650, 300 + slots + writer.expressionWords);
}

/**
 * Generates the body of a function whose frame size is `depthWords`. It starts by charging for all work up to
 * the next budget check.
 */
function writeBody(writer: FunctionWriter, block: string, depthWords: number): string {
  const { tree } = writer;
  const steps =
    (writer.script.rules.hasCalibratedCosts ? costs.function : costs.legacyFunction) + writer.steps;
  return (
    `let L=${tree.line};const w=${depthWords}${tree.isVariadic ? "+va.length" : ""};` +
    `if((budget.steps-=${steps})<0||(budget.depth-=w)<0)exhausted();${writer.writeRegisters()}${writer.writeExtraCost()}` +
    `try{${block}${writer.leave}return none}catch(e){throw passed(e,L,S)}`
  );
}

/** Generates a stub that only delegates to the function's heap (generator) version. */
export function writeStub(tree: FunctionTree, upvalues: string = ""): string {
  const stack = `budget.stack-${20 + tree.parameters.length}`;
  return `function f(${writeParameters(tree, "...va")}){return ${writeOnHeap(tree, stack, upvalues)}}`;
}

function writeOnHeap(tree: FunctionTree, stack: string, upvalues: string): string {
  return `onHeap(f,H,${tree.index},${stack},[${upvalues}${writeParameters(tree, "va")}])`;
}

function writeParameters({ parameters, isVariadic }: FunctionTree, rest: string): string {
  return parameters.map((variable) => `${nameOfVariable(variable)},`).join("") + (isVariadic ? rest : "");
}

/**
 * Generates the upvalue list for a heap (generator) version. A constant upvalue is passed by value, a
 * reassigned one as a getter and a setter.
 */
function writeUpvalues({ upvalues }: FunctionTree, accessors: (variable: Variable) => string): string {
  let text = "";
  for (const variable of upvalues)
    text += `${variable.isReassigned ? accessors(variable) : nameOfVariable(variable)},`;
  return text;
}

/** Generates the input through which a heap (generator) version receives its enclosing `Scope`, if any. */
function writeScope(scope: string): string {
  return scope === noScope ? "" : `${scope},`;
}

function writeAccessors(script: ScriptWriter, variable: Variable): string {
  const name = nameOfVariable(variable);
  return `()=>${name},v=>{${name}=v;${writeBarrier(script, variable)}}`;
}

function nameAccessors(variable: Variable): string {
  return `${nameOfVariable(variable)},${nameOfSetter(variable)}`;
}
