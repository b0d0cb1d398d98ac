import { KvorumError } from "../base/errors.ts";
import { systemClock } from "../platform/clock.ts";
import type { Reply } from "../protocol/reply.ts";
import { dumpFooterBytes } from "../rdb/dump.ts";
import type { SendCommand } from "./cluster-keys.ts";
import { Fingerprint } from "./fingerprint.ts";
import { askEach, type Group } from "./key-pages.ts";
import { readValue, tooLarge } from "./read-value.ts";

/**
 * The tolerance when comparing expiry times. Older servers report only a relative TTL, so network latency
 * adds an error.
 */
const expiryToleranceMs = 2_000;

/** A key's serialized value and expiry time, as read from a server. */
export interface DumpedKey {
  /** The DUMP reply: a payload, null if the key does not exist, or an error. */
  readonly dump: Reply;
  /** The expiry time in Unix milliseconds, -1 if the key has no TTL, or -2 if it does not exist. */
  readonly deadline: number;
}

export async function findKeys(ask: SendCommand, { keys, isLarge }: Group): Promise<DumpedKey[]> {
  if (isLarge) return [{ dump: tooLarge, deadline: Number(await ask(["PEXPIRETIME", keys[0]!])) }];
  const commands: (readonly [string, Buffer])[] = [];
  for (const key of keys) commands.push(["DUMP", key], ["PEXPIRETIME", key]);
  const replies = await askEach(ask, commands);
  return keys.map((_, i) => ({ dump: replies[2 * i]!, deadline: Number(replies[2 * i + 1]) }));
}

export function isAbsent({ dump, deadline }: DumpedKey): boolean {
  return dump === null || deadline === -2;
}

/** A key as found in the source (`here`) and in the cluster (`there`). */
export interface Pair {
  readonly key: Buffer;
  readonly here: DumpedKey;
  readonly there: DumpedKey;
  readonly askSource: SendCommand;
  readonly askCluster: SendCommand;
}

/**
 * Describes how a key differs between source and cluster, or returns "" if it is equal. Rejects with
 * `KvorumError` for a value that kvorum does not support.
 */
export async function differenceOf({ key, here, there, askSource, askCluster }: Pair): Promise<string> {
  if (isAbsent(there)) return missing;
  if (!haveSameBytes(here.dump, there.dump)) {
    const nowMs = systemClock.wallMs();
    const [wanted, found] = await Promise.all([
      fingerprintOf(here, askSource, key, nowMs),
      fingerprintOf(there, askCluster, key, nowMs),
    ]);
    if (wanted !== found) return otherValue;
  }
  return deadlineDifference(here.deadline, there.deadline);
}

/**
 * Describes how a key in the cluster differs from the expected fingerprint and expiry time, or returns "" if
 * it matches.
 */
export async function differenceFrom(
  wanted: { readonly value: string; readonly deadline: number },
  there: DumpedKey,
  askCluster: SendCommand,
  key: Buffer,
): Promise<string> {
  if (isAbsent(there)) return missing;
  if (wanted.value !== (await fingerprintOf(there, askCluster, key))) return otherValue;
  return deadlineDifference(wanted.deadline, there.deadline);
}

export const missing = "missing in the cluster";
export const onlyThere = "only in the cluster";
export const otherValue = "a different value in the cluster";

function deadlineDifference(wanted: number, found: number): string {
  const bothExpire = wanted >= 0 && found >= 0;
  const isSame = bothExpire ? Math.abs(wanted - found) <= expiryToleranceMs : wanted === found;
  return isSame ? "" : "a different TTL in the cluster";
}

/**
 * Compares two DUMP payloads without their version and checksum footer. Most small values are encoded
 * identically in all RDB versions.
 */
function haveSameBytes(a: Reply, b: Reply): boolean {
  if (!Buffer.isBuffer(a) || !Buffer.isBuffer(b)) return false;
  return (
    a.length === b.length && a.compare(b, 0, b.length - dumpFooterBytes, 0, a.length - dumpFooterBytes) === 0
  );
}

async function fingerprintOf(
  { dump }: DumpedKey,
  ask: SendCommand,
  key: Buffer,
  nowMs?: number,
): Promise<string> {
  const fingerprint = new Fingerprint(nowMs);
  await readValue(dump, ask, key, fingerprint);
  if (fingerprint.unknownKind !== "") throw new KvorumError("ERR", cannotHold(fingerprint.unknownKind));
  return fingerprint.text;
}

export function cannotHold(what: string): string {
  return `kvorum cannot hold ${what}`;
}

/** Returns the message of a `KvorumError`, which affects only one value. Rethrows any other error. */
export function problemOf(error: unknown): string {
  if (error instanceof KvorumError) return error.message;
  throw error;
}
