import { commandOf } from "../../../protocol/commands/table.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { joinArguments } from "../../state/long-arguments/joined-command.ts";
import { readCount } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";

/**
 * Internal commands that let a cluster member split a large write over several log entries:
 *
 *     KVORUM PART id room total offset bytes    stores one part of an argument or command of `total` bytes
 *     KVORUM JOIN id index command arg …        executes the command, with the assembled argument in place of
 *                                               the empty placeholder at `index`
 *     KVORUM JOIN id                            executes the assembled command (see `takeJoinedCommand`)
 *     KVORUM ABORT id                           discards the parts
 *
 * `room` is the number of bytes to reserve before an argument, so that SET can use its buffer as the key's
 * record without copying it.
 */
export const longArgumentCommands: EngineCommands = {
  "kvorum|part": { run: part, since: 6, allocates: "none", event: "none" },
  "kvorum|join": { run: join, since: 6, allocates: "value", event: "none" },
  "kvorum|abort": { run: abort, since: 8, allocates: "none", event: "none" },
};

/** The maximum length of an argument's ID. Snapshots store this length in one byte. */
const idBytesMax = 255;

function part(x: Execution): void {
  const { args } = x;
  const reservedBytes = readCount(x, 3, 0, syntaxError);
  if (reservedBytes === undefined) return;
  const total = readCount(x, 4, 0, syntaxError);
  if (total === undefined) return;
  const offset = readCount(x, 5, 0, syntaxError);
  if (offset === undefined) return;
  if (args.lengthOf(2) > idBytesMax) {
    x.out.error(syntaxError);
    return;
  }
  const bytes = args.bytes.subarray(args.start[6]!, args.end[6]!);
  x.work += bytes.length;
  const { longArguments, limits } = x.state;
  if (longArguments.add(args.text(2), reservedBytes, total, offset, bytes, limits.longArgumentsBytesMax))
    x.out.ok();
  else x.out.error("BUSY too many long arguments are under way: this was not applied, try again");
}

function abort({ state, args, out }: Execution): void {
  state.longArguments.discard(args.text(2));
  out.ok();
}

const partsMissing = "CLUSTERDOWN parts of a long argument are missing: this was not applied, try again";

function join(x: Execution): void {
  // `takeJoinedCommand` replaces `KVORUM JOIN id` before execution, unless parts are missing.
  if (x.args.count < 5) {
    x.out.error(partsMissing);
    return;
  }
  const index = readCount(x, 3, 0, syntaxError);
  if (index === undefined) return;
  const { state, args } = x;
  const argument = state.longArguments.take(args.text(2));
  const joined = argument && joinArguments(args, 4, index, argument);
  if (argument === undefined || joined === undefined) {
    x.out.error(partsMissing);
    return;
  }
  state.adoptedBuffer = argument;
  x.slice = x.executor.executeWithin(commandOf(joined), joined, x.out);
  state.adoptedBuffer = undefined;
}
