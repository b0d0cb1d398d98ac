import type { Schema } from "../../../src/search/schema.ts";
import { type Draws, isOneIn, several, type Words } from "./random-documents.ts";
import { drawRequest } from "./random-queries.ts";

/** Returns the arguments of FT.AGGREGATE after the index name. `parameters` are further names and values for PARAMS. */
export function drawAggregation(random: Draws, schema: Schema, parameters: Words = []): Words {
  const request = drawRequest(random, schema, parameters);
  const options = request.findIndex((word) => word === "PARAMS" || word === "DIALECT");
  return [
    isOneIn(random, 2) ? "*" : request[0]!,
    ...(isOneIn(random, 4) ? ["ADDSCORES", "SCORER", random.pick(["BM25STD", "TFIDF"])] : []),
    ...(options < 0 ? [] : request.slice(options)),
    ...new PipelineSource(random, schema).draw(),
  ];
}

class PipelineSource {
  readonly #random: Draws;
  /** The properties of the current stage, with `@`. */
  #properties: string[];
  #names = 0;

  constructor(random: Draws, { fields }: Schema) {
    this.#random = random;
    this.#properties = ["@__key", ...fields.map(({ name }) => `@${name}`)];
  }

  draw(): Words {
    const random = this.#random;
    const loaded = several(random, 0, 3, () => this.#property()).map((property) => [
      property,
      ...(isOneIn(random, 4) ? ["AS", this.#newName()] : []),
    ]);
    for (const [, , name] of loaded) if (name !== undefined) this.#properties.push(`@${name}`);
    const words = ["LOAD", ...counted(loaded.flat())];
    for (let groupings = random.pick([0, 1, 1, 2]); ; groupings--) {
      words.push(...this.#steps(), ...this.#window(), ...this.#steps());
      if (groupings === 0) return words;
      words.push(...this.#grouping());
    }
  }

  #steps(): Words {
    const random = this.#random;
    return several(random, 0, random.below(3), () => {
      const [a, b] = [this.#property(), this.#property()];
      const value = random.pick([
        a,
        `abs(${a}) / 3`,
        `floor(${a}) % 2`,
        `upper(${a})`,
        `${a} == 1`,
        `split('x, y, x')`,
      ]);
      // A few expressions fail for some rows.
      const expression = isOneIn(random, 20)
        ? `${a} + ${b}`
        : `case(exists(${a}), ${value}, ${random.pick(["0.1", "NULL"])})`;
      if (isOneIn(random, 3)) return ["FILTER", isOneIn(random, 2) ? `exists(${b})` : expression];
      const name = isOneIn(random, 4) ? b.slice(1) : this.#newName();
      this.#properties.push(`@${name}`);
      return ["APPLY", expression, "AS", name];
    }).flat();
  }

  #window(): Words {
    const random = this.#random;
    const limit = ["LIMIT", String(random.pick([0, 0, 1, 3])), String(random.pick([0, 2, 5, 100, 100]))];
    if (isOneIn(random, 2)) return isOneIn(random, 4) ? limit : [];
    const keys = several(random, 1, 3, () => this.#sortKey()).flat();
    return ["SORTBY", ...counted(keys), ...random.pick([[], ["MAX", "3"], limit])];
  }

  #grouping(): Words {
    const random = this.#random;
    const properties = [...new Set(several(random, 0, 2, () => this.#property()))];
    const names = several(random, 0, 4, () => this.#newName());
    const reductions = names.flatMap((name) => {
      const [reducer, ...args] = this.#reduction();
      return ["REDUCE", reducer!, ...counted(args), "AS", name];
    });
    this.#properties = [...properties, ...names.map((name) => `@${name}`), "@rows"];
    if (properties.includes("@rows")) return ["GROUPBY", ...counted(properties), ...reductions];
    return ["GROUPBY", ...counted(properties), ...reductions, "REDUCE", "COUNT", "0", "AS", "rows"];
  }

  #reduction(): Words {
    const random = this.#random;
    const property = this.#property();
    const plain = "COUNT_DISTINCT COUNT_DISTINCTISH SUM AVG MIN MAX STDDEV TOLIST FIRST_VALUE".split(" ");
    return random.pick([
      ...plain.map((reducer) => [reducer, property]),
      ["QUANTILE", property, random.pick(["0", "0.5", "0.9", "1"])],
      ["RANDOM_SAMPLE", property, random.pick(["1", "3"])],
      ["FIRST_VALUE", property, "BY", ...this.#sortKey()],
      [
        "COLLECT",
        "FIELDS",
        "1",
        property,
        "SORTBY",
        "2",
        ...this.#sortKey(),
        "LIMIT",
        random.pick(["0", "1"]),
        "2",
      ],
    ]);
  }

  #sortKey(): Words {
    return [this.#property(), this.#random.pick(["ASC", "DESC"])];
  }

  #property(): string {
    return this.#random.pick(this.#properties);
  }

  #newName(): string {
    return `p${this.#names++}`;
  }
}

function counted(words: Words): Words {
  return [String(words.length), ...words];
}
