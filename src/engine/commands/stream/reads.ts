import { StreamId } from "../../../base/stream-id.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { stepsPerElement, stepsPerListedEntry } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { isOutOfWork } from "../../executor/work.ts";
import { kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { waitFor } from "../internal/waits.ts";
import { readArgument } from "../shared/arguments.ts";
import { isTooLong } from "../shared/element-reply.ts";
import { openToReadStream } from "../shared/lookup.ts";
import { replySpan } from "../shared/reply.ts";
import { readId } from "./arguments.ts";
import { type ReadOptions, readReadOptions } from "./read-options.ts";
import { replyEntry } from "./reply.ts";

export const streamReadCommands: EngineCommands = {
  xread: {
    run: xread,
    serve,
    share: () => 0,
    undo: () => false,
    returnsTo: "nothing",
    since: 7,
    allocates: "none",
    event: "none",
  },
};

const stream = new Stream();
const walk = new EntryWalk();
const name = new Span();
const next = new StreamId();

function xread(x: Execution): void {
  const options = readReadOptions(x);
  const after = options && readAfter(x, options);
  if (after === undefined || options === undefined) return;
  const { firstKey, keys, blockMs } = options;
  if (replyStreams(x, options, firstKey, after)) return;
  if (blockMs < 0) {
    x.out.nullArray();
    return;
  }
  const endKey = firstKey + keys;
  const args = withIds(x, endKey, after);
  waitFor(x, { kind: kinds.stream, firstKey, endKey, timeoutMs: blockMs, args });
}

/** Serves a blocked XREAD with the new entries of one stream. */
function serve(x: Execution, key: number): boolean {
  const options = readReadOptions(x)!;
  const after = new StreamId();
  if (x.args.is(key + options.keys, "+")) {
    stream.open(x, key);
    moveBeforeLastEntry(x, after);
  } else readId(x, key + options.keys, after);
  return replyStreams(x, options, key, [after]);
}

/**
 * Returns the command with `$` replaced by the resolved ids, so that entries added while it is blocked count
 * as new. `+` is resolved when the command is served.
 */
function withIds({ args, state }: Execution, firstId: number, after: readonly StreamId[]): Arguments {
  const keepsPlus = state.rules.lastExistingEntry;
  const ids = after.map((id, i) => Buffer.from(keepsPlus && args.is(firstId + i, "+") ? "+" : String(id)));
  return encodeArguments([...args.copiesOf(firstId), ...ids]);
}

/** Sets `id` so that only the last entry of the open stream follows it. */
function moveBeforeLastEntry({ state }: Execution, id: StreamId): void {
  id.assign(stream.metadata.lastId);
  if (state.rules.lastExistingEntry && walk.seekBack(stream, id)) id.assign(walk.id);
  if (!id.isZero) id.back();
}

/**
 * Replies with the entries after the given IDs, for the streams that start at argument `firstKey`. Returns
 * false, and writes nothing, if there are none.
 */
function replyStreams(
  x: Execution,
  { most }: Readonly<ReadOptions>,
  firstKey: number,
  after: readonly StreamId[],
): boolean {
  const { out } = x;
  const start = out.length;
  const isMap = out.protocol > 2;
  let served = 0;
  for (const [i, id] of after.entries()) {
    const key = firstKey + i;
    stream.open(x, key);
    next.assign(id);
    if (!next.forward() || !walk.seek(stream, next)) continue;
    served++;
    if (!isMap) out.array(2);
    replySpan(x, readArgument(x, key, name));
    if (!replyEntries(x, most || Number.POSITIVE_INFINITY, start)) return true;
  }
  if (served > 0) out.enclose(start, served, isMap);
  return served > 0;
}

/**
 * Writes up to `most` entries, starting at the current one. If the reply gets too long, replaces it with an
 * error and returns false.
 */
function replyEntries(x: Execution, most: number, start: number): boolean {
  const { out } = x;
  const begin = out.length;
  let count = 0;
  do {
    x.work += replyEntry(out, walk.block) + (3 + walk.block.fields) * stepsPerElement;
    x.extraWork += stepsPerListedEntry;
    if (isTooLong(x, start, "use COUNT")) return false;
  } while (++count < most && !isOutOfWork(x) && walk.next());
  out.enclose(begin, count);
  return true;
}

/**
 * Reads the id after which each stream is read. Replies with an error and returns undefined if one is
 * invalid.
 */
function readAfter(x: Execution, { firstKey, keys }: Readonly<ReadOptions>): StreamId[] | undefined {
  const { args, out } = x;
  const after: StreamId[] = [];
  for (let i = firstKey; i < firstKey + keys; i++) {
    const id = new StreamId();
    if (!openToReadStream(x, stream, i)) return undefined;
    if (args.is(i + keys, "$")) id.assign(stream.metadata.lastId);
    else if (args.is(i + keys, "+")) moveBeforeLastEntry(x, id);
    else if (args.is(i + keys, ">")) {
      out.error(
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
      );
      return undefined;
    } else if (!readId(x, i + keys, id)) return undefined;
    after.push(id);
  }
  return after;
}
