import type { Rules } from "../rules.ts";
import type { Lexer } from "./lexer.ts";
import { LexicalScope } from "./scope.ts";
import type { Call, Expression, FunctionTree, TableTree } from "./tree.ts";

type Priority = readonly [left: number, right: number];
/** Left and right binding power of each binary operator. */
const priorities: ReadonlyMap<string, Priority> = new Map<string, Priority>([
  ["or", [1, 1]],
  ["and", [2, 2]],
  ["<", [3, 3]],
  [">", [3, 3]],
  ["<=", [3, 3]],
  [">=", [3, 3]],
  ["~=", [3, 3]],
  ["==", [3, 3]],
  ["..", [5, 4]],
  ["+", [6, 6]],
  ["-", [6, 6]],
  ["*", [7, 7]],
  ["/", [7, 7]],
  ["%", [7, 7]],
  ["^", [10, 9]],
]);
const unaryPriority = 8;
const unaryOperators: ReadonlySet<string> = new Set(["not", "-", "#"]);
const callStarts: ReadonlySet<string> = new Set(["(", "{", "string"]);

/**
 * Maximum nesting depth of blocks and expressions, as in Lua. A chain such as `a or b or c` or `a.b.c` counts
 * as one level.
 */
const levelsMax = 200;

/** Parses Lua expressions. The subclass Parser adds statements. */
export abstract class ExpressionParser {
  protected readonly lexer: Lexer;
  protected readonly scope: LexicalScope;
  readonly #allowsDeepNesting: boolean;
  protected mostLevels = 0;
  #levels = 0;

  constructor(lexer: Lexer, { allowsDeepNesting }: Rules) {
    this.#allowsDeepNesting = allowsDeepNesting;
    this.lexer = lexer;
    this.scope = new LexicalScope(lexer);
  }

  /** Parses the parameters and body of a function that starts at `line`. */
  protected abstract functionTree(line: number, hasSelf: boolean): FunctionTree;

  /** Runs `read` one nesting level deeper, enforcing the depth limit. */
  protected nested<T>(read: () => T): T {
    const levels = this.#levels;
    this.#deeper();
    const result = read();
    this.#levels = levels;
    return result;
  }

  /**
   * Counts an extra nesting level when replaying log entries of release 0.1.0. That release counted each
   * operand and chain element as a level, and so rejected some valid Lua.
   */
  #deeperIfLegacy(): void {
    if (!this.#allowsDeepNesting) this.#deeper();
  }

  #deeper(): void {
    if (++this.#levels > levelsMax) this.lexer.failWithoutToken("chunk has too many syntax levels");
    this.mostLevels = Math.max(this.mostLevels, this.#levels);
  }

  protected expressions(): Expression[] {
    const list = [this.expression()];
    while (this.lexer.accept(",")) list.push(this.expression());
    return list;
  }

  /** Parses an expression, stopping at the first operator whose precedence is at most `limit`. */
  protected expression(limit = 0): Expression {
    return this.nested(() => {
      let left = this.#operand();
      for (;;) {
        const operator = this.lexer.type;
        const [toLeft, toRight] = priorities.get(operator) ?? [0, 0];
        if (toLeft <= limit) return left;
        this.lexer.next();
        const right = this.expression(toRight);
        left = { kind: "binary", operator, left, right, line: this.lexer.lastLine };
        this.#deeperIfLegacy();
      }
    });
  }

  #operand(): Expression {
    const { lexer } = this;
    const operator = lexer.type;
    if (!unaryOperators.has(operator)) return this.#simple();
    lexer.next();
    const operand = this.expression(unaryPriority);
    return { kind: "unary", operator, operand, line: lexer.lastLine };
  }

  #simple(): Expression {
    const { lexer } = this;
    const { type, value, line } = lexer;
    switch (type) {
      case "number":
        lexer.next();
        return { kind: "number", value: value as number };
      case "string":
        lexer.next();
        return { kind: "string", value: value as string };
      case "true":
      case "false":
        lexer.next();
        return { kind: "boolean", value: type === "true" };
      case "nil":
        lexer.next();
        return { kind: "nil" };
      case "...":
        if (!this.scope.current.isVariadic) lexer.fail("cannot use '...' outside a vararg function");
        lexer.next();
        return { kind: "varargs" };
      case "{":
        return this.#table();
      case "function":
        lexer.next();
        return { kind: "function", tree: this.functionTree(line, false) };
      default:
        return this.suffixed();
    }
  }

  /** Parses a variable or parenthesized expression, followed by any field accesses and calls. */
  protected suffixed(): Expression {
    const { lexer } = this;
    const levels = this.#levels;
    this.#deeperIfLegacy();
    for (let value = this.#prefix(); ; this.#deeperIfLegacy()) {
      if (lexer.accept(".")) {
        const key: Expression = { kind: "string", value: lexer.name() };
        value = { kind: "index", table: value, key, line: lexer.lastLine };
      } else if (lexer.accept("[")) {
        const key = this.expression();
        lexer.expect("]");
        value = { kind: "index", table: value, key, line: lexer.lastLine };
      } else if (lexer.accept(":")) {
        value = this.#call(value, lexer.name());
      } else if (callStarts.has(lexer.type)) {
        value = this.#call(value, undefined);
      } else {
        this.#levels = levels;
        return value;
      }
    }
  }

  #prefix(): Expression {
    const { lexer } = this;
    const { line } = lexer;
    if (lexer.accept("(")) {
      const value = this.expression();
      lexer.expect(")", "(", line);
      return { kind: "single", value };
    }
    if (lexer.type !== "name") lexer.fail("unexpected symbol");
    return this.scope.find(lexer.name());
  }

  #call(callee: Expression, method: string | undefined): Call {
    const { lexer } = this;
    const { line, lastLine, type } = lexer;
    if (!callStarts.has(type)) lexer.fail("function arguments expected");
    if (type !== "(") {
      const argument = this.#simple();
      return { kind: "call", callee, method, args: [argument], line };
    }
    if (line !== lastLine) lexer.fail("ambiguous syntax (function call x new statement)");
    lexer.next();
    const isEmpty = lexer.type === ")";
    const args = isEmpty ? [] : this.expressions();
    lexer.expect(")", "(", line);
    return { kind: "call", callee, method, args, line };
  }

  #table(): TableTree {
    const { lexer } = this;
    const { line } = lexer;
    const list: Expression[] = [];
    const entries: [Expression, Expression][] = [];
    lexer.expect("{");
    while (lexer.type !== "}") {
      const key = this.#key();
      if (key === undefined) {
        list.push(this.expression());
      } else {
        lexer.expect("=");
        entries.push([key, this.expression()]);
      }
      if (!lexer.accept(",") && !lexer.accept(";")) break;
    }
    lexer.expect("}", "{", line);
    return { kind: "table", list, entries, line: lexer.lastLine };
  }

  /** Parses the key of a table constructor entry. Returns undefined for a positional entry. */
  #key(): Expression | undefined {
    const { lexer } = this;
    if (lexer.type === "name" && lexer.isBeforeEquals) return { kind: "string", value: lexer.name() };
    if (!lexer.accept("[")) return undefined;
    const key = this.expression();
    lexer.expect("]");
    return key;
  }
}
