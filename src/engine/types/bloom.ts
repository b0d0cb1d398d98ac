import { limits } from "../../base/limits.ts";
import { filterType, writeFilter } from "../../rdb/bloom/filter.ts";
import { encodeHeader } from "../../rdb/bloom/header.ts";
import type { Output } from "../../rdb/output.ts";
import { valueTypes } from "../../rdb/value.ts";
import { countOf, itemBytesOf } from "../storage/trees/head.ts";
import { nodeHeaderBytes } from "../storage/trees/node.ts";
import { Filter } from "../structures/bloom/filter.ts";
import { objectTypes } from "./digest.ts";
import type { ValueType } from "./value-type.ts";

/** A Bloom filter (structures/bloom). */
export const bloomType: ValueType = {
  name: filterType,
  contiguous: undefined,
  tree: {
    nodeBytes: ({ arena }, handle) => itemBytesOf(arena, handle) + countOf(arena, handle) * nodeHeaderBytes,
  },
  text: "none",
  encoding: () => "raw",
  // Redis' digest covers only the type of a filter. This one also covers its contents, so that it detects changes.
  digest(digest, keyspace, handle) {
    const filter = new Filter().open(keyspace, handle);
    const { header } = filter;
    const encoded = encodeHeader(header);
    digest.mixNumber(objectTypes.module);
    digest.mix(encoded, 0, encoded.length);
    for (const [layer, { bytes }] of header.layers.entries())
      for (const part of filter.parts(layer, 0, bytes)) digest.mix(part, 0, part.length);
  },
  openRdb(keyspace, handle) {
    const filter = new Filter().open(keyspace, handle);
    const { header } = filter;
    return {
      version: 9,
      write(writer) {
        const out = writer.beginEncoded(valueTypes.module);
        return writeFilter(out, header, (layer) => {
          const { bytes } = header.layers[layer]!;
          return writeBitmap(out, bytes, filter.parts(layer, 0, bytes));
        });
      },
    };
  },
};

function* writeBitmap(out: Output, bytes: number, parts: Iterable<Buffer>): Iterable<void> {
  if (bytes <= limits.rdbPackedBytesMax) {
    out.text(Buffer.concat([...parts]), 0, bytes);
    yield;
    return;
  }
  out.length(bytes);
  for (const part of parts) {
    out.raw(part, 0, part.length);
    yield;
  }
}
