import { Arguments } from "../../../protocol/arguments.ts";
import { writeText } from "../../../protocol/text-bytes.ts";
import { readWholeCommand } from "../../../protocol/whole-command.ts";
import type { Span } from "../../storage/trees/item.ts";
import { type RowKey, readNumber } from "../tables/row-key.ts";
import { groupClaimers, type Waiter } from "./waiter.ts";
import { confirmed, queued, reserved, served, type WaiterState } from "./waiter-state.ts";

const confirmedFlag = 1;
const renewedFlag = 2;
const servedFlag = 4;

/**
 * Serializes a waiter as the value of its row, whose key is the waiter's ID. The fields, in order:
 *
 *     deadline, session, sequence, firstKey, endKey   6-byte integers (../tables/row-key.ts)
 *     db, kind, length of `member`                    one byte each
 *     member                                          UTF-8
 *     minIdle, retryAt                                6-byte integers, only for `groupClaimers`
 *     command                                         RESP
 *     term, proposer                                  6-byte integers, omitted if both are 0 and nothing follows
 *     revision, flags, (key, count) …                 6-byte integers, omitted for a queued waiter
 */
export function writeWaiter(into: RowKey, waiter: Waiter): RowKey {
  const { deadline, session, sequence, firstKey, endKey, db, kind, args, member } = waiter;
  const name = Buffer.from(member);
  into.clear().number(deadline).number(session).number(sequence).number(firstKey).number(endKey);
  into.byte(db).byte(kind).byte(name.length).rest(name, 0, name.length);
  if (kind === groupClaimers) into.number(waiter.minIdle).number(waiter.retryAt);
  into.rest(head, 0, writeText(head, 0, `*${args.count}\r\n`));
  into.rest(args.bytes, firstBulk(args), args.to);
  const { term, proposer, state } = waiter;
  if (term > 0 || proposer > 0 || state.name !== "queued") into.number(term).number(proposer);
  if (state.name === "queued") return into;
  const flags = state.name === "served" ? servedFlag : state.renewals * renewedFlag;
  into.number(state.revision).number(flags + (state.confirmation === "received" ? confirmedFlag : 0));
  if (state.name === "served") for (const key of state.keys) into.number(key).number(0);
  else for (const [key, count] of state.shares) into.number(key).number(count);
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
    state: args.to + 12 < bytes.length ? readState(row, args.to + 12) : queued,
  };
}

function readState(row: Span, from: number): WaiterState {
  const shares = new Map<number, number>();
  for (let at = from + 12; at < row.length; at += 12)
    shares.set(readNumber(row, at), readNumber(row, at + 6));
  const flags = readNumber(row, from + 6);
  const revision = readNumber(row, from);
  const state =
    flags & servedFlag
      ? served(revision, [...shares.keys()])
      : reserved(revision, shares, flags & renewedFlag ? 1 : 0);
  return flags & confirmedFlag ? confirmed(state) : state;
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
