import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import { encodeArguments } from "./transaction.ts";

/**
 * The payload of a log entry that holds commands, or holds none and only moves the time:
 *
 *     0  f64   cluster time of the entry, ms since 1970
 *     8  u8    database   ┐
 *     9  …     command    ┘ as raw RESP, repeated up to the end
 *
 * A transaction is one such command (transaction.ts). Where a node numbers its batches, to have each applied once, the
 * number comes first, in the form of a command:
 *
 *     SESSION BATCH  session  sequence
 *
 * A numbered batch is applied only as the next one of its session (Sessions.admit); otherwise the entry only moves the
 * time. SESSION BATCH has no command definition, so no client can send it.
 */
export const batchHeaderBytes = 8;

export function writeBatchTime(payload: Buffer, timeMs: number): void {
  payload.writeDoubleLE(timeMs, 0);
}

/** Builds an entry with one command, which the leader writes by itself. */
export function encodeEntry(timeMs: number, { bytes, from, to }: Arguments): Buffer {
  const payload = Buffer.alloc(batchHeaderBytes + 1 + to - from);
  writeBatchTime(payload, timeMs);
  bytes.copy(payload, batchHeaderBytes + 1, from, to);
  return payload;
}

/** Builds the item SESSION BATCH, which begins a numbered batch. The database byte before that item means nothing. */
export function encodeBatchNumber(session: number, sequence: number): Arguments {
  return encodeArguments(
    ["SESSION", "BATCH", String(session), String(sequence)].map((word) => Buffer.from(word)),
  );
}

/** Bytes of the longest SESSION BATCH item, its database byte included. */
export const batchNumberBytesMax: number =
  1 + encodeBatchNumber(Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER).to;

/**
 * Removes the commands from a numbered batch. The resulting entry uses up the sequence number and changes
 * nothing else.
 */
export function withoutCommands(payload: Buffer): Buffer {
  const end = readWholeCommand(payload, batchHeaderBytes + 1, new Arguments());
  return payload.subarray(0, end);
}

/** Reads the commands of an entry one after the other. `args` is reused: copy what must outlive the next command. */
export class BatchReader {
  /** Cluster time of the entry. */
  timeMs = 0;
  /** The session of the node that numbered the batch; 0 where the batch has no number. */
  session = 0;
  sequence = 0;
  db = 0;
  command!: Command;
  readonly args: Arguments = new Arguments();

  #payload: Buffer = none;
  #at = 0;

  begin(payload: Buffer): void {
    assert(payload.length >= batchHeaderBytes, "an entry of commands begins with its time");
    this.timeMs = payload.readDoubleLE(0);
    this.#payload = payload;
    this.#at = batchHeaderBytes;
    this.session = 0;
    if (isNumbered(payload)) this.#readNumber();
  }

  /** Reads the next command. Returns false after the last one. */
  next(): boolean {
    if (this.#at >= this.#payload.length) {
      // Release the payload, which may be large, to the garbage collector.
      this.#payload = none;
      return false;
    }
    this.db = this.#payload[this.#at]!;
    assert(this.db < limits.databases, "the database of a logged command is there");
    this.#at = readWholeCommand(this.#payload, this.#at + 1, this.args);
    this.command = commandOf(this.args);
    return true;
  }

  #readNumber(): void {
    this.#at = readWholeCommand(this.#payload, this.#at + 1, this.args);
    this.session = Number(this.args.text(2));
    this.sequence = Number(this.args.text(3));
  }
}

/** The first bytes of every numbered batch. Only encodeBatchNumber writes them, so comparing bytes is enough. */
const numberHead: Buffer = Buffer.from("*4\r\n$7\r\nSESSION\r\n$5\r\nBATCH\r\n", "latin1");
const numberAt: number = batchHeaderBytes + 1;

function isNumbered(payload: Buffer): boolean {
  const end = numberAt + numberHead.length;
  return payload.length >= end && payload.compare(numberHead, 0, numberHead.length, numberAt, end) === 0;
}

const none: Buffer = Buffer.alloc(0);
