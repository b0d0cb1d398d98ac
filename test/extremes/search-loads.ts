import type { Load, LoadStep } from "./container.ts";
import { single, stepOf, type Words } from "./step.ts";
import { times } from "./values.ts";

const text = "SCHEMA t TEXT";
const count = single("FT.SEARCH", "i", "*", "LIMIT", 0, 0);

/** Loads for search indexes. See `memoryLoads`. */
export const searchLoads: Readonly<Record<string, (scale: number) => Load>> = {
  "search-build": (scale) => ({
    setup: documents(20_000 * scale, 300),
    steps: [create("i", text), count, single("FT.INFO", "i")],
    afterRestart: [count, succeeds(single("FT.DROPINDEX", "i", "DD"))],
  }),
  "search-same-prefix": () => ({
    setup: [pipeline(times(500, (i) => wordsOf(i === 0 ? "i" : `i${i}`, text))), ...documents(1, 1)],
    steps: [
      single("EVAL", "for i = 1, 2e5 do redis.call('HSET', ('k'):rep(1000), 't', i) end", 0),
      count,
      single("HSET", "d1", "t", distinct(100_000)),
      count,
    ],
    afterRestart: [count],
  }),
  "search-small-indexes": () => ({
    setup: [
      pipeline(times(10_000, (i) => wordsOf(`i${i}`, `PREFIX 1 d${i}: SCHEMA t TEXT n NUMERIC`))),
      pipeline(times(12_000, (i) => ["HSET", `d${i % 1_000}:${i}`, "t", distinct(i / 500), "n", `${i}`])),
      pipeline(times(2_000, () => ["INFO", "memory"])),
    ],
    steps: [
      pipeline(times(10_000, (i) => ["HSET", `d${i}:`, "t", "word"])),
      single("FLUSHDB"),
      pipeline(times(64, (i) => ["SETRANGE", `${i}`, "4000000", "x"])),
    ],
  }),
  "search-definitions": () => ({
    steps: [
      (i: number) =>
        `ON JSON SCHEMA ${times(100, (field) => `$.f${i}${".a".repeat(500)} AS f${field} TAG`).join(" ")}`,
      (i: number) =>
        `ON JSON SCHEMA ${times(1_000, (field) => `$[?(@.a==${i}||@.b=~"a{99}")] AS f${field} TAG`).join(" ")}`,
      (i: number) =>
        `STOPWORDS 30000 ${times(30_000, (word) => `W${(i + word).toString(36)}`).join(" ")} ${text}`,
      (i: number) => `PREFIX 1024 ${times(1_024, (prefix) => `${i}:${prefix}`).join(" ")} ${text}`,
    ].flatMap((definitionOf) => [
      single("FLUSHDB"),
      { commands: times(150, (i) => wordsOf(`i${i}`, definitionOf(i))), isMulti: true },
    ]),
  }),
  "search-large-documents": () => ({
    setup: [
      ...times(4, (i) => single("HSET", `d${i}`, "t", distinct(240_000, `${"x".repeat(24)}${i}`))),
      single("HSET", "short", "t", "xy ".repeat(2_700_000)),
      single("HSET", "too-many", "t", distinct(1_300_000, "")),
      single("HSET", "one", "t", "x".repeat(8_000_000)),
    ],
    steps: [create("i", text), count, ...times(30, () => single("HINCRBY", "short", "views", 1)), count],
    afterRestart: [count],
  }),
  "search-vectors": (scale) => ({
    setup: times(10, (i) =>
      script(
        `local v = ('abcd'):rep(32768) for i = 1, ${45 * scale} do redis.call('HSET', '${i}:' .. i, 'v', v) end`,
      ),
    ).concat(create("i", "SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 32768 DISTANCE_METRIC COSINE"), count),
    steps: [
      { ...withVector("*=>[KNN 1000000 @v $v]"), clients: 20 },
      withVector(times(30, () => "@v:[VECTOR_RANGE 1 $v]").join(" ")),
      create("j", "SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 32768 DISTANCE_METRIC L2"),
      single("FT.SEARCH", "j", "*", "LIMIT", 0, 0),
    ],
  }),
  "search-queries": () => ({
    setup: [
      ...times(4, (batch) =>
        script(
          `for i = ${batch}e5 + 1, ${batch + 1}e5 do redis.call('HSET', i, 't', 'word' .. i, 'g', '1.' .. i .. ',1') end`,
        ),
      ),
      create("i", "SCHEMA t TEXT g GEO"),
      // These wait for the build.
      { ...search(times(60_000, (i) => `x${i}`).join("|")), clients: 40 },
    ],
    steps: [
      { ...search("*", "SORTBY", "t", "LIMIT", 0, 1_000_000), clients: 3 },
      search("wo*", "WITHSCORES", "NOCONTENT", "LIMIT", 0, 1_000_000),
      search(times(1_000, () => "wo*").join(" ")),
      search(times(1_000, (i) => `%%%word${i}%%%`).join("|")),
      search(times(60_000, (i) => `@g:[1 1 ${i + 1} km]`).join("|")),
    ],
  }),
  "search-deleted-documents": (scale) => ({
    setup: [
      ...times(10, (i) =>
        script(
          `local k = ('k'):rep(1e4) for i = 1, ${700 * scale} do redis.call('HSET', k .. '${i}:' .. i, 't', 'x') end`,
        ),
      ),
      create("i", text),
      count,
    ],
    steps: [single("BGSAVE"), succeeds(single("FT.DROPINDEX", "i", "DD"))],
  }),
};

function wordsOf(name: string, definition: string): Words {
  return ["FT.CREATE", name, ...definition.split(" ")];
}

function create(name: string, definition: string): LoadStep {
  return stepOf(wordsOf(name, definition));
}

function search(query: string, ...options: (string | number)[]): LoadStep {
  return single("FT.SEARCH", "i", query, "DIALECT", 2, ...options);
}

function withVector(query: string): LoadStep {
  return search(query, "PARAMS", 2, "v", "abcd".repeat(32_768), "NOCONTENT");
}

function distinct(words: number, prefix: string = "w"): string {
  return times(Math.ceil(words), (i) => `${prefix}${i.toString(36)}`).join(" ");
}

/** Writes documents whose words no other has. */
function documents(total: number, words: number): LoadStep[] {
  const batches = Math.min(total, 10);
  const source = `for i = ARGV[1] + 1, ARGV[1] + ${total / batches} do
    redis.call('HSET', 'd' .. i, 't', (ARGV[2]:gsub('@', i .. '_'))) end`;
  return times(batches, (i) =>
    succeeds(single("EVAL", source, 0, (i * total) / batches, distinct(words, "@"))),
  );
}

function script(source: string): LoadStep {
  return succeeds(single("EVAL", source, 0));
}

function succeeds(step: LoadStep): LoadStep {
  return { ...step, mustSucceed: true };
}

function pipeline(commands: readonly Words[]): LoadStep {
  return { commands, isMulti: false };
}
