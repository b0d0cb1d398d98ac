import { limits } from "../../../base/limits.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";

/**
 * Wraps the handler of a command that reads a range of keys. The first such command in a database builds the
 * ordered key index. A read builds it in time slices, between which other commands run; a transaction builds
 * it in one go.
 */
export function withOrderedIndex(run: Handler): Handler {
  function* steps(x: Execution): Steps {
    while (!x.keyspace.orderKeys().build(limits.keysOrderedPerSlice)) yield;
    run(x);
  }
  return (x) => {
    if (!x.maySlice || x.keyspace.orderKeys().isComplete) run(x);
    else runJob(x, { isolation: "none", elements: Number.POSITIVE_INFINITY, steps });
  };
}
