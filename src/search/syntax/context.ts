import { limits } from "../../base/limits.ts";
import { SearchError } from "../errors.ts";
import type { Distance } from "../query.ts";
import type { Field, Schema, TextField } from "../schema.ts";
import { shown, tooLarge } from "./errors.ts";
import { QueryLexer } from "./lexer.ts";

/** The options of FT.SEARCH that change the meaning of a query. */
interface QueryOptions {
  readonly dialect: 1 | 2;
  readonly parameters: ReadonlyMap<string, string>;
  readonly isVerbatim: boolean;
}

/** The name of a field in a condition. */
export interface FieldName {
  readonly name: string;
  /** The position in the query. It is missing for FILTER and GEOFILTER. */
  readonly offset?: number;
}

type FieldOf<Type> = Extract<Field, { readonly type: Type }>;

interface FieldTable {
  readonly byName: ReadonlyMap<string, Field>;
  readonly textFields: readonly TextField[];
}

const fieldTables = new WeakMap<Schema, FieldTable>();

function fieldTableOf(schema: Schema): FieldTable {
  let table = fieldTables.get(schema);
  if (table === undefined) {
    table = {
      byName: new Map(schema.fields.map((field) => [field.name, field])),
      textFields: schema.fields.filter(
        (field): field is TextField => field.type === "TEXT" && field.isIndexed,
      ),
    };
    fieldTables.set(schema, table);
  }
  return table;
}

/** The state of parsing one query: its tokens, the names that it can use, and its size so far. */
export class QueryContext {
  readonly lexer: QueryLexer;
  readonly options: QueryOptions;
  readonly stopWords: ReadonlySet<string>;
  /** The fields that a word without `@field:` is searched in. */
  readonly textFields: readonly TextField[];
  /** The distances that the query has named so far. */
  readonly distances: Map<string, Distance> = new Map();
  readonly #fields: ReadonlyMap<string, Field>;
  #bytes = 0;
  #conditions = 0;

  constructor(text: string, schema: Schema, options: QueryOptions) {
    this.#countBytes(text);
    const { byName, textFields } = fieldTableOf(schema);
    this.lexer = new QueryLexer(text, options.dialect);
    this.options = options;
    this.stopWords = schema.stopWords;
    this.textFields = textFields;
    this.#fields = byName;
  }

  /** Returns the field of that name, unless it has NOINDEX. */
  indexedField(name: string): Field | undefined {
    const field = this.#fields.get(name);
    return field?.isIndexed ? field : undefined;
  }

  /** Rejects the name of an unknown field, except in dialect 1. */
  checkField(name: string, offset: number): void {
    if (this.options.dialect === 2 && !this.#fields.has(name)) this.lexer.fail(offset, name, "Unknown field");
  }

  /** Returns the indexed field of a condition. If there is none of that type, dialect 2 rejects it, unless it has NOINDEX. */
  typedField<Type extends Field["type"]>({ name, offset }: FieldName, type: Type): FieldOf<Type> | undefined {
    const field = this.#fields.get(name);
    if (field?.type === type) return field.isIndexed ? (field as FieldOf<Type>) : undefined;
    if (this.options.dialect === 1) return undefined;
    const problem = field === undefined ? "Unknown field" : `Expected a ${type} field`;
    if (offset === undefined) throw new SearchError(`${problem}: \`${shown(name)}\``);
    return this.lexer.fail(offset, name, problem);
  }

  /** Looks up a name in SORTBY or RETURN. */
  property(name: string): Field | Distance | undefined {
    return this.distances.get(name) ?? this.#fields.get(name);
  }

  /** Returns a copy of `distance` that is an attribute of each result. */
  nameDistance(distance: Distance, name: string): Distance {
    if (this.#fields.has(name)) throw new SearchError(`Property \`${shown(name)}\` already exists in schema`);
    if (this.distances.has(name) || distance.name !== undefined)
      throw new SearchError(`Property \`${shown(name)}\` specified more than once`);
    const named = { ...distance, name };
    this.distances.set(name, named);
    return named;
  }

  parameter(name: string): string {
    const value = this.options.parameters.get(name);
    if (value === undefined) throw new SearchError(`No such parameter \`${shown(name)}\``);
    this.#countBytes(value);
    return value;
  }

  /** Returns the text of the current token, or the value of the parameter that it names. */
  tokenValue(): string {
    const { lexer } = this;
    lexer.check("term");
    return lexer.isParameter ? this.parameter(lexer.text) : lexer.text;
  }

  countCondition(): void {
    if (++this.#conditions > limits.searchConditionsMax)
      throw tooLarge(`a query may have ${limits.searchConditionsMax} conditions: use several queries`);
  }

  #countBytes(text: string): void {
    this.#bytes += text.length;
    if (this.#bytes > limits.searchQueryBytesMax)
      throw tooLarge(
        `a query may have ${limits.searchQueryBytesMax} bytes with its parameters: use several queries`,
      );
  }
}
