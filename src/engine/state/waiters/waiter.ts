import type { Arguments } from "../../../protocol/arguments.ts";
import { Span } from "../../storage/trees/item.ts";
import { type Place, placeOf } from "../returns/place.ts";
import type { Reserved, Served, WaiterState } from "./waiter-state.ts";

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
export interface Waiter<State extends WaiterState = WaiterState> {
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
  readonly state: State;
}

/** Whether a waiter has reserved elements or a held reply. */
export function hasOffer(waiter: Waiter): waiter is Waiter<Reserved | Served> {
  return waiter.state.name !== "queued";
}

/** Whether a waiter was served, and only its reply is outstanding. */
export function isServed(waiter: Waiter): waiter is Waiter<Served> {
  return waiter.state.name === "served";
}

/** The consumer group of a blocked XREADGROUP as a latin1 string; "" for other commands. */
export function groupOf({ kind, args }: Waiter): string {
  return kind >= groupClaimers ? args.text(groupAt) : "";
}

export function awaitedKey(db: number, name: string): AwaitedKey {
  return { db, name, key: Buffer.from(name, "latin1") };
}

/** The key at an argument index of a waiter. */
export function keyOf({ db, args }: Waiter, key: number): AwaitedKey {
  return awaitedKey(db, args.text(key));
}

/** The argument at an index of a blocked or running command. */
export function spanOf({ args }: { readonly args: Arguments }, index: number): Span {
  return new Span().set(args.bytes, args.start[index]!, args.end[index]!);
}

/** The key at an argument index of a blocked or running command. */
export function placeAt(command: { readonly db: number; readonly args: Arguments }, index: number): Place {
  return placeOf(command.db, spanOf(command, index));
}
