import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerElement } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { runsRangeInSlices } from "../../executor/long/runner.ts";
import { expiredAsOf } from "../../storage/keys/apply-context.ts";
import { timedEncoding } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { isTooLong } from "../shared/element-reply.ts";
import { scanElements } from "../shared/element-scan.ts";
import { type Listing, listInSlices, writeKey, writeValue as writeValueOf } from "../shared/listing.ts";
import { openToRead } from "../shared/lookup.ts";
import { emptyScanOptions, readCursor, readScanOptions } from "../shared/scan-options.ts";

const reads = { since: 4, allocates: "none", event: "none" } as const;

/** Commands that list the fields or values of a hash. */
export const hashListingCommands: EngineCommands = {
  hgetall: { run: hgetall, ...reads, isLong: all },
  hkeys: { run: (x) => list(x, writeField, writeKey), ...reads, isLong: all },
  hvals: { run: (x) => list(x, writeValue, writeValueOf), ...reads, isLong: all },
  hscan: { run: hscan, ...reads },
};

const hash = new Hash();
const part = new Span();
const value = new Span();
const advice = "use HSCAN";

type Write = (out: ReplyWriter) => void;

function all([count = 0]: readonly number[]): number {
  return count;
}

function writeField(out: ReplyWriter): void {
  hash.readField(part);
  out.bulk(part.bytes, part.from, part.to, part.view);
}

function writeValue(out: ReplyWriter): void {
  hash.readValue(part);
  out.bulk(part.bytes, part.from, part.to, part.view);
}

function hgetall(x: Execution): void {
  if (!openToRead(x, hash)) return;
  const { out } = x;
  const start = out.length;
  const { count } = hash;
  if (runsRangeInSlices(x, hash.elements, 0, count)) {
    listFields(x, (to) => to.map(count), writePair);
    return;
  }
  out.map(count);
  x.work += count * stepsPerElement;
  if (writeCompact(out)) x.work += out.bulkBytes;
  else {
    for (let hasField = hash.first(); hasField;) {
      hasField = hash.take(part, value);
      out.bulk(part.bytes, part.from, part.to, part.view);
      out.bulk(value.bytes, value.from, value.to, value.view);
      x.work += stepsPerElement + part.length + value.length;
      if (isTooLong(x, start, advice)) return;
    }
  }
}

/**
 * Fast path that copies all fields and values of a small hash straight from its compact encoding. Returns
 * false, and writes nothing, if it does not apply.
 */
function writeCompact(out: ReplyWriter): boolean {
  const { isTree, count, encoding, pack } = hash.elements;
  if (isTree || (encoding & timedEncoding) !== 0) return false;
  const end = pack.afterShortTexts(pack.first, count * 2);
  if (end === 0) return false;
  out.bulks(pack.view, pack.first, end, count * 2);
  return true;
}

function writePair(out: ReplyWriter, pack: Pack): void {
  writeKey(out, pack);
  writeValueOf(out, pack);
}

function list(x: Execution, write: Write, writeOf: Listing["write"]): void {
  if (!openToRead(x, hash)) return;
  const start = x.out.length;
  const { count } = hash;
  if (runsRangeInSlices(x, hash.elements, 0, count)) {
    listFields(x, (to) => to.array(count), writeOf);
    return;
  }
  x.out.array(count);
  writeAll(x, start, write);
}

/**
 * Replies in time slices, calling `begin` for the header and `write` for each field. Fields that expire while
 * the command runs are still included.
 */
function listFields(x: Execution, begin: Listing["begin"], write: Listing["write"]): void {
  const { elements } = hash;
  const isOver = expiredAsOf(x.state.context);
  listInSlices(x, elements, {
    from: 0,
    to: elements.count,
    advice,
    begin,
    write: (out, pack) => {
      if (!isOver(pack.deadlineAt(pack.at))) write(out, pack);
    },
  });
}

/**
 * Calls `write` for each field, and stops with an error if the reply, which begins at offset `start`, becomes
 * too long.
 */
function writeAll(x: Execution, start: number, write: Write): void {
  x.work += hash.count * stepsPerElement;
  for (let hasField = hash.first(); hasField; hasField = hash.next()) {
    write(x.out);
    x.work += part.length;
    if (isTooLong(x, start, advice)) return;
  }
}

function hscan(x: Execution): void {
  const cursor = readCursor(x, 2);
  if (cursor === undefined || !openToRead(x, hash)) return;
  // Redis validates the options only if the key exists.
  const options = hash.count === 0 ? emptyScanOptions : readScanOptions(x, 3, "novalues");
  if (options === undefined) return;
  const { hasValues } = options;
  scanElements(x, hash.elements, cursor, options, (out) => {
    if (!hash.isLive) return 0;
    writeField(out);
    if (hasValues) writeValue(out);
    return hasValues ? 2 : 1;
  });
}
