import type { Slice } from "../../src/engine/executor/execution.ts";
import { Executor } from "../../src/engine/executor/executor.ts";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";

/*
 * The kvorum program with planted bugs, which a write triggers by its key:
 *
 *     poison         throws after the write has changed the data
 *     poison-slice   throws in the second slice of a long write
 *     differ:ID      the member with this id stores another value
 */
const ownId = process.argv[process.argv.indexOf("--id") + 1];
const execute = Executor.prototype.execute;

Executor.prototype.execute = function (command, args, db, out): Slice | undefined {
  const key = command.isWrite && args.count > 1 ? args.text(1) : "";
  if (key === `differ:${ownId}`) {
    const wrong = encodeArguments([args.copyOf(0), args.copyOf(1), Buffer.from("wrong")]);
    return execute.call(this, command, wrong, db, out);
  }
  const slice = execute.call(this, command, args, db, out);
  if (key === "poison") throw new RangeError("planted bug\nwith a second line");
  if (key !== "poison-slice") return slice;
  let slices = 0;
  return () => {
    if (++slices === 2) throw new RangeError("planted bug");
    return false;
  };
};

await import("../../src/cli/main.ts");
