import { decodeHeader, encodeHeader, type FilterHeader, isStorable } from "../../../rdb/bloom/header.ts";
import { stepsPerDumpedByte, stepsPerLookup } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { Filter } from "../../structures/bloom/filter.ts";
import { chunkNodeBytes } from "../../structures/strings/string-reader.ts";
import { findKey, readKey } from "../shared/lookup.ts";
import { appendLayers, filterTooLarge, withNewLayers } from "./allocation.ts";
import { filterRead, filterWrite, openFilter } from "./shared.ts";

/**
 * The commands that copy a Bloom filter in chunks. The iterator of the header is 1. That of any other chunk is 1 more
 * than the offset of its end, counted through the bitmaps of all layers.
 */
export const bloomChunkCommands: EngineCommands = {
  "bf.scandump": filterRead(scanDump),
  "bf.loadchunk": filterWrite("bf.loadchunk", loadChunk),
};

/** Redis sends up to 16 MiB, which would delay other clients. */
const dumpedBytesMax = 1_048_576;
const badData = "ERR received bad data";

function scanDump(x: Execution): void {
  const filter = openFilter(x, readKey(x, 1));
  if (filter === undefined) return;
  const iterator = Number(x.args.integer(2));
  if (Number.isNaN(iterator)) {
    x.out.error("Second argument must be numeric");
    return;
  }
  const header = headerOf(x, filter);
  const place = placeOf(header, iterator - 1);
  const parts =
    place && filter.parts(place.layer, place.from, place.from + Math.min(place.left, dumpedBytesMax));
  const chunk = iterator === 0 ? encodeHeader(header) : Buffer.concat([...(parts ?? [])]);
  x.work += chunk.length;
  x.out.array(2);
  x.out.integer(place === undefined ? Number(iterator === 0) : iterator + chunk.length);
  x.out.bulk(chunk, 0, chunk.length);
}

function loadChunk(x: Execution): void {
  const { args, out } = x;
  const iterator = Number(args.integer(2));
  if (Number.isNaN(iterator)) {
    out.error("ERR Second argument must be numeric");
    return;
  }
  const handle = findKey(x, 1);
  if (handle === 0 && iterator === 1) {
    loadHeader(x);
    return;
  }
  const filter = openFilter(x, handle);
  if (filter === undefined) return;
  const length = args.lengthOf(3);
  const place = placeOf(headerOf(x, filter), iterator - 1 - length);
  if (iterator < Math.max(1, length)) out.error(badData);
  else if (place === undefined) out.error("ERR invalid offset - no link found");
  else if (length > place.left) out.error("ERR invalid chunk - Too big for current filter");
  else {
    let at = args.start[3]!;
    for (const part of filter.parts(place.layer, place.from, place.from + length, true)) {
      at += args.bytes.copy(part, 0, at);
      x.work += chunkNodeBytes;
    }
    filter.save(x);
    out.ok();
  }
}

function loadHeader(x: Execution): void {
  const { bytes, start, end } = x.args;
  const header = decodeHeader(bytes, start[3]!, end[3]!);
  x.work += (end[3]! - start[3]!) * stepsPerDumpedByte;
  if (header === undefined) x.out.error(badData);
  else if (!isStorable(header.layers)) x.out.error(filterTooLarge);
  else
    withNewLayers(x, header.layers, function* (own, budget) {
      const filter = new Filter().open(own.keyspace, 0);
      filter.setHeader(header);
      yield* appendLayers(filter, budget, header.layers);
      filter.save(own);
      own.out.ok();
    });
}

function headerOf(x: Execution, { header }: Filter): FilterHeader {
  x.work += header.layers.length * stepsPerLookup;
  return header;
}

/** Returns the layer with an offset, the offset within it, and its bytes from there on; undefined if there is none. */
function placeOf(
  header: FilterHeader,
  offset: number,
): Record<"layer" | "from" | "left", number> | undefined {
  let from = offset;
  for (const [layer, { bytes }] of header.layers.entries()) {
    if (from >= 0 && from < bytes) return { layer, from, left: bytes - from };
    from -= bytes;
  }
  return undefined;
}
