import { xxh128 } from "../base/hash/xxh3.ts";
import type { StreamId } from "../base/stream-id.ts";
import { viewOf } from "../base/words.ts";

/** The settings and counters of XADD IDMP in one stream. */
export interface IdempotencyState {
  /** How long an idempotent ID is kept. */
  readonly seconds: number;
  /** The number of IDs that are kept for each producer. */
  readonly idsMax: number;
  /** The number of IDs that were ever recorded, and of the duplicates that they have prevented. */
  readonly added: number;
  readonly duplicates: number;
}

/** An idempotent ID (IID): the name under which a producer has added an entry. */
export interface IdempotentId {
  readonly producer: Buffer;
  readonly iid: Buffer;
  readonly entryId: StreamId;
}

export interface Idempotency extends IdempotencyState {
  /** The IDs of each producer are adjacent, oldest first. */
  readonly ids: readonly IdempotentId[];
}

/** The values that Redis accepts for the settings. */
export const idempotencyRanges: Readonly<Record<"seconds" | "idsMax", { min: number; max: number }>> = {
  seconds: { min: 1, max: 86_400 },
  idsMax: { min: 1, max: 10_000 },
};

/** What Redis writes for a stream that has not used the feature, with its default settings. */
export const noIdempotency: Idempotency = { seconds: 100, idsMax: 100, added: 0, duplicates: 0, ids: [] };

/** Whether a stream needs an encoding that older servers cannot read. The counters alone are not worth that. */
export function needsIdempotency({ seconds, idsMax }: IdempotencyState, ids: number): boolean {
  return ids > 0 || seconds !== noIdempotency.seconds || idsMax !== noIdempotency.idsMax;
}

/**
 * Returns the IID that XADD IDMPAUTO derives from alternating field names and values, in any order of the fields. It
 * equals that of Redis, so that a producer can retry across a migration.
 */
export function contentIid(texts: readonly Buffer[]): Buffer {
  const length = Buffer.alloc(8);
  let [lowSum, highSum, lowXor, highXor] = [0n, 0n, 0n, 0n];
  for (let i = 0; i < texts.length; i += 2) {
    length.writeUInt32LE(texts[i]!.length);
    const field = Buffer.concat([texts[i]!, length, texts[i + 1]!]);
    const [low, high] = xxh128(viewOf(field), 0, field.length);
    lowSum += low;
    highSum += high;
    lowXor ^= low;
    highXor ^= high;
  }
  const iid = Buffer.alloc(16);
  const mixed = (sum: bigint, xor: bigint): bigint => BigInt.asUintN(64, sum ^ (xor << 1n) ^ (xor >> 63n));
  iid.writeBigUInt64LE(mixed(lowSum, highXor), 0);
  iid.writeBigUInt64LE(mixed(highSum, lowXor), 8);
  return iid;
}
