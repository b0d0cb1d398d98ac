import { describe, test } from "node:test";
import { cases } from "./cases/index.ts";
import { endure } from "./endure.ts";

const only = new RegExp(process.env.KVORUM_TESTS_CASES ?? "");

describe("a cluster is as good as new after a limit was reached", { concurrency: 2 }, () => {
  for (const one of cases.filter(({ name }) => only.test(name)))
    test(one.name, (t) => endure(one, (line) => t.diagnostic(line)));
});
