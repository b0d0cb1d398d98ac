import type { Pattern, Query } from "../../src/search/query.ts";

/** Describes a parsed query in prefix notation, such as `and(t:red, g{a})`. */
export function describeQuery(query: Query): string {
  switch (query.kind) {
    case "all":
    case "none":
      return query.kind;
    case "and":
    case "or":
      return `${query.kind}(${query.operands.map(describeQuery).join(", ")})`;
    case "not":
    case "optional":
      return `${query.kind}(${describeQuery(query.operand)})`;
    case "weight":
      return `weight(${query.weight}, ${describeQuery(query.operand)})`;
    case "stem":
      return `${namesOf(query.fields)}:${query.word}`;
    case "word":
      return `${namesOf(query.fields)}=${describePattern(query.pattern)}`;
    case "phrase":
      return `${namesOf(query.fields)}="${query.words.join("+")}"`;
    case "tag":
      return `${query.field.name}{${describePattern(query.pattern)}}`;
    case "range":
      return `${query.field.name}[${query.min} ${query.max}]`;
    case "circle":
      return `${query.field.name}[${query.longitude} ${query.latitude} ${query.meters}]`;
    case "missing":
      return `missing(${query.field.name})`;
    case "near": {
      const { field, vector, name } = query.distance;
      return `near(${field.name}, ${query.radius}, [${vector.join(" ")}], ${name})`;
    }
  }
}

function namesOf(fields: readonly { readonly name: string }[]): string {
  return fields.map(({ name }) => name).join("|");
}

function describePattern(pattern: Pattern): string {
  if (pattern.match === "exact") return pattern.text;
  return `${pattern.match}${pattern.match === "fuzzy" ? pattern.edits : ""}<${pattern.text}>`;
}
