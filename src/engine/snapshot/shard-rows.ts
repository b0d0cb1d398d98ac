import { KvorumError } from "../../base/errors.ts";
import { viewOf } from "../../base/words.ts";
import type { ShardLocation } from "../../protocol/shard-map.ts";
import type { Ownership } from "../state/shard/ownership.ts";
import { rowShape, tables } from "../state/tables/tables.ts";
import { Span } from "../storage/trees/item.ts";
import { Pack } from "../storage/trees/pack.ts";
import { rowsKind } from "./chunk.ts";

const space = 0x20;

/** The rows of the system table `shard`. A snapshot repeats them in its header, since its rows come last. */
export interface ShardRows {
  readonly ownership: Ownership;
  readonly locations: readonly ShardLocation[];
}

/**
 * Edits a verified snapshot chunk in place so that the table `shard` has the given rows. Their JSON must not be
 * longer than that of the old rows, and is padded with spaces.
 */
export function replaceShardRows(chunk: Buffer, replacement: ShardRows): void {
  if (chunk[0] !== rowsKind) return;
  const rows = new Pack();
  rows.open(chunk, viewOf(chunk), 1, chunk.length, 0, rowShape);
  const [key, value] = [new Span(), new Span()];
  for (let at = rows.first; at < rows.end; at = rows.after(at)) {
    if (rows.view.getInt32(at, true) !== tables.shard) continue;
    rows.readKey(at, key);
    rows.readValue(at, value);
    const name = chunk.toString("latin1", key.from, key.to);
    if (name !== "ownership" && name !== "locations") continue;
    const text = Buffer.from(JSON.stringify(replacement[name]));
    if (text.length > value.to - value.from)
      throw new KvorumError("ERR", `the ${name} of the shard in the snapshot differ from its header`);
    text.copy(chunk.fill(space, value.from, value.to), value.from);
  }
}
