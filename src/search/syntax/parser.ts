import { SearchError } from "../errors.ts";
import type { Nearest, Query } from "../query.ts";
import type { TextField } from "../schema.ts";
import { parseAttributes, parseNearest } from "./clauses.ts";
import type { FieldName, QueryContext } from "./context.ts";
import { shown } from "./errors.ts";
import { type QueryLexer, unescaped } from "./lexer.ts";
import { checkDepth, checkNesting, joined, none, vanished } from "./operators.ts";
import { parseComparison, parseRange } from "./ranges.ts";
import { parseFuzzy, parseTags, parseTerm } from "./terms.ts";

/** The fields that words are searched in. */
type Scope = readonly TextField[];

/**
 * Parses the operators of a query. README.md has the grammar of both dialects. A method with the parameter `first`
 * continues after that operand if the caller has already parsed it.
 */
export class QueryParser {
  readonly #context: QueryContext;
  readonly #lexer: QueryLexer;
  readonly #isDialect1: boolean;
  #depth = 0;

  constructor(context: QueryContext) {
    this.#context = context;
    this.#lexer = context.lexer;
    this.#isDialect1 = context.options.dialect === 1;
  }

  parse(): { query: Query; nearest: Nearest | undefined } {
    const lexer = this.#lexer;
    const scope = this.#context.textFields;
    lexer.next();
    if (lexer.is("end")) return { query: none, nearest: undefined };
    let query = this.#firstOperand(scope);
    let nearest: Nearest | undefined;
    if (lexer.is("=>[")) {
      if (this.#isDialect1)
        throw new SearchError(
          `Syntax error at offset ${lexer.start} near ${shown(lexer.text)}: KNN needs DIALECT 2`,
        );
      nearest = parseNearest(this.#context);
      if (query === vanished) query = { kind: "all" };
    } else if (query.kind !== "all") query = this.#expression(scope, query);
    lexer.check("end");
    checkNesting(query, 1, 1);
    return { query, nearest };
  }

  /** Parses the only operand that may be `*`, or the filter of KNN. */
  #firstOperand(scope: Scope): Query {
    const lexer = this.#lexer;
    let opened = this.#isDialect1 ? 0 : this.#openParentheses();
    if (!lexer.accept("*"))
      return opened > 0 ? this.#withAttributes(this.#group(scope, opened)) : this.#operand(scope);
    for (; opened > 0; opened--) lexer.expect(")");
    return { kind: "all" };
  }

  #expression(scope: Scope, first?: Query): Query {
    return this.#isDialect1 ? this.#intersection(scope, first) : this.#union(scope, first);
  }

  #union(scope: Scope, first?: Query): Query {
    let query = this.#alternative(scope, first);
    while (this.#lexer.accept("|")) query = joined("or", query, this.#alternative(scope));
    return query;
  }

