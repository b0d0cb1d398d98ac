import { UsageError } from "../../base/errors.ts";
import { Glob } from "../../base/glob.ts";
import { ProtobufError, ProtobufReader } from "../../base/protobuf.ts";
import { EtcdFault } from "../../engine/etcd/fault.ts";
import { type Operation, readDelete, readPut, readTransaction } from "../../engine/etcd/requests.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import { findResolved } from "../../protocol/commands/table.ts";

type Words = readonly Buffer[];

/** A key, or a range of keys as in the etcd API. */
interface Keys {
  readonly key: Buffer;
  readonly rangeEnd?: Buffer | undefined;
}

type EtcdWrite = Extract<Operation, { kind: "put" | "delete" }>;

/** Selects the logged commands that have one of some names, and that may change one of some keys. */
export class CommandFilter {
  readonly #names: readonly string[];
  readonly #patterns: readonly KeyPattern[];

  /** An empty list matches everything. Throws UsageError for an unknown command. */
  constructor(names: readonly string[], patterns: readonly string[]) {
    this.#names = names.map((name) => {
      const command = lookUp(
        name
          .trim()
          .split(/[ |]+/)
          .map((word) => Buffer.from(word)),
      );
      if (command === undefined)
        throw new UsageError(`--command: there is no command ${JSON.stringify(name)}`);
      return command.fullName;
    });
    this.#patterns = patterns.map((pattern) => new KeyPattern(pattern));
  }

  matches(logged: Words): boolean {
    const words = sentWords(logged);
    const command = lookUp(words);
    if (command === undefined) return false;
    if (this.#names.length > 0 && !namesOf(command, words).some((name) => this.#names.includes(name)))
      return false;
    if (this.#patterns.length === 0 || changesAllKeys(command)) return true;
    return keysOf(command, words).some((keys) => this.#patterns.some((pattern) => pattern.matches(keys)));
  }
}

/** Returns the command that a client sent, without the prefixes that sessions and members add to it. */
export function sentWords(words: Words): Words {
  if (lookUp(words)?.prefix === undefined) return words;
  return words.slice(findResolved(encodeArguments(words))!.innerAt);
}

/** Whether a command empties or replaces a whole database. */
function changesAllKeys({ flushes, namesDatabase, firstKey }: Command): boolean {
  return flushes !== undefined || (namesDatabase === true && firstKey === 0);
}

/** Returns the definition of a command or subcommand. */
export function lookUp(words: Words): Command | undefined {
  return findResolved(encodeArguments(words.slice(0, 2)));
}

/** Returns a command's own names, and those of the commands that it stands for or that its script calls. */
function namesOf({ fullName }: Command, words: Words): string[] {
  const calls = fullName === "eval" ? String(words[1]).matchAll(/call\s*\(\s*["'](\w+)/g) : [];
  return [
    fullName,
    fullName.split("|")[0]!,
    ...Array.from(calls, (call) => call[1]!.toLowerCase()),
    ...etcdWritesOf(fullName, words).flatMap(({ kind }) =>
      kind === "put" ? ["set", "etcd|put"] : ["del", "etcd|deleterange"],
    ),
  ];
}

function keysOf(command: Command, words: Words): Keys[] {
  const args = encodeArguments(words);
  const keys = keySpecsOf(command)
    .flatMap((spec) => keyPositions(spec, args, 0) ?? [])
    .flatMap((at) => words.slice(at, at + 1));
  return [
    ...keys.map((key) => ({ key })),
    ...etcdWritesOf(command.fullName, words).map(({ request }) => request),
  ];
}

function etcdWritesOf(name: string, [, , request]: Words): EtcdWrite[] {
  if (!name.startsWith("etcd|") || request === undefined) return [];
  const reader = new ProtobufReader().open(request, 0, request.length);
  try {
    if (name === "etcd|put") return [{ kind: "put", request: readPut(reader) }];
    if (name === "etcd|deleterange") return [{ kind: "delete", request: readDelete(reader) }];
    return name.startsWith("etcd|txn")
      ? writesIn({ kind: "transaction", request: readTransaction(reader) })
      : [];
  } catch (error) {
    // An invalid request is logged too, but changes nothing.
    if (error instanceof EtcdFault || error instanceof ProtobufError) return [];
    throw error;
  }
}

function writesIn(operation: Operation): EtcdWrite[] {
  if (operation.kind !== "transaction") return operation.kind === "range" ? [] : [operation];
  return [...operation.request.success, ...operation.request.failure].flatMap(writesIn);
}

/** A key, or a pattern as in KEYS. */
class KeyPattern {
  readonly #bytes: Buffer;
  readonly #glob: Glob;
  /** The bytes with which all matching keys start. */
  readonly #prefix: Buffer;

  constructor(pattern: string) {
    this.#bytes = Buffer.from(pattern);
    this.#glob = new Glob(this.#bytes);
    this.#prefix = Buffer.from(pattern.split(/[*?[\\]/)[0]!);
  }

  /** A range matches if it contains the key, or any key with the pattern's prefix. */
  matches({ key, rangeEnd }: Keys): boolean {
    if (rangeEnd === undefined) return key.equals(this.#bytes) || this.#glob.matches(key, 0, key.length);
    const prefix = this.#prefix;
    const start = this.#glob.isPlain ? key : key.subarray(0, prefix.length);
    const isUnbounded = rangeEnd.length === 1 && rangeEnd[0] === 0;
    return start.compare(prefix) <= 0 && (isUnbounded || prefix.compare(rangeEnd) < 0);
  }
}
