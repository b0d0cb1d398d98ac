import type { Rules } from "../rules.ts";
import { ExpressionParser } from "./expression-parser.ts";
import { endOfText, Lexer } from "./lexer.ts";
import type { Block, Branch, Expression, FunctionTree, Statement, Variable } from "./tree.ts";

const blockEnds: ReadonlySet<string> = new Set(["end", "else", "elseif", "until", endOfText]);

export interface ParsedScript {
  readonly main: FunctionTree;
  /** Maximum nesting depth of blocks and expressions in the script. */
  readonly levels: number;
  /** Whether the word "coroutine" occurs outside comments. */
  readonly mentionsCoroutine: boolean;
}

/**
 * Parses a script, given as one character per byte. Throws a LuaError with the same message and line as Lua.
 */
export function parse(text: string, source: string, rules: Rules): ParsedScript {
  return new Parser(new Lexer(text, source), rules).script();
}

class Parser extends ExpressionParser {
  /** Number of loops that enclose the current position within the current function. */
  #loops = 0;

  script(): ParsedScript {
    const tree = this.scope.begin(0, true);
    tree.block = this.#block();
    this.lexer.expect(endOfText);
    tree.tokens += this.lexer.tokens;
    return { main: tree, levels: this.mostLevels, mentionsCoroutine: this.lexer.mentionsCoroutine };
  }

  protected override functionTree(line: number, hasSelf: boolean): FunctionTree {
    const loops = this.#loops;
    const tokensBefore = this.lexer.tokens;
    this.#loops = 0;
    const tree = this.scope.begin(line, false);
    if (hasSelf) tree.parameters.push(this.scope.declare("self"));
    this.#parameters(tree);
    tree.block = this.#block();
    this.lexer.expect("end", "function", line);
    this.scope.end();
    tree.tokens += this.lexer.tokens - tokensBefore;
    this.scope.current.tokens -= this.lexer.tokens - tokensBefore;
    this.#loops = loops;
    return tree;
  }

