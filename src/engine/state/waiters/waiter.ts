import { Arguments } from "../../../protocol/arguments.ts";
import { writeText } from "../../../protocol/text-bytes.ts";
import { readWholeCommand } from "../../../protocol/whole-command.ts";
import type { Span } from "../../storage/trees/item.ts";
import { type RowKey, readNumber } from "../tables/row-key.ts";

/** A blocked command, such as BLPOP, that waits for data in one of its keys. */
export interface Waiter {
  /** The revision at which the command blocked, so IDs order waiters by arrival. */
  readonly id: number;
  readonly db: number;
  /**
   * The value type that the command waits for: a type number from `kinds` in storage/trees/head.ts, or
   * `groupReaders` for XREADGROUP.
   */
  readonly kind: number;
  /** Cluster time at which the command times out; 0 for never. */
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
}

/**
 * Serializes a waiter as the value of its row, whose key is the waiter's ID. The fields, in order:
 *
 *     deadline, session, sequence, firstKey, endKey   6-byte integers (../tables/row-key.ts)
 *     db, kind, length of `member`                    one byte each
 *     member                                          UTF-8
 *     command                                         RESP
 */
export function writeWaiter(into: RowKey, waiter: Waiter): RowKey {
  const { deadline, session, sequence, firstKey, endKey, db, kind, args, member } = waiter;
  const name = Buffer.from(member);
  into.clear().number(deadline).number(session).number(sequence).number(firstKey).number(endKey);
  into.byte(db).byte(kind).byte(name.length).rest(name, 0, name.length);
  into.rest(head, 0, writeText(head, 0, `*${args.count}\r\n`));
  return into.rest(args.bytes, firstBulk(args), args.to);
}

export function readWaiter(id: number, row: Span): Waiter {
  const bytes = row.copy();
  const nameEnd = namesAt + 3 + bytes[namesAt + 2]!;
  const args = new Arguments();
  readWholeCommand(bytes, nameEnd, args);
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
