import type { Prng } from "../../sim/prng.ts";
import { areEqual, childrenOf, isNumber, names, print, type Value } from "./tree.ts";

/** The names and indexes that lead from the root to a value. */
export type Location = readonly (string | number)[];

export interface Match {
  readonly location: Location;
  readonly value: Value;
}

/** A path is generated together with its meaning, so that the model needs no parser. */
export interface Path {
  readonly text: string;
  readonly isLegacy: boolean;
  /** The only location that the path can match, if it consists of single names and indexes. */
  readonly location: Location | undefined;
  select(root: Value): Match[];
}

interface Segment {
  readonly text: string;
  readonly key?: string | number;
  select(match: Match, root: Value): Match[];
}

interface Condition {
  readonly text: string;
  holds(value: Value, root: Value): boolean;
}

/** Returns a path that usually matches something in `document`. */
export function randomPath(
  random: Prng,
  document: Value,
  suits: (value: Value) => boolean = () => true,
): Path {
  for (let attempts = random.pick([1, 10, 10, 10]); ; attempts--) {
    const segments = Array.from({ length: random.pick([0, 1, 1, 1, 1, 2, 2, 2, 3]) }, () =>
      segment(random, 1),
    );
    const text = segments.map(({ text }) => text).join("");
    const isLegacy = random.chance(0.3);
    const path: Path = {
      text: isLegacy ? legacyText(random, text) : `$${text}`,
      isLegacy,
      location: segments.every(({ key }) => key !== undefined) ? segments.map(({ key }) => key!) : undefined,
      select: (root) => follow(segments, root, root),
    };
    if (attempts === 1 || path.select(document).some(({ value }) => suits(value))) return path;
  }
}

function legacyText(random: Prng, text: string): string {
  return /^\.[a-z]/.test(text) && random.chance(0.5) ? text.slice(1) : text || ".";
}

function follow(segments: readonly Segment[], start: Value, root: Value): Match[] {
  let matches: Match[] = [{ location: [], value: start }];
  for (const { select } of segments) matches = matches.flatMap((match) => select(match, root));
  return matches;
}

function children({ location, value }: Match): Match[] {
  return childrenOf(value).map(([key, child]) => ({ location: [...location, key], value: child }));
}

function withDescendants(match: Match): Match[] {
  return [match, ...children(match).flatMap(withDescendants)];
}

function segment(random: Prng, filterDepth: number): Segment {
  const { text, select, key } = selector(random, filterDepth);
  if (random.chance(0.75)) return { text, select, ...(key === undefined ? {} : { key }) };
  return {
    text: `..${text.replace(/^\./, "")}`,
    select: (match, root) => withDescendants(match).flatMap((inner) => select(inner, root)),
  };
}

function selector(random: Prng, filterDepth: number): Segment {
  const index = (): number => random.below(7) - 3;
  const kind = random.below(filterDepth < 0 ? 8 : 10);
  if (kind < 2) return { text: random.pick([".*", "[*]"]), select: children };
  if (kind < 7) {
    const draw = kind < 5 ? () => random.pick(names) : index;
    const keys = Array.from<unknown, string | number>({ length: random.pick([1, 1, 1, 2, 3]) }, draw);
    const isDotted = kind < 4 && keys.length === 1 && /^\w+$/.test(String(keys[0]));
    const quote = (key: string | number): string =>
      typeof key === "string" && random.chance(0.5) ? `'${key}'` : JSON.stringify(key);
    return {
      text: isDotted ? `.${keys[0]}` : `[${keys.map(quote).join(random.pick([",", ", "]))}]`,
      ...(keys.length === 1 ? { key: keys[0]! } : {}),
      select: (match) => {
        const all = children(match);
        const find = (key: string | number): Match | undefined => {
          if (typeof key === "string") return all.find(({ location }) => location.at(-1) === key);
          return Array.isArray(match.value) ? all.at(key) : undefined;
        };
        return keys.flatMap((key) => find(key) ?? []);
      },
    };
  }
  if (kind === 7) {
    const [start, end] = [index(), index()].map((bound) => (random.chance(0.5) ? bound : undefined));
    const step = random.pick([1, 1, 2, 3]);
    return {
      text: `[${start ?? ""}:${end ?? ""}${step === 1 ? "" : `:${step}`}]`,
      select: (match) =>
        (Array.isArray(match.value) ? children(match).slice(start, end) : []).filter(
          (_, i) => i % step === 0,
        ),
    };
  }
  const { text, holds } = disjunction(random, filterDepth);
  return {
    text: random.chance(0.8) ? `[?(${text})]` : `[?${text}]`,
    select: (match, root) => children(match).filter(({ value }) => holds(value, root)),
  };
}