  #parameters(tree: FunctionTree): void {
    const { lexer } = this;
    lexer.expect("(");
    if (lexer.accept(")")) return;
    do {
      tree.isVariadic = lexer.accept("...");
      if (!tree.isVariadic) tree.parameters.push(this.scope.declare(lexer.name("<name> or '...'")));
    } while (!tree.isVariadic && lexer.accept(","));
    lexer.expect(")");
  }

  /**
   * Parses statements up to the keyword that ends the block. Its locals then go out of scope, unless `keeps`
   * is set.
   */
  #block(keeps = false): Block {
    const { size } = this.scope;
    return this.nested(() => {
      const statements: Statement[] = [];
      for (let isLast = false; !isLast && !blockEnds.has(this.lexer.type); this.lexer.accept(";")) {
        isLast = this.lexer.type === "return" || this.lexer.type === "break";
        statements.push(this.#statement());
      }
      if (!keeps) this.scope.leave(size);
      return statements;
    });
  }

  /** Parses a loop body up to `end`, with `variables` declared as fresh locals for each iteration. */
  #loopBlock(variables: readonly string[] = []): { variables: Variable[]; block: Block } {
    const { size } = this.scope;
    const declared = variables.map((name) => this.scope.declare(name));
    this.#loops++;
    const block = this.#block();
    this.#loops--;
    this.scope.leave(size);
    return { variables: declared, block };
  }

  #statement(): Statement {
    const { lexer } = this;
    const { line, type } = lexer;
    switch (type) {
      case "if":
        return this.#if(line);
      case "while": {
        lexer.next();
        const test = this.expression();
        lexer.expect("do");
        const { block } = this.#loopBlock();
        lexer.expect("end", "while", line);
        return { kind: "while", test, block, line };
      }
      case "do": {
        lexer.next();
        const block = this.#block();
        lexer.expect("end", "do", line);
        return { kind: "do", block, line };
      }
      case "for":
        return this.#for(line);
      case "repeat":
        return this.#repeat(line);
      case "function":
        return this.#function(line);
      case "local":
        lexer.next();
        return lexer.accept("function") ? this.#localFunction(line) : this.#local(line);
      case "return": {
        lexer.next();
        const isEmpty = blockEnds.has(lexer.type) || lexer.type === ";";
        return { kind: "return", values: isEmpty ? [] : this.expressions(), line };
      }
      case "break":
        lexer.next();
        if (this.#loops === 0) lexer.fail("no loop to break");
        return { kind: "break", line };
      default:
        return this.#assignmentOrCall(line);
    }
  }

  #if(line: number): Statement {
    const { lexer } = this;
    const branches: Branch[] = [];
    do {
      lexer.next();
      const test = this.expression();
      const testLine = lexer.lastLine;
      lexer.expect("then");
      branches.push({ test, block: this.#block(), line: testLine });
    } while (lexer.type === "elseif");
    const otherwise = lexer.accept("else") ? this.#block() : undefined;
    lexer.expect("end", "if", line);
    return { kind: "if", branches, otherwise, line };
  }

  #for(line: number): Statement {
    const { lexer } = this;
    lexer.next();
    const names = [lexer.name()];
    if (lexer.accept("=")) {
      const first = this.expression();
      lexer.expect(",");
      const last = this.expression();
      const step = lexer.accept(",") ? this.expression() : undefined;
      lexer.expect("do");
      const { variables, block } = this.#loopBlock(names);
      lexer.expect("end", "for", line);
      variables[0]!.isNumber = true;
      return { kind: "for", variable: variables[0]!, first, last, step, block, line };
    }
    if (lexer.type !== "," && lexer.type !== "in") lexer.fail("'=' or 'in' expected");
    while (lexer.accept(",")) names.push(lexer.name());
    lexer.expect("in");
    const values = this.expressions();
    lexer.expect("do");
    const { variables, block } = this.#loopBlock(names);
    lexer.expect("end", "for", line);
    return { kind: "for in", variables, values, block, line };
  }

  /** Parses `repeat … until`, whose condition can see the locals of its block. */
  #repeat(line: number): Statement {
    const { lexer, scope } = this;
    const { size } = scope;
    lexer.next();
    this.#loops++;
    const block = this.#block(true);
    this.#loops--;
    lexer.expect("until", "repeat", line);
    const test = this.expression();
    scope.leave(size);
    return { kind: "repeat", block, test, testLine: lexer.lastLine, line };
  }

  #function(line: number): Statement {
    const { lexer } = this;
    lexer.next();
    let target = this.scope.find(lexer.name());
    let isMethod = false;
    while (!isMethod && (lexer.type === "." || lexer.type === ":")) {
      isMethod = lexer.type === ":";
      lexer.next();
      const key: Expression = { kind: "string", value: lexer.name() };
      target = { kind: "index", table: target, key, line };
    }
    noteAssigned(target);
    const value: Expression = { kind: "function", tree: this.functionTree(line, isMethod) };
    return { kind: "assignment", targets: [target], values: [value], line };
  }

  #localFunction(line: number): Statement {
    const variable = this.scope.declare(this.lexer.name());
    return { kind: "local function", variable, tree: this.functionTree(line, false), line };
  }

  #local(line: number): Statement {
    const { lexer } = this;
    const names: string[] = [];
    do names.push(lexer.name());
    while (lexer.accept(","));
    const values = lexer.accept("=") ? this.expressions() : [];
    return { kind: "local", variables: names.map((name) => this.scope.declare(name)), values, line };
  }

  #assignmentOrCall(line: number): Statement {
    const { lexer } = this;
    const first = this.suffixed();
    if (first.kind === "call") return { kind: "call", call: first, line };
    const targets: Expression[] = [first];
    while (lexer.accept(",")) targets.push(this.suffixed());
    if (targets.some(({ kind }) => kind === "call" || kind === "single")) lexer.fail("syntax error");
    lexer.expect("=");
    for (const target of targets) noteAssigned(target);
    const values = this.expressions();
    noteAppend(first, values[0]!);
    return { kind: "assignment", targets, values, line };
  }
}

function noteAssigned(target: Expression): void {
  if (target.kind === "local") target.variable.isReassigned = true;
}

function noteAppend(target: Expression, value: Expression): void {
  if (target.kind !== "local" || value.kind !== "binary" || value.operator !== "..") return;
  if (value.left.kind !== "local" || value.left.variable !== target.variable) return;
  target.variable.isAppendedTo = true;
  value.isAppend = true;
}
