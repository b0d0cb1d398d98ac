import type { Field, Schema } from "../../../src/search/schema.ts";
import {
  type Draws,
  dimensionsOf,
  drawBlob,
  type FieldName,
  fieldNames,
  fieldTypes,
  isOneIn,
  numbers,
  places,
  several,
  tagValues,
  vocabulary,
  type Words,
} from "./random-documents.ts";

/** Returns the arguments of FT.CREATE after the name, for an index of some of these prefixes. */
export function drawSchema(random: Draws, keyType: Schema["keyType"], prefixes: Words): Words {
  const chosen = several(random, 1, 3, () => random.pick(prefixes));
  const names = new Set(several(random, 1, 14, () => random.pick(fieldNames)));
  return [
    ...["ON", keyType, "PREFIX", String(chosen.length), ...chosen],
    ...sometimes(random, 5, "SCORE", random.pick(["0.5", "0.3", "0"])),
    ...sometimes(random, 4, "STOPWORDS", ...random.pick([["0"], ["2", "fox", "of"]])),
    "SCHEMA",
    ...[...names].flatMap((name) => {
      const path = `$.${name}${isOneIn(random, 5) ? "[*]" : ""}`;
      return [...(keyType === "JSON" ? [path, "AS", name] : [name]), ...drawType(random, name)];
    }),
  ];
}

function drawType(random: Draws, name: FieldName): Words {
  const type = fieldTypes[name];
  const missing = sometimes(random, 2, "INDEXMISSING");
  if (type === "VECTOR") {
    const metric = random.pick(["L2", "IP", "COSINE"]);
    const options = ["TYPE", "FLOAT32", "DIM", String(dimensionsOf(name)), "DISTANCE_METRIC", metric];
    return [type, random.pick(["FLAT", "HNSW"]), "6", ...options, ...missing];
  }
  const empty = sometimes(random, 2, "INDEXEMPTY");
  const own = {
    TEXT: [
      ...sometimes(random, 3, "WEIGHT", random.pick(["2", "0.5", "12.5"])),
      ...sometimes(random, 3, "NOSTEM"),
    ],
    TAG: [
      ...sometimes(random, 3, "SEPARATOR", random.pick([";", ","])),
      ...sometimes(random, 3, "CASESENSITIVE"),
    ],
  };
  return [
    type,
    ...(type === "TEXT" || type === "TAG" ? [...own[type], ...empty] : []),
    ...missing,
    ...sometimes(random, 2, "SORTABLE", ...sometimes(random, 3, "UNF")),
    ...(missing.length === 0 ? sometimes(random, 5, "NOINDEX") : []),
  ];
}

/** Returns the arguments of FT.SEARCH after the index name. `parameters` are further names and values for PARAMS. */
export function drawRequest(random: Draws, schema: Schema, parameters: Words = []): Words {
  return new RequestSource(random, schema, parameters).draw();
}

class RequestSource {
  readonly #random: Draws;
  readonly #fields: readonly Field[];
  readonly #stopWords: ReadonlySet<string>;
  readonly #parameters: string[];
  /** The names of the distances in the query. */
  readonly #distances: string[] = [];
  /** Dialect 1 lacks parameters, vectors, empty values and `ismissing`. */
  readonly #isDialect2: boolean;

  constructor(random: Draws, { fields, stopWords }: Schema, parameters: Words) {
    this.#random = random;
    this.#fields = fields;
    this.#stopWords = stopWords;
    this.#parameters = [...parameters];
    this.#isDialect2 = parameters.length > 0 || !isOneIn(random, 5);
  }

