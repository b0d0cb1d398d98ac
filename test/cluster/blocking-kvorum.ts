import { Executor } from "../../src/engine/executor/executor.ts";
import type { Arguments } from "../../src/protocol/arguments.ts";

/*
 * The kvorum program in which a command blocks the main thread, without using the CPU, if its key asks for it:
 *
 *     block:MS       for this many milliseconds
 *     block:MS:ID    only on the member with this id
 *     hang           forever, after the command has returned
 */
const ownId = process.argv[process.argv.indexOf("--id") + 1];
const { execute, read } = Executor.prototype;

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

function obey(args: Arguments): void {
  const [word, ms, id = ownId] = (args.count > 1 ? args.text(1) : "").split(":");
  if (word === "block" && id === ownId) block(Number(ms));
  if (word === "hang") setTimeout(block, 0, Number.POSITIVE_INFINITY);
}

Executor.prototype.execute = function (...all) {
  obey(all[1]);
  return execute.apply(this, all);
};

Executor.prototype.read = function (...all) {
  obey(all[1]);
  return read.apply(this, all);
};

await import("../../src/cli/main.ts");