  #alternative(scope: Scope, first?: Query): Query {
    return this.#isDialect1 ? (first ?? this.#operand(scope)) : this.#intersection(scope, first);
  }

  /** `after` is the operator of dialect 1 that applies to the whole intersection. */
  #intersection(scope: Scope, first?: Query, after?: "-" | "~"): Query {
    let query = this.#factor(scope, first);
    while (this.#continuesIntersection(after)) query = joined("and", query, this.#factor(scope));
    return query;
  }

  #factor(scope: Scope, first?: Query): Query {
    return this.#isDialect1 ? this.#union(scope, first) : (first ?? this.#operand(scope));
  }

  #continuesIntersection(after: "-" | "~" | undefined): boolean {
    const { kind, quote } = this.#lexer;
    if (kind === "~") return after === undefined;
    if (kind === "-" || (kind === "term" && quote !== "")) return after !== "-";
    return kind === "term" || kind === "field" || kind === "(" || kind === "%";
  }

  #operand(scope: Scope): Query {
    checkDepth(++this.#depth);
    const query = this.#withAttributes(this.#bareOperand(scope));
    this.#depth--;
    return query;
  }

  #withAttributes(query: Query): Query {
    return this.#lexer.is("=>{") ? parseAttributes(this.#context, query) : query;
  }

  #bareOperand(scope: Scope): Query {
    const lexer = this.#lexer;
    const { kind } = lexer;
    if (kind === "field") return this.#fieldCondition();
    if (kind === "(") return this.#group(scope, this.#openParentheses());
    if (kind === "%") return parseFuzzy(this.#context, scope);
    if (kind === "-" || kind === "~") {
      lexer.next();
      const operand = this.#isDialect1 ? this.#intersection(scope, undefined, kind) : this.#operand(scope);
      return operand === vanished ? vanished : { kind: kind === "-" ? "not" : "optional", operand };
    }
    if (!this.#isDialect1 && lexer.isKeyword("ISMISSING") && lexer.isFollowedBy("(")) return this.#missing();
    const isList = this.#isDialect1 && lexer.isPlainTerm;
    let query = parseTerm(this.#context, scope);
    while (isList && lexer.isPlainTerm) query = joined("and", query, parseTerm(this.#context, scope));
    return query;
  }

  #openParentheses(): number {
    let opened = 0;
    while (this.#lexer.accept("(")) opened++;
    return opened;
  }

  /** Parses to the end of `opened` parentheses that begin together. The loop lets `((a | b) | c) | d` have any length. */
  #group(scope: Scope, opened: number): Query {
    let query: Query | undefined;
    for (let left = opened; left > 0; left--) {
      query = this.#expression(scope, query && this.#withAttributes(query));
      this.#lexer.expect(")");
    }
    return query!;
  }

  /** A condition matches nothing if `typedField` finds no field for it. */
  #fieldCondition(): Query {
    const context = this.#context;
    const lexer = this.#lexer;
    const field = this.#fieldName();
    const comparison = lexer.readComparison();
    if (comparison !== undefined) return parseComparison(context, field, comparison);
    lexer.next();
    if (lexer.is("|")) return this.#textCondition(this.#fieldList(field));
    if (lexer.is(":")) context.checkField(field.name, field.offset);
    lexer.expect(":");
    if (lexer.is("[")) return parseRange(context, field);
    if (!lexer.is("{")) return this.#textCondition([field]);
    const tags = parseTags(context, context.typedField(field, "TAG"));
    // In dialect 1, Redis reads `@a:{x} | y` as one list of tags. Parentheses make the meaning clear.
    if (this.#isDialect1 && lexer.accept("|")) lexer.fail();
    return tags;
  }

  #fieldName(): Required<FieldName> {
    return { name: unescaped(this.#lexer.text), offset: this.#lexer.start };
  }

  #fieldList(first: FieldName): FieldName[] {
    const lexer = this.#lexer;
    const names = [first];
    while (lexer.accept("|")) {
      if (!lexer.isPlainTerm && !lexer.is("field")) lexer.fail();
      this.#context.countCondition();
      names.push(this.#fieldName());
      lexer.next();
    }
    lexer.expect(":");
    return names;
  }

  #textCondition(names: readonly FieldName[]): Query {
    const scope = [...new Set(names.flatMap((name) => this.#context.typedField(name, "TEXT") ?? []))];
    return this.#isDialect1 ? this.#union(scope) : this.#operand(scope);
  }

  #missing(): Query {
    const lexer = this.#lexer;
    this.#context.countCondition();
    lexer.next();
    lexer.expect("(");
    const name = unescaped(lexer.text);
    if (lexer.is("field")) this.#context.checkField(name, lexer.start);
    lexer.expect("field");
    lexer.expect(")");
    const field = this.#context.indexedField(name);
    if (field === undefined) return none;
    if (!field.indexesMissing)
      throw new SearchError(
        `ismissing requires that the field \`${shown(name)}\` is defined with INDEXMISSING`,
      );
    return { kind: "missing", field };
  }
}
