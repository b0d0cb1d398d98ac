import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { BulkForm } from "../../protocol/reply-decoder.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { answeredError, KvClientError } from "../errors.ts";
import type { OperationKind } from "../operations/definitions.ts";
import { commandError, withoutValues } from "../operations/failed-call.ts";
import { optionsOfDelete, optionsOfEval, optionsOfSet } from "../options/operation-options.ts";
import type { OptionNames } from "../options/option-names.ts";
import { appendOptions, deleteWords, type RedisSetOptions, setWords } from "../options/set-options.ts";
import type { Script } from "./script.ts";

/** A key: text, which is sent as UTF-8, or bytes. */
export type Key = string | Uint8Array;
/** A value: text, which is stored as UTF-8, bytes, or a number, which is stored in decimal. */
export type Value = string | Uint8Array | number | bigint;

/** A command to send alone or in a transaction, with the function that converts its reply to a result. */
export interface Command<T> {
  readonly kind: OperationKind;
  readonly words: readonly RequestArgument[];
  readonly bulkForm?: BulkForm;
  readonly convert: (reply: Reply) => T;
  /** Extracts the revision from the reply. Returns 0 if there is none. */
  readonly revisionIn?: (reply: Reply) => number;
  /**
   * The option names that the command's method accepts. Defaults to the common ones for this kind of
   * operation.
   */
  readonly takes?: OptionNames;
  /** Whether the command executes a script, which can fail after it has written. */
  readonly runsScript?: boolean;
  /** The name of the search index that the command reads, if any. Such a command may take long. */
  readonly index?: string | undefined;
  /**
   * The EVALSHA form of a script call, which is tried before `words`. A transaction does not use it, because
   * its other commands would be executed even if the server lacked the script.
   */
  readonly cachedWords?: readonly RequestArgument[];
  /**
   * Called instead of failing with `error` when the write times out and may have been applied. If it returns true, the
   * write is retried for another timeout with its sequence number, so that its result is not lost. A transaction uses
   * the function of its first command.
   */
  readonly extendsTimeout?: ((error: KvClientError) => boolean) | undefined;
}

/** Preconditions on the key for a write. At most one can be given. */
export interface Conditions {
  /**
   * Write only if the key's revision (see `getWithRevision`) equals this. 0 requires that the key not exist.
   */
  readonly ifRevision?: number;
  /** Write only if the key's current value equals this. */
  readonly ifValue?: Value;
}

export interface SetConditions extends Conditions, RedisSetOptions {
  /** Set the key only if it does not exist (NX). */
  readonly ifAbsent?: boolean;
  /** Set the key only if it already exists (XX). */
  readonly ifPresent?: boolean;
  /** The key's TTL in milliseconds: 60_000 is one minute. By default, the key does not expire. */
  readonly ttl?: number;
  /** Keeps the key's existing TTL. */
  readonly keepTtl?: boolean;
}

/** A value with the revision of the write that set it. */
export interface Revised<T> {
  readonly value: T;
  readonly revision: number;
}

export type Bulk = string | Buffer;

export function get<T extends Bulk>(key: Key, bulkForm: BulkForm): Command<T | null> {
  return { kind: "read", words: ["GET", key], bulkForm, convert: bulk<T> };
}

export function getWithRevision<T extends Bulk>(key: Key, bulkForm: BulkForm): Command<Revised<T> | null> {
  return { kind: "read", words: ["GETREV", key], bulkForm, convert: revised<T>, revisionIn: revisionSeen };
}

export function getMany<T extends Bulk>(keys: readonly Key[], bulkForm: BulkForm): Command<(T | null)[]> {
  return { kind: "read", words: ["MGET", ...keys], bulkForm, convert: (reply) => list(reply).map(bulk<T>) };
}

export function set(key: Key, value: Value, options: SetConditions): Command<boolean | number | null> {
  const words: RequestArgument[] = ["SET", key, value];
  const isRevised = appendOptions(words, options, setWords);
  const takes = optionsOfSet;
  if (!isRevised) return { kind: "write", words, takes, convert: isDone };
  return { kind: "write", words, takes, convert: revisionOrNull, revisionIn: numberOr0 };
}

/** Builds a SET without options. This is the most frequent call, so it has a fast path. */
export function setPlain(key: Key, value: Value): Command<boolean> {
  return { kind: "write", words: ["SET", key, value], convert: isDone };
}

export function setMany(entries: Iterable<readonly [Key, Value]>): Command<void> {
  return { kind: "write", words: ["MSET", ...[...entries].flat()], convert: nothing };
}

export function remove(key: Key, options: Conditions): Command<boolean> {
  const words: RequestArgument[] = ["DEL", key];
  appendOptions(words, options, deleteWords);
  if (words.length > 2) words[0] = "DELEX";
  return { kind: "write", words, takes: optionsOfDelete, convert: isSome };
}

export function removeMany(keys: readonly Key[]): Command<number> {
  return { kind: "write", words: ["DEL", ...keys], convert: whole };
}

export function exists(key: Key): Command<boolean> {
  return { kind: "read", words: ["EXISTS", key], convert: isSome };
}

export function increment(key: Key, by: number | bigint): Command<number> {
  return { kind: "write", words: by === 1 ? ["INCR", key] : ["INCRBY", key, by], convert: counted };
}

