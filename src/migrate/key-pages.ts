import { KvorumError } from "../base/errors.ts";
import { chunkNodeBytes } from "../engine/structures/strings/string-reader.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import { isStagingName } from "../protocol/staging-name.ts";
import { visible } from "../remote/escape.ts";
import type { Commands, SendCommand } from "./cluster-keys.ts";

/** The COUNT argument of each SCAN. */
const scanCount = 1_000;
/** The limits on the number of keys in a group and on the approximate total size of their values. */
const groupKeysMax = 1_024;
const groupBytesMax = 2_097_152; // 2 MiB
/**
 * Larger values are read in pages, because DUMP would block the server's other clients and the whole value
 * would have to fit in memory here.
 */
export const valueBytesMax = 1_048_576; // 1 MiB
/** The assumed size of a value if the server does not support MEMORY USAGE. */
const unknownBytes = 16_384; // 16 KiB

/** Sends independent commands, and resolves with their replies. */
export function askEach(ask: SendCommand, commands: Commands): Promise<Reply[]> {
  return ask.pipeline?.(commands) ?? Promise.all(commands.map((words) => ask(words)));
}

/** Yields the keys of a database, one SCAN page at a time, without the staging keys of imports. */
export async function* pagesOf(ask: SendCommand): AsyncGenerator<readonly Buffer[], void, undefined> {
  let cursor = "0";
  do {
    const reply = await ask(["SCAN", cursor, "COUNT", scanCount]);
    if (reply instanceof ReplyError)
      throw new KvorumError("ERR", `SCAN was refused: ${visible(reply.message)}`);
    const [next, names] = reply as unknown as [Buffer, Buffer[]];
    const keys = names.filter((name) => !isStagingName(name, 0, name.length));
    if (keys.length > 0) yield keys;
    cursor = String(next);
  } while (cursor !== "0");
}

/** A batch of keys whose values are small enough to be read together. */
export interface Group {
  readonly keys: readonly Buffer[];
  /** Whether the group is a single key whose value must be read in pages. */
  readonly isLarge: boolean;
}

/**
 * Splits a page of keys into groups, limited by key count and by MEMORY USAGE. A large value gets its own
 * group.
 */
export async function groupsOf(ask: SendCommand, page: readonly Buffer[]): Promise<readonly Group[]> {
  const sizes = await sizesOf(ask, page);
  const groups: Group[] = [];
  let keys: Buffer[] = [];
  let bytes = 0;
  for (const [i, key] of page.entries()) {
    const size = sizes[i]!;
    if (size > valueBytesMax) {
      groups.push({ keys: [key], isLarge: true });
      continue;
    }
    if (keys.length === groupKeysMax || (keys.length > 0 && bytes + size > groupBytesMax)) {
      groups.push({ keys, isLarge: false });
      keys = [];
      bytes = 0;
    }
    keys.push(key);
    bytes += size;
  }
  if (keys.length > 0) groups.push({ keys, isLarge: false });
  return groups;
}

/** Returns the approximate size of each value. In kvorum, a sparse bitmap is much longer than its memory usage. */
async function sizesOf(ask: SendCommand, keys: readonly Buffer[]): Promise<number[]> {
  const usages = await askEach(
    ask,
    keys.map((key) => ["MEMORY", "USAGE", key]),
  );
  const sizes = usages.map((usage) => (typeof usage === "number" ? usage : unknownBytes));
  const mayBeSparse = (usage: Reply): boolean =>
    typeof usage === "number" && usage >= chunkNodeBytes && usage <= valueBytesMax;
  const addLength = async (i: number): Promise<void> => {
    const length = String(await ask(["TYPE", keys[i]!])) === "string" && (await ask(["STRLEN", keys[i]!]));
    if (typeof length === "number") sizes[i] = Math.max(sizes[i]!, length);
  };
  await Promise.all([...keys.keys()].filter((i) => mayBeSparse(usages[i]!)).map(addLength));
  return sizes;
}
