import { type BloomFilter, damagedFilter, olderFilter } from "../../../rdb/bloom/filter.ts";
import { totalOf } from "../../../rdb/bloom/header.ts";
import { decodeDump } from "../../../rdb/dump.ts";
import { refuseData } from "../../../rdb/fault.ts";
import type { Execution } from "../../executor/execution.ts";
import { runJob } from "../../executor/long/runner.ts";
import { Filter } from "../../structures/bloom/filter.ts";
import { appendLayers } from "../bloom/allocation.ts";
import { DumpSize, dumpBytesMaxOf, tooLarge } from "./dumped-value.ts";
import { ValueCheck } from "./restored-value.ts";

/** Decodes the Bloom filter in argument `index`. Throws KvorumError if it is corrupt, too large or of an older kind. */
export function filterAt(x: Execution, index: number): BloomFilter {
  const { bytes, start, end } = x.args;
  const parser = new FilterParser(x);
  decodeDump(bytes, start[index]!, end[index]!, parser, dumpBytesMaxOf(x));
  const size = new DumpSize();
  size.begins(x);
  for (const layer of parser.decoded!.layers) size.add(layer.bytes);
  return parser.decoded!;
}

/** Replaces the first key with a filter, in slices if it is large, and then calls `finish`. */
export function putFilter(
  x: Execution,
  decoded: BloomFilter,
  deadline: number,
  finish: (x: Execution) => void,
): void {
  const { layers, bitmaps } = decoded;
  runJob(x, {
    isolation: "write",
    elements: layers.length,
    bytes: totalOf(layers, "bytes"),
    *steps(own, budget) {
      const filter = new Filter().open(own.keyspace, 0);
      filter.setHeader(decoded);
      yield* appendLayers(filter, budget, layers, bitmaps);
      filter.save(own, deadline);
      finish(own);
    },
  });
}

/** Unlike `ValueCheck`, it accepts Bloom filters, which engine versions before 12 must reject. */
class FilterParser extends ValueCheck {
  decoded: BloomFilter | undefined;
  readonly #x: Execution;

  constructor(x: Execution) {
    super();
    this.begins(x);
    this.#x = x;
  }

  filter(filter: BloomFilter): void {
    this.decoded = filter;
  }

  override unknown(what: string): void {
    if (what === damagedFilter) refuseData(0, what);
    if (what === olderFilter) super.unknown(what);
    throw tooLarge(this.#x, `Bloom filters of up to ${dumpBytesMaxOf(this.#x)} bytes`);
  }
}