export function append(key: Key, value: Value): Command<number> {
  return { kind: "write", words: ["APPEND", key, value], convert: whole };
}

export function expire(key: Key, ttlMs: number): Command<boolean> {
  return { kind: "write", words: ["PEXPIRE", key, ttlMs], convert: isSome };
}

export function persist(key: Key): Command<boolean> {
  return { kind: "write", words: ["PERSIST", key], convert: isSome };
}

export function ttl(key: Key): Command<number | null> {
  return { kind: "read", words: ["PTTL", key], convert: remaining };
}

export function evaluate<T>(script: Script<T>, keys: readonly Key[], args: readonly Value[]): Command<T> {
  const suffix = script.readOnly ? "_RO" : "";
  const parameters = [keys.length, ...keys, ...args];
  return {
    kind: script.readOnly ? "read" : "write",
    words: [`EVAL${suffix}`, script.source, ...parameters],
    cachedWords: [`EVALSHA${suffix}`, script.sha1, ...parameters],
    runsScript: true,
    takes: optionsOfEval,
    bulkForm: script.as,
    convert: (reply) => script.resultOf(reply),
  };
}

/** Converts the reply of EXEC: one result for each command. Throws if one of the commands failed. */
export function results(reply: Reply, commands: readonly Command<unknown>[]): unknown[] {
  const values = list(reply);
  const at = values.findIndex((value) => value instanceof ReplyError);
  if (at >= 0) {
    const { words } = commands[at]!;
    const error = new ReplyError(withoutValues((values[at] as ReplyError).message, words));
    const text = `command ${at + 1} of the transaction failed, the others were executed: ${error.message}`;
    throw commandError(
      new KvClientError(error.code, text, "yes", { cause: answeredError(error, false) }),
      words,
    );
  }
  return commands.map((command, i) =>
    resultOf(command, command.bulkForm === "bytes" ? values[i]! : inText(values[i]!)),
  );
}

/** Converts the reply to one command of a transaction. An error names that command. */
export function resultOf<T>(command: Command<T>, reply: Reply): T {
  try {
    return command.convert(reply);
  } catch (error) {
    throw commandError(error, command.words);
  }
}

/**
 * Recursively converts Buffers to strings. This is needed in a transaction: if any of its commands asks for
 * bytes, the whole EXEC reply is decoded as bytes.
 */
function inText(reply: Reply): Reply {
  if (Buffer.isBuffer(reply)) return reply.toString();
  if (reply instanceof Map) return new Map([...reply].map(([key, value]) => [inText(key), inText(value)]));
  if (reply instanceof Set) return new Set([...reply].map(inText));
  return Array.isArray(reply) ? reply.map(inText) : reply;
}

/** Returns the highest revision in an EXEC reply, or 0 if there is none. */
export function lastRevision(reply: Reply, commands: readonly Command<unknown>[]): number {
  if (!Array.isArray(reply)) return 0;
  return commands.reduce((last, { revisionIn }, i) => Math.max(last, revisionIn?.(reply[i]!) ?? 0), 0);
}

export function bulk<T extends Bulk>(reply: Reply): T | null {
  if (reply === null || typeof reply === "string" || Buffer.isBuffer(reply)) return reply as T | null;
  throw unexpected(reply);
}

export function revised<T extends Bulk>(reply: Reply): Revised<T> | null {
  if (reply === null) return null;
  const [value, revision] = list(reply);
  return { value: value as T, revision: whole(revision!) };
}

/** Returns the revision in a GETREV reply, or 0 if there is none. */
export function revisionSeen(reply: Reply): number {
  return Array.isArray(reply) ? numberOr0(reply[1]!) : 0;
}

export function numberOr0(reply: Reply): number {
  return typeof reply === "number" ? reply : 0;
}

export function list(reply: Reply): readonly Reply[] {
  if (Array.isArray(reply)) return reply;
  throw unexpected(reply);
}

export function whole(reply: Reply): number {
  if (typeof reply === "number") return reply;
  throw unexpected(reply);
}

/**
 * Converts a counter's new value. Throws if it is too large for a JavaScript number, even though the counter
 * has been changed.
 */
export function counted(reply: Reply): number {
  if (typeof reply !== "bigint") return whole(reply);
  throw new KvClientError(
    "ERR",
    "the counter was changed, but exceeds the safe integer range: read it with get",
    "yes",
  );
}

export function revisionOrNull(reply: Reply): number | null {
  return reply === null ? null : whole(reply);
}

export function isDone(reply: Reply): boolean {
  return reply !== null;
}

export function isSome(reply: Reply): boolean {
  return reply !== null && whole(reply) > 0;
}

function nothing(): void {}

/** Converts the reply of PTTL, which is -2 for no such key and -1 for a key that does not expire. */
export function remaining(reply: Reply): number | null {
  const ms = whole(reply);
  return ms === -2 ? null : ms === -1 ? Number.POSITIVE_INFINITY : ms;
}

function unexpected(reply: Reply): KvClientError {
  return new KvClientError(
    "BROKEN",
    `unexpected reply of type ${Array.isArray(reply) ? "array" : typeof reply}: check that the address belongs to kvorum or Redis`,
    "maybe",
  );
}
