import { call, isTooLarge } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, bytesOf, wire } from "../parts/bytes.ts";
import { items, shown } from "../parts/text.ts";

interface ScanReply {
  readonly keys: readonly Bytes[];
  /** The approximate number of keys examined so far. */
  readonly scanned: number;
  readonly isLast: boolean;
}

/** SCAN's COUNT adapts so that a reply has about this many keys. */
const replyKeys = 5_000;
const countMax = 100_000;
/** The bytes of key names that fit into one request, even if three commands name each key. */
const batchBytesMax = 500_000;

/** Scans a database, in all shards, for the keys that match a pattern and have `type` if it is given. */
export async function* scanKeys(db: number, pattern: Bytes, type = ""): AsyncGenerator<ScanReply, void> {
  // A cursor is valid only on the member that returned it.
  const { base } = cluster;
  const options = ["MATCH", wire(pattern), ...(type === "" ? [] : ["TYPE", type])];
  let [cursor, count, countLimit, scanned] = ["0", replyKeys, countMax, 0];
  for (;;) {
    const reply = await call(base, db, "SCAN", cursor, ...options, "COUNT", count).catch((error: unknown) => {
      if (!isTooLarge(error) || count === 1) throw error;
      return undefined;
    });
    if (reply === undefined) {
      count = countLimit = Math.ceil(count / 8);
      continue;
    }
    const keys = items(items(reply)[1]).map(bytesOf);
    cursor = shown(items(reply)[0]);
    // SCAN examines fewer keys than COUNT if the reply is large. Without a filter, the number is known.
    scanned += pattern === "*" && type === "" ? keys.length : count;
    if (keys.length < replyKeys / 2) count = Math.min(2 * count, countLimit);
    yield { keys, scanned, isLast: cursor === "0" };
    if (cursor === "0") return;
  }
}

/** Divides keys into batches that fit into one request. A request has at most 1,000 commands. */
export function* batchesOf(keys: Iterable<Bytes>, keysMax = 1_000): Generator<readonly Bytes[], void> {
  let [batch, bytes] = [[] as Bytes[], 0];
  for (const key of keys) {
    bytes += key.length;
    if (batch.push(key) < keysMax && bytes < batchBytesMax) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}
