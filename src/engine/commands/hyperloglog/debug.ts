import { stepsPerListedRegister } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { registerCount, registerOf } from "../../structures/hyperloglog/registers.ts";
import { Sketch } from "../../structures/hyperloglog/sketch.ts";
import { eachRun, runZerosMax } from "../../structures/hyperloglog/sparse.ts";
import { findString } from "../shared/lookup.ts";
import { asSketch, loadSketch, refuseCorrupted, storeSketch } from "./hyperloglog.ts";

/** PFDEBUG, which the Redis test suite uses to inspect a HyperLogLog. */
export const hyperloglogDebugCommands: EngineCommands = {
  pfdebug: { run: pfdebug, since: 4, allocates: "value", event: ["string", "pfadd"] },
};

const sketch = new Sketch();

function pfdebug(x: Execution): void {
  const { args } = x;
  const handle = asSketch(x, findString(x, 2));
  if (handle === undefined) return;
  if (handle === 0) {
    x.out.error("ERR The specified key does not exist");
    return;
  }
  if (!loadSketch(x, handle, sketch)) return;
  const wasDense = sketch.isDense;
  if (args.is(1, "encoding")) x.out.simple(wasDense ? "dense" : "sparse");
  else if (args.is(1, "decode")) decode(x);
  else if (args.is(1, "todense")) {
    if (convert(x, handle)) x.out.integer(wasDense ? 0 : 1);
  } else if (args.is(1, "getreg")) {
    if (convert(x, handle)) replyRegisters(x);
  } else x.out.error(`ERR Unknown PFDEBUG subcommand '${args.quoted(1)}'`);
}

/**
 * Converts the value to the dense encoding permanently. Replies with an error and returns false if it is
 * corrupt.
 */
function convert(x: Execution, handle: number): boolean {
  if (sketch.isDense) return true;
  if (sketch.makeDense()) {
    storeSketch(x, handle, sketch);
    return true;
  }
  refuseCorrupted(x);
  return false;
}

function replyRegisters(x: Execution): void {
  x.work += registerCount * stepsPerListedRegister;
  x.out.array(registerCount);
  for (let i = 0; i < registerCount; i++) x.out.integer(registerOf(sketch.bytes, 0, i));
}

/**
 * PFDEBUG DECODE: replies with the runs of a sparse HyperLogLog. "Z:16000" is a long run of zero registers,
 * "z:9" a short one, and "v:3,2" is two registers with the value 3.
 */
function decode(x: Execution): void {
  if (sketch.isDense) {
    x.out.error("ERR HLL encoding is not sparse");
    return;
  }
  const runs: string[] = [];
  eachRun(sketch.bytes, 0, sketch.length, (_first, length, rank) => {
    runs.push(rank > 0 ? `v:${rank},${length}` : `${length > runZerosMax ? "Z" : "z"}:${length}`);
  });
  x.out.bulkText(runs.join(" "));
}
