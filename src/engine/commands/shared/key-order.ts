import type { Execution, Handler, Slice } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";

/**
 * Wraps the handler of a command that reads a range of keys. The first one in a database builds the ordered index of its keys: a
 * read waits for that in slices, while a write or a transaction builds it at once. `prepare` may return further work for a read
 * to do first, as a function that does one slice and returns true after the last one.
 */
export function inOrder(run: Handler, prepare: (x: Execution) => Slice = nothingToPrepare): Handler {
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

/** Keys that one slice adds to the ordered index: about 5 ms. */
const keysOrderedPerSlice = 3_000;
