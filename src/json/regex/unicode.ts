import { caseRuns, categoryRuns } from "./unicode-tables.ts";

/** One bit for each kind of character that a pattern can distinguish. */
export const categories = {
  /** Uppercase, lowercase and other letters. */
  U: 1,
  L: 2,
  O: 4,
  /** Combining marks. */
  M: 8,
  /** Decimal digits, letter numbers such as Roman numerals, and other numbers. */
  D: 16,
  R: 32,
  N: 64,
  /** The other word characters, such as the underscore. */
  W: 128,
  /** White space. */
  S: 256,
  /** Everything else. */
  X: 512,
} as const;

const { U, L, O, M, D, R, W } = categories;
/** The categories of `\w`, as Unicode Technical Standard 18 defines it. */
export const wordCategories: number = U | L | O | M | D | R | W;

interface Tables {
  /** The first code point of each run of one category, in ascending order. */
  readonly starts: number[];
  readonly categories: number[];
  readonly asciiCategories: number[];
  readonly variants: Map<number, number[]>;
}

/** Decoded on first use, because most processes never match a pattern. */
let tables: Tables | undefined;

export function categoryOf(code: number): number {
  tables ??= decodeTables();
  if (code < 128) return tables.asciiCategories[code]!;
  return tables.categories[countUpTo(tables.starts, code) - 1]!;
}

/** Returns the two to four code points that equal `code` if case is ignored, or undefined if it has no case. */
export function caseVariants(code: number): readonly number[] | undefined {
  tables ??= decodeTables();
  return tables.variants.get(code);
}

/** Counts the elements of an ascending list that are at most `code`. */
export function countUpTo(sorted: readonly number[], code: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! <= code) low = middle + 1;
    else high = middle;
  }
  return low;
}

function decodeTables(): Tables {
  const decoded: Tables = { starts: [], categories: [], asciiCategories: [], variants: new Map() };
  let code = 0;
  const addRun = (length: number, category: number): void => {
    decoded.starts.push(code);
    decoded.categories.push(category);
    for (let i = code; i < Math.min(code + length, 128); i++) decoded.asciiCategories.push(category);
    code += length;
  };
  let digits = "";
  for (const key of categoryRuns) {
    if (key < "A" || key > "Z") {
      digits += key;
      continue;
    }
    const length = Number.parseInt(digits || "1", 36);
    digits = "";
    if (key === "A") for (let i = 0; i < length; i++) addRun(1, i % 2 === 0 ? U : L);
    else addRun(length, categories[key as keyof typeof categories]);
  }
  for (const run of caseRuns.split(" ")) {
    const [first = 0, down = 0, count = 1, stride = 1] = run.split(",").map((n) => Number.parseInt(n, 36));
    for (let variant = first; variant < first + count * stride; variant += stride) {
      const variants = decoded.variants.get(variant - down) ?? [variant - down];
      variants.push(variant);
      decoded.variants.set(variant - down, variants).set(variant, variants);
    }
  }
  return decoded;
}