function disjunction(random: Prng, depth: number): Condition {
  const several = <T>(make: () => T): T[] => Array.from({ length: random.pick([1, 1, 1, 2]) }, make);
  const groups = several(() => several(() => condition(random, depth)));
  return {
    text: groups.map((group) => group.map(({ text }) => text).join(" && ")).join("||"),
    holds: (value, root) => groups.some((group) => group.every(({ holds }) => holds(value, root))),
  };
}

function condition(random: Prng, depth: number): Condition {
  if (depth > 0 && random.chance(0.1)) {
    const inner = disjunction(random, depth - 1);
    return { ...inner, text: `(${inner.text})` };
  }
  const left = query(random, depth);
  if (random.chance(0.2))
    return { text: left.text, holds: (value, root) => left.values(value, root).length > 0 };
  if (random.chance(0.15)) {
    const pattern = random.pick(["a", "^x+a?$", "^.$", "b|é"]);
    const matches = (value: Value): boolean =>
      typeof value === "string" && new RegExp(pattern, "u").test(value);
    return {
      text: `${left.text} =~ "${pattern}"`,
      holds: (value, root) => left.values(value, root).some(matches),
    };
  }
  const literal = random.pick([0n, 1n, 2n, -1n, 1, -1.5, "a", "é", "", true, false, null]);
  const right = random.chance(0.3) ? query(random, depth) : { text: print(literal), values: () => [literal] };
  const operator = random.pick(["==", "==", "!=", "<", "<=", ">", ">="]);
  const isLiteral = !/^[@$]/.test(right.text);
  const compare = (a: Value, b: Value): boolean => {
    const order = orderOf(a, b);
    if (operator === "==" || operator === "!=")
      return isLiteral || order === 0 ? order === 0 : areEqual(a, b);
    return (operator.endsWith("=") && order === 0) || (operator.startsWith("<") ? order < 0 : order > 0);
  };
  return {
    text: [left.text, operator, right.text].join(random.pick(["", " "])),
    holds: (value, root) => {
      const others = right.values(value, root);
      const isAny = left.values(value, root).some((a) => others.some((b) => compare(a, b)));
      return isAny !== (operator === "!=");
    },
  };
}

function query(random: Prng, depth: number): { text: string; values(value: Value, root: Value): Value[] } {
  // Nested filters do not use `$`, which RedisJSON evaluates from the outer filter's value.
  const start = depth > 0 && random.chance(0.15) ? "$" : "@";
  const segments = random.chance(0.5) ? [] : [segment(random, depth - 1)];
  return {
    text: start + segments.map(({ text }) => text).join(""),
    values: (value, root) => follow(segments, start === "$" ? root : value, root).map((match) => match.value),
  };
}

/** Returns NaN for values that have no order. */
function orderOf(a: Value, b: Value): number {
  if (typeof a === "bigint" && typeof b === "bigint") return Number(a - b);
  if (isNumber(a) && isNumber(b)) return Number(a) - Number(b);
  if (typeof a === "string" && typeof b === "string") return Buffer.compare(Buffer.from(a), Buffer.from(b));
  if (typeof a === "boolean" && typeof b === "boolean") return Number(a) - Number(b);
  return a === null && b === null ? 0 : Number.NaN;
}
