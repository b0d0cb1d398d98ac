import { test } from "node:test";
import { SearchModel } from "../support/search/model.ts";
import { firstSeed } from "../support/seed.ts";

test("queries equal the plain evaluation; model.slow.test.ts has longer histories", () => {
  new SearchModel({ seed: firstSeed, steps: 100, keysPerPrefix: 4 }).run();
});
