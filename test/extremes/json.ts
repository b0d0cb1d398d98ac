import type { Prng } from "../../sim/prng.ts";
import { keysOf } from "./datasets.ts";
import { type Step, single, type Words } from "./step.ts";
import { filled, float, integer, size, text, times } from "./values.ts";

const keys = keysOf("json");

/** Returns steps that store an extreme document in each key. */
export function jsonDataset(random: Prng): Step[] {
  return keys.map((key) => single("JSON.SET", key, "$", document(random, 8 << 20)));
}

/** Returns a command that reads or changes the documents of `jsonDataset`. */
export function jsonCommand(random: Prng): Words {
  return fill(random, random.pick(random.chance(0.4) ? reads : writes));
}

export function jsonRead(random: Prng): Words {
  return fill(random, random.pick(reads));
}

/** Lowercase words are placeholders. */
const reads: readonly string[] = [
  ...["GET key path", "GET key paths", "GET key INDENT text NEWLINE text SPACE text path", "MGET keys path"],
  ...["TYPE", "STRLEN", "ARRLEN", "OBJLEN", "OBJKEYS", "RESP"].map((name) => `${name} key path`),
  "ARRINDEX key path value",
].map((line) => `JSON.${line}`);

const writes: readonly string[] = [
  ...["SET key path value", "MERGE key path value", "MERGE key $ value", "MSET triples"],
  ...["DEL key path", "CLEAR key path", "TOGGLE key path", "STRAPPEND key path string"],
  ...["NUMINCRBY key path number", "NUMMULTBY key path number", "ARRPOP key path integer"],
  ...["ARRAPPEND key path values", "ARRINSERT key path 0 values", "ARRTRIM key path integer integer"],
]
  .map((line) => `JSON.${line}`)
  .concat("COPY key key REPLACE", "DUMP key");

const placeholders: Readonly<Record<string, (random: Prng) => string | string[]>> = {
  key: (random) => random.pick(keys),
  keys: (random) => repeated(random, [random.pick(keys)]),
  path,
  paths: (random) => repeated(random, [path(random)]),
  value: (random) => document(random, random.pick([20, 2_000, 4 << 20])),
  values: (random) => repeated(random, [document(random, 2_000)]),
  triples: (random) => repeated(random, [random.pick(keys), path(random), document(random, 2_000)]),
  string: (random) => `"${filled("a", size(random, 1 << 20))}"`,
  number: (random) => random.pick([integer, float])(random),
  text: (random) => text(random, random.pick([4, 1 << 20])),
  integer,
};

function fill(random: Prng, template: string): Words {
  return template.split(" ").flatMap((word) => placeholders[word]?.(random) ?? word);
}

function repeated(random: Prng, words: string[]): string[] {
  const countMax = Math.min(30_000, Math.ceil((4 << 20) / words.join("").length));
  return times(size(random, countMax), () => words).flat();
}

/** Returns JSON text of up to about `bytesMax` bytes that is deep, wide or long. A few texts exceed a limit. */
function document(random: Prng, bytesMax: number): string {
  const bytes = random.chance(0.4) ? bytesMax : size(random, bytesMax);
  const scalar = random.pick(["0", "true", '"a"', "[]", '{"a":1}', "1.5e300", "9223372036854775807"]);
  const list = (unitBytes: number, make: (i: number) => string): string =>
    times(Math.ceil(bytes / unitBytes), make).join();
  const name = filled("a", size(random, Math.min(bytes, 100_000)));
  const body = random.pick([
    () => `[${list(scalar.length + 1, () => scalar)}]`,
    () => `{${list(scalar.length + 10, (i) => `"${i}":${scalar}`)}}`,
    () => `{${list(scalar.length + 5, () => `"a":${scalar}`)}}`,
    () => `{${list(name.length + 12, (i) => `"${name}${i}":0`)}}`,
    () => `[${list(name.length + 4, () => `"${name}!"`)}]`,
    () => `[${list(200, () => `${"[".repeat(100)}${"]".repeat(100)}`)}]`,
    () => `["${random.pick(["a", "\\u0000", "\\ud83d\\ude00", "\xc3\xa9"]).repeat(bytes / 6)}"]`,
    () => `[0.${filled("123", bytes)}]`,
  ])();
  const depth = random.chance(0.03) ? size(random, bytes) : random.pick([0, 0, 1, 20, 124, 125]);
  const [open, close] = random.pick([
    ["[", "]"],
    ['{"a":', "}"],
    ['{"a":0,"b":1,"a":', "}"],
  ] as const);
  return open.repeat(depth) + body + close.repeat(depth);
}

function path(random: Prng): string {
  const many = (unit: string, separator = ""): string =>
    times(size(random, random.chance(0.8) ? 100 : 200_000), () => unit).join(separator);
  const depth = size(random, random.chance(0.8) ? 30 : 100_000);
  const selector = random.pick([
    () => random.pick(["", ".*", ".a", "[0]", "[-1]", "..a", "..*"]),
    () => random.pick([".*", "..*", "..*..*", "..*..*..*", "..[0]", "..[-1]", "..[::2]"]),
    () => many(random.pick([".a", "[0]", ".*", "..*", "[0,0]", "['a','a']"])),
    () => `..[${many(random.pick(["0", "-1", "'a'", "'absent'"]), ",")}]`,
    () => `..[${integer(random)}:${integer(random)}:${size(random, 2 ** 53)}]`,
    () => `..['${many("aaaaaaaa")}']`,
    () =>
      `..[?(${many(random.pick(["@>0", "@.a", "@==$", "@==$..*", "$..*<$..*"]), random.pick(["&&", "||"]))})]`,
    () => `..[?${"(".repeat(depth)}@${")".repeat(depth)}]`,
    () => `${random.pick(["..[?(@", "[?($"]).repeat(depth)}${")]".repeat(depth)}`,
    () => `..[?(@=~"${pattern(random)}")]`,
    () => `..[?(@=~"${pattern(random)}")]`,
    () => `..[?(@=~${random.pick(["@", "$..*"])})]`,
  ])();
  return (random.chance(0.85) ? "$" : "") + selector;
}

/** Returns a regular expression that is catastrophic for backtracking, or large for an automaton. */
function pattern(random: Prng): string {
  const count = size(random, 70_000);
  const depth = size(random, 110);
  return random.pick([
    () => random.pick(["(a+)+$", "(a|aa)*b", "(.*a){30}b", "(?i)([[:alpha:]]+ ?)*$"]),
    () => `(a?){${count}}a{${count}}b`,
    () => `((){${count}}){${depth}}b`,
    () => `${"(".repeat(depth)}a${")*".repeat(depth)}b`,
    () => `(?i)[${"[b]".repeat(count / 4)}a]{${depth}}b`,
    () => `${"a|".repeat(count / 2)}b`,
  ])();
}
