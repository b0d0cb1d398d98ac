import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import {
  argumentsOf,
  commandOf,
  decode,
  type EngineClient,
  newestClient,
  show,
} from "../../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";

const documents = 200;
let c: EngineClient;

beforeEach(() => {
  c = newestClient();
  c.run(
    "FT.CREATE",
    "i",
    ..."SCHEMA text TEXT n NUMERIC code TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2".split(" "),
  );
  for (let n = 0; n < documents; n++) write(n, "old");
  c.run("FT.SEARCH", "i", "*");
});

function write(n: number, version: string): void {
  const vector = Buffer.from(Float32Array.of(n).buffer);
  c.run(
    "HSET",
    `k${n}`,
    "text",
    `${version} news word${n} of ${version}ing`,
    "n",
    n,
    "code",
    `c${n}`,
    "v",
    vector,
  );
}

function search(query: readonly string[]): string {
  return c.run("FT.SEARCH", "i", ...query, "DIALECT", 2);
}

/** Runs the first slice of a query, and returns the others. */
function start(query: readonly string[], out: ReplyWriter = new ReplyWriter()) {
  const words = ["FT.SEARCH", "i", ...query, "DIALECT", "2"];
  const slice = c.engine.executor.read(commandOf(words), argumentsOf(words), 0, out, c.now);
  assert.ok(typeof slice === "function");
  return slice;
}

/** Returns the reply to a query, and calls `between` before each slice but the first. */
function searchWhile(query: readonly string[], between: (slices: number) => void): string {
  const out = new ReplyWriter();
  const slice = start(query, out);
  let slices = 0;
  do between(++slices);
  while (!slice());
  return show(decode(out)[0]!);
}

function settledRecords(): number {
  while (c.engine.maintain());
  const { terms, records } = c.engine.indexes.statisticsOf(c.engine.indexes.find("i")!);
  return terms + records;
}

const longQueries = [
  ["*"],
  ["*", "SORTBY", "n", "DESC"],
  ["*", "SORTBY", "text", "LIMIT", "0", "1000"],
  ['"old news"'],
  ["wo*", "WITHSCORES"],
  ["*ing", "WITHSCORES"],
  ["@n:[20 +inf] -@code:{c21}"],
  [Array.from({ length: 50 }, (_, n) => `word${3 * n}`).join("|"), "WITHSCORES"],
  ["*=>[KNN 10 @v $q]", "PARAMS", "2", "q", "AAAA"],
];

for (const query of longQueries)
  test(`${query.join(" ").slice(0, 40)} shows the state of its start, while other queries see each write`, () => {
    const expected = search(query);
    using _ = lowerLimits({ searchStepsPerSlice: 300, elementsPerSlice: 3 });
    let writes = 0;
    const reply = searchWhile(query, (slices) => {
      const n = (slices * 37) % documents;
      if (slices % 3 === 0) c.run("DEL", `k${n}`);
      else write(n, "new");
      write(documents + writes++, "added");
      if (slices < 20) assert.equal(search(["added", "LIMIT", "0", "0"]), `[${writes}]`);
      else c.engine.maintain();
    });
    assert.ok(writes > 20, `${writes} slices`);
    assert.equal(reply, expected);
  });

test("a field that expires during a query remains in its result", () => {
  for (const n of [198, 199]) c.run("HPEXPIRE", `k${n}`, 10, "FIELDS", 1, "text");
  const query = ["old", "SORTBY", "n", "DESC"];
  const expected = search(query);
  using _ = lowerLimits({ searchStepsPerSlice: 300 });
  const reply = searchWhile(query, (slices) => {
    // Time passes, but nothing is removed.
    if (slices === 1) c.engine.context.now = c.engine.context.estimate = c.now += 20;
    if (slices === 2) c.run("HSET", "k199", "n", -1);
  });
  assert.equal(reply, expected);
  assert.notEqual(search(query), expected);
});

for (const isGone of [false, true])
  test(`old versions are removed after their query ${isGone ? "is abandoned" : "has replied"}`, () => {
    const before = settledRecords();
    using _ = lowerLimits({ searchStepsPerSlice: 300 });
    const slice = start(["*"]);
    for (let n = 0; n < documents; n++) write(n, "new");
    assert.ok(settledRecords() > before);
    while (!slice(isGone));
    assert.equal(settledRecords(), before);
  });

test("a query starts again if the old versions take too much memory, and still ends", () => {
  using _ = lowerLimits({ searchStepsPerSlice: 300, searchHeapBytesMax: 10_000 });
  let version = 0;
  const reply = searchWhile(["*", "SORTBY", "n", "LIMIT", "0", "2", "RETURN", "1", "text"], (slices) => {
    assert.ok(slices < 100);
    version++;
    for (let n = 0; n < 10; n++) write(n, `v${version}`);
    c.engine.maintain();
  });
  assert.deepEqual(reply.match(/v\d+ /g), [`v${version} `, `v${version} `]);
});

test("concurrent queries share the memory for old versions, and the oldest keep their state", () => {
  using _ = lowerLimits({ searchStepsPerSlice: 300, searchHeapBytesMax: 40_000 });
  const query = ["old", "LIMIT", "0", "0"];
  // The second round needs all the memory of the first.
  for (let round = 0; round < 2; round++) {
    const outs = Array.from({ length: 20 }, () => new ReplyWriter());
    const slices = outs.map((out) => start(query, out));
    write(round, "new");
    for (const slice of slices) while (!slice());
    const counts = outs.map((out) => show(decode(out)[0]!));
    assert.deepEqual([counts[0], counts.at(-1)], [`[${documents - round}]`, `[${documents - round - 1}]`]);
  }
});

const alternatives: Record<string, (n: number) => string> = {
  numbers: (n) => `@n:[${n} ${n}]`,
  words: (n) => `word${n}`,
  tags: (n) => `@code:{c${n}}`,
  "tag prefixes": (n) => `@code:{c${n}*}`,
  phrases: (n) => `"news word${n}"`,
  pairs: (n) => `(old @n:[${n} ${n}])`,
};
const lists: Record<string, (items: string[]) => string> = {
  "a union": (items) => items.join("|"),
  "a filtered union": (items) => `@n:[100 ${99 + items.length / 2}] (${items.join("|")})`,
  "a negated union": (items) => `@n:[50 ${99 + items.length}] -(${items.join("|")})`,
  exclusions: (items) => `@n:[50 ${99 + items.length}] -${items.join(" -")}`,
};
for (const [kind, alternative] of Object.entries(alternatives))
  test(`the work for a list of ${kind} is linear`, () => {
    for (let n = documents; n < 1_000; n++) write(n, "old");
    settledRecords();
    using _ = lowerLimits({ searchStepsPerSlice: 2_000 });
    for (const [name, list] of Object.entries(lists)) {
      const [few, many] = [100, 800].map((length) => {
        const query = list(Array.from({ length }, (_, n) => alternative(100 + n)));
        let count = 0;
        searchWhile([query, "LIMIT", "0", "0"], (slices) => {
          count = slices;
        });
        return count;
      });
      assert.ok(many! < 16 * few!, `${name}: ${few} and ${many} slices`);
    }
  });
