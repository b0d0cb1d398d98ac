import type { Execution, Handler, Slice } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";

/**
 * Wraps the handler of a command that reads a range of keys. The first such command in a database builds the
 * ordered key index. A read builds it in time slices, between which other commands run; a write or a
 * transaction builds it in one go. `prepare` may return more work that a read must do first, as a function
 * that runs one slice and returns true after the last.
 */
export function withOrderedIndex(run: Handler, prepare: (x: Execution) => Slice = nothingToPrepare): Handler {
  function* steps(x: Execution): Steps {
    const isPrepared = prepare(x);
    while (!x.keyspace.orderKeys().build(keysOrderedPerSlice) || !isPrepared()) yield;
    run(x);
  }
  return (x) => {
    if (!x.maySlice || x.command.isWrite || (x.keyspace.orderKeys().isComplete && prepare(x)())) run(x);
    else runJob(x, { isolation: "none", elements: Number.POSITIVE_INFINITY, steps });
  };
}

function nothingToPrepare(): Slice {
  return () => true;
}

/** The number of keys added to the ordered index per time slice, which takes about 5 ms. */
const keysOrderedPerSlice = 3_000;
