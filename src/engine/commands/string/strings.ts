import type { Int64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import { bytesOf, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import { isChunked, stringLength, typeOf } from "../../storage/trees/head.ts";
import { readInteger } from "../shared/arguments.ts";
import { readKey, readString, readStringInParts } from "../shared/lookup.ts";
import { refusesReply, replyChunked, replyValue, replyValueOrNull } from "../shared/reply.ts";
import { removeRecord } from "../shared/values.ts";

/** Commands that read strings, and GETDEL. */
export const stringCommands: EngineCommands = {
  get: { run: get, since: 1, allocates: "none", event: "none" },
  mget: { run: mget, since: 1, allocates: "none", event: "none" },
  getdel: { run: getdel, since: 1, allocates: "none", event: ["generic", "del"] },
  strlen: { run: strlen, since: 1, allocates: "none", event: "none" },
  getrange: { run: getrange, since: 1, allocates: "none", event: "none" },
  substr: { run: getrange, since: 1, allocates: "none", event: "none" },
};

function get(x: Execution): void {
  const handle = readString(x, 1);
  if (handle !== undefined) replyValueOrNull(x, handle);
}

/** MGET replies with null for a key that holds no string. */
function mget(x: Execution): void {
  const { count } = x.args;
  const { arena } = x.keyspace;
  if (count > found.length) found = new Int32Array(count);
  let bytes = 0;
  let copied = 0;
  for (let i = 1; i < count; i++) {
    const handle = readKey(x, i);
    found[i] = handle !== 0 && typeOf(arena, handle) === 0 ? handle : 0;
    const length = stringLength(arena, handle);
    bytes += length;
    if (length <= limits.wholeArgumentBytesMax) copied += length;
    else if (isChunked(arena, handle)) {
      if (refusesReply(x, length)) return;
      copied += length;
    }
  }
  const limit = x.state.rules.longArguments ? x.state.limits.mgetBytesMax : x.state.valueBytesMax;
  if (bytes > limit) {
    const advice = orMoreMemory(x.state.limits, "mgetBytesMax");
    x.out.error(
      `TOO_LARGE MGET would answer ${bytes} bytes, it may answer ${limit}${advice && `: ask for fewer keys${advice}`}`,
    );
    return;
  }
  x.out.expects(copied + bulkHeaderBytes * count);
  x.out.array(count - 1);
  for (let i = 1; i < count; i++) replyValueOrNull(x, found[i]!);
}

/** The maximum bytes of RESP framing around a value in a reply. */
const bulkHeaderBytes = 32;

/**
 * Scratch array for the record handles that MGET finds, so that it can check the total size before writing
 * any value.
 */
let found = new Int32Array(64);

function getdel(x: Execution): void {
  const handle = readString(x, 1);
  if (handle === undefined) return;
  if (handle === 0) {
    x.out.null();
    return;
  }
  replyValue(x, handle);
  removeRecord(x, handle);
}

function strlen(x: Execution): void {
  const handle = readStringInParts(x, 1);
  if (handle === undefined) return;
  x.out.integer(stringLength(x.keyspace.arena, handle));
}

function getrange(x: Execution): void {
  const first = readInteger(x, 2);
  if (first === undefined) return;
  const last = readInteger(x, 3);
  if (last === undefined) return;
  const handle = readStringInParts(x, 1);
  if (handle === undefined) return;
  const size = stringLength(x.keyspace.arena, handle);
  const from = absoluteOffset(first, size);
  const to = Math.min(absoluteOffset(last, size), size - 1);
  // If both offsets are before the start of the value, Redis returns its first byte, unless they are in the
  // wrong order.
  if (from > to || (first < 0 && last < 0 && first > last)) {
    x.out.bulkText("");
    return;
  }
  const { arena } = x.keyspace;
  if (isChunked(arena, handle)) {
    if (!refusesReply(x, to - from + 1)) replyChunked(x, handle, from, to + 1);
    return;
  }
  const start = valueStart(arena, handle);
  x.work += to - from + 1;
  x.out.bulk(bytesOf(arena, handle), start + from, start + to + 1, viewOfPage(arena, handle));
}

/**
 * Converts an offset of GETRANGE to a position in a value of `size` bytes. A negative offset counts from the
 * end.
 */
function absoluteOffset(offset: Int64, size: number): number {
  return Math.max(0, Number(offset) + (offset < 0 ? size : 0));
}
