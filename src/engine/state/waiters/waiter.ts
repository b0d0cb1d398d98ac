import { Arguments } from "../../../protocol/arguments.ts";
import { writeText } from "../../../protocol/text-bytes.ts";
import { readWholeCommand } from "../../../protocol/whole-command.ts";
import type { Span } from "../../storage/trees/item.ts";
import { type RowKey, readNumber } from "../tables/row-key.ts";

/**
 * A pseudo value type for `Waiter.kind`, used by XREADGROUP. Such a waiter is also woken when its stream is
 * deleted, whatever type the key has afterwards.
 */
export const groupReaders = 254;
/** Like `groupReaders`, for XREADGROUP CLAIM, which also waits for a pending entry to become idle. */
export const groupClaimers = 253;
/** Selects the queue of a key's waiters that have reserved elements, in place of their kind. */
export const offered = 252;

/** The index of the group name in the stored arguments of a blocked XREADGROUP. */
export const groupAt = 2;

/** A key that commands wait for. */
export interface AwaitedKey {
  readonly db: number;
  readonly key: Buffer;
  /** The key as a latin1 string. */
  readonly name: string;
}

/** A waiter in the queue of a key, with the index of that key in its arguments. */
export interface QueuedWaiter {
  readonly waiter: Waiter;
  readonly key: number;
}

/** A blocked command, such as BLPOP, that waits for data in one of its keys. */
export interface Waiter {
  /** The revision at which the command blocked, so IDs order waiters by arrival. */
  readonly id: number;
  readonly db: number;
  /**
   * The value type that the command waits for: a type number from `kinds` in storage/trees/head.ts, or
   * `groupReaders` or `groupClaimers` for XREADGROUP.
   */
  readonly kind: number;
  /** The cluster time at which the command times out; 0 for never. */
  readonly deadline: number;
  /** The member to which the client is connected. */
  readonly member: string;
  /**
   * The client session and sequence number under which the reply is stored for retries. Session 0 means that
   * there is none.
   */
  readonly session: number;
  readonly sequence: number;
  /** The command, with its keys at [firstKey, endKey). */
  readonly args: Arguments;
  readonly firstKey: number;
  readonly endKey: number;
  /** The min-idle-time of XREADGROUP CLAIM; 0 for other commands. */
  readonly minIdle: number;
  /** Cluster time before `deadline` at which the command is retried even if no key changes; 0 for never. */
  readonly retryAt: number;
  /** The term in which `member` leads, or 0. Entries of that term prove that the client is connected. */
  readonly term: number;
  /** The session of `member`'s batches, which prove the same for the elements that they add; 0 for none. */
  readonly proposer: number;
  readonly offer: Offer | undefined;
}

/** The number of elements for each key of a blocked command, by the key's argument index. */
export type Shares = ReadonlyMap<number, number>;

/** What a waiter gets once its member has confirmed the client: a held reply, or elements that are reserved in their keys. */
export interface Offer {
  /** The revision at which the command was executed, or the elements were reserved. */
  readonly revision: number;
  /** Whether the command was executed, and its reply is in `HeldReplies`. Its shares are then 0. */
  readonly isHeld?: boolean;
  readonly shares: Shares;
  readonly isConfirmed: boolean;
  /** Whether this offer replaces a confirmed one whose key was emptied and filled again. */
  readonly isRenewed: boolean;
}

/** Whether a waiter was served, and only its reply is outstanding. */
export function isHeld({ offer }: Waiter): boolean {
  return offer?.isHeld === true;
}

/** The consumer group of a blocked XREADGROUP as a latin1 string; "" for other commands. */
export function groupOf({ kind, args }: Waiter): string {
  return kind >= groupClaimers ? args.text(groupAt) : "";
}

export function awaitedKey(db: number, name: string): AwaitedKey {
  return { db, name, key: Buffer.from(name, "latin1") };
}

/**
 * Serializes a waiter as the value of its row, whose key is the waiter's ID. The fields, in order:
 *
 *     deadline, session, sequence, firstKey, endKey   6-byte integers (../tables/row-key.ts)
 *     db, kind, length of `member`                    one byte each
 *     member                                          UTF-8
 *     minIdle, retryAt                                6-byte integers, only for `groupClaimers`
 *     command                                         RESP
 *     term, proposer                                  6-byte integers, omitted if both are 0 and nothing follows
 *     revision, flags, (key, count) …                 6-byte integers, only with an offer; 1 confirmed, 2 renewed, 4 held
 */
export function writeWaiter(into: RowKey, waiter: Waiter): RowKey {
  const { deadline, session, sequence, firstKey, endKey, db, kind, args, member } = waiter;
  const name = Buffer.from(member);
  into.clear().number(deadline).number(session).number(sequence).number(firstKey).number(endKey);
  into.byte(db).byte(kind).byte(name.length).rest(name, 0, name.length);
  if (kind === groupClaimers) into.number(waiter.minIdle).number(waiter.retryAt);
  into.rest(head, 0, writeText(head, 0, `*${args.count}\r\n`));
  into.rest(args.bytes, firstBulk(args), args.to);
  const { term, proposer, offer } = waiter;
  if (term > 0 || proposer > 0 || offer !== undefined) into.number(term).number(proposer);
  if (offer === undefined) return into;
  const flags = Number(offer.isConfirmed) + 2 * Number(offer.isRenewed) + 4 * Number(isHeld(waiter));
  into.number(offer.revision).number(flags);
  for (const [key, count] of offer.shares) into.number(key).number(count);
  return into;
}

export function readWaiter(id: number, row: Span): Waiter {
  const bytes = row.copy();
  const nameEnd = namesAt + 3 + bytes[namesAt + 2]!;
  const args = new Arguments();
  const isClaimer = bytes[namesAt + 1] === groupClaimers;
  readWholeCommand(bytes, isClaimer ? nameEnd + 12 : nameEnd, args);
  return {
    id,
    db: bytes[namesAt]!,
    kind: bytes[namesAt + 1]!,
    deadline: readNumber(row, 0),
    member: bytes.toString("utf8", namesAt + 3, nameEnd),
    session: readNumber(row, 6),
    sequence: readNumber(row, 12),
    args,
    firstKey: readNumber(row, 18),
    endKey: readNumber(row, 24),
    minIdle: isClaimer ? readNumber(row, nameEnd) : 0,
    retryAt: isClaimer ? readNumber(row, nameEnd + 6) : 0,
    term: args.to < bytes.length ? readNumber(row, args.to) : 0,
    proposer: args.to < bytes.length ? readNumber(row, args.to + 6) : 0,
    offer: args.to + 12 < bytes.length ? readOffer(row, args.to + 12) : undefined,
  };
}

function readOffer(row: Span, from: number): Offer {
  const shares = new Map<number, number>();
  for (let at = from + 12; at < row.length; at += 12)
    shares.set(readNumber(row, at), readNumber(row, at + 6));
  const flags = readNumber(row, from + 6);
  return {
    revision: readNumber(row, from),
    isConfirmed: (flags & 1) > 0,
    isRenewed: (flags & 2) > 0,
    isHeld: (flags & 4) > 0,
    shares,
  };
}

/**
 * Returns the offset of the `$` that starts the first argument's bulk string. Serialization starts there
 * because a command wrapped in KVORUM WAIT has no RESP array header of its own.
 */
export function firstBulk({ bytes, start }: Arguments): number {
  let at = start[0]! - 1;
  while (bytes[at] !== DOLLAR) at--;
  return at;
}

const DOLLAR = 36;
const namesAt = 30;
const head: Buffer = Buffer.alloc(16);