  draw(): Words {
    const random = this.#random;
    const filter = isOneIn(random, 6) ? "*" : this.#query(random.below(4));
    const query = this.#withNearest(filter);
    const names = [...this.#fields.map(({ name }) => name), ...this.#distances, ...this.#distances];
    const returned = [...new Set(several(random, 1, 3, () => random.pick([...names, "__key"])))];
    const unsorted = this.#fields.filter(({ type }) => type === "GEO" || type === "VECTOR");
    const sorted = names.filter((name) => !unsorted.some((field) => field.name === name));
    const numeric = this.#fields.find(({ type }) => type === "NUMERIC");
    const [offset, limit] = [random.pick([0, 0, 0, 1, 4]), random.pick([1, 3, 100, 100])];
    const parameters = this.#parameters;
    return [
      query,
      ...(sorted.length > 0
        ? sometimes(random, 2, "SORTBY", random.pick(sorted), random.pick(["ASC", "DESC"]))
        : []),
      ...(numeric ? sometimes(random, 8, "FILTER", numeric.name, `(${random.pick(numbers)}`, "+inf") : []),
      ...random.pick([[], ["NOCONTENT"], ["RETURN", String(returned.length), ...returned]]),
      ...sometimes(random, 2, "WITHSCORES"),
      ...sometimes(random, 6, "VERBATIM"),
      ...sometimes(random, 5, "SCORER", "TFIDF"),
      ...(isOneIn(random, 10) ? random.pick([[], ["LIMIT", "0", "0"]]) : ["LIMIT", `${offset}`, `${limit}`]),
      ...(parameters.length > 0 ? ["PARAMS", String(parameters.length), ...parameters] : []),
      ...(this.#isDialect2 ? ["DIALECT", "2"] : []),
    ];
  }

  #withNearest(filter: string): string {
    const random = this.#random;
    const field = this.#fields.findLast(({ type }) => type === "VECTOR");
    if (field === undefined || !this.#isDialect2 || !isOneIn(random, 3)) return filter;
    this.#distances.push("nearest");
    const knn = `KNN ${random.pick([0, 1, 2, 5, 50])} @${field.name} ${this.#vector(field)} AS nearest`;
    return `${filter === "*" ? filter : `(${filter})`}=>[${knn}]`;
  }

  #query(depth: number): string {
    const random = this.#random;
    if (depth === 0) return this.#condition();
    const operand = (): string => `(${this.#query(random.below(depth))})`;
    return random.pick([
      () => several(random, 2, 3, operand).join(" "),
      () => several(random, 2, 3, operand).join(" | "),
      () => several(random, 2, 3, operand).join(" | "),
      () => `-${operand()}`,
      () => `${operand()} ~${operand()}`,
      () => `${operand()}=>{$weight: ${random.pick([0.5, 3, 0])}}`,
    ])();
  }

  #condition(): string {
    const random = this.#random;
    const field = random.pick(this.#fields);
    const { name } = field;
    const hasText = this.#fields.some(({ type }) => type === "TEXT");
    if (!field.isIndexed || (hasText && isOneIn(random, 4))) return this.#text();
    if (this.#isDialect2 && field.indexesMissing && isOneIn(random, 5)) return `ismissing(@${name})`;
    const isEmpty = this.#isDialect2 && field.indexesEmpty && isOneIn(random, 5);
    switch (field.type) {
      case "TEXT":
        return `@${name}:(${isEmpty ? '""' : this.#text()})`;
      case "TAG":
        return `@${name}:{${isEmpty ? '""' : several(random, 1, 2, () => this.#pattern(tagValues)).join("|")}}`;
      case "NUMERIC": {
        const [min, max] = [random.pick(numbers), random.pick(numbers)].sort((a, b) => a - b);
        const bound = (value: number, none: string) => random.pick([none, `(${value}`, value, value]);
        return `@${name}:[${bound(min!, "-inf")} ${bound(max!, "+inf")}]`;
      }
      case "GEO": {
        const radius = random.pick(["1 m", "1302 m", "1303 m", "25 km", "550 mi", "1200 km", "15000 km"]);
        return `@${name}:[${random.pick(places).join(" ")} ${radius}]`;
      }
      case "VECTOR":
        return this.#isDialect2 ? this.#range(field) : this.#text();
    }
  }

  #text(): string {
    const random = this.#random;
    // Dialect 1 rejects a phrase with a stop word.
    const word = (): string =>
      random.pick(vocabulary.filter((it) => this.#isDialect2 || !this.#stopWords.has(it)));
    if (isOneIn(random, 5)) return `"${several(random, 1, 3, word).join(" ")}"`;
    if (isOneIn(random, 8)) return random.pick(["%rum%", "%%fax%%", "%%ox%%", "%boxes%"]);
    return this.#pattern(vocabulary);
  }

  #pattern(texts: Words): string {
    const text = this.#random.pick(texts);
    if (!/^[a-z]{3,}$/i.test(text) || !isOneIn(this.#random, 3)) return text;
    const start = text.slice(0, this.#random.pick([2, -1]));
    return this.#random.pick([`${start}*`, `${start}*`, `*${text.slice(-2)}`, `*${text.slice(1, 3)}*`]);
  }

  #range(field: Field): string {
    const radius = this.#random.pick([0, 0.3, 1, 5, 20]);
    const range = `@${field.name}:[VECTOR_RANGE ${radius} ${this.#vector(field)}]`;
    if (isOneIn(this.#random, 2)) return range;
    this.#distances.push(`distance${this.#distances.length}`);
    return `${range}=>{$YIELD_DISTANCE_AS: ${this.#distances.at(-1)}}`;
  }

  /** Adds a parameter with a vector, and returns the reference to it. */
  #vector({ name }: Field): string {
    const parameter = `vector${this.#parameters.length}`;
    this.#parameters.push(parameter, drawBlob(this.#random, dimensionsOf(name)));
    return `$${parameter}`;
  }
}

/** Returns the words in one of `count` calls, and otherwise none. */
function sometimes(random: Draws, count: number, ...words: Words): Words {
  return isOneIn(random, count) ? words : [];
}
