import { copyBytes } from "../../../base/words.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { importScript } from "../../../protocol/commands/import-script.ts";
import { maySpread, shardScopeOf } from "../../../protocol/commands/sharding.ts";
import { SlotSpan, slotOfPattern } from "../../../protocol/commands/slot-span.ts";
import { commandOf, commands, execCommand } from "../../../protocol/commands/table.ts";
import { keySlot } from "../../../protocol/key-slot.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import type { Waiters } from "../waiters/waiters.ts";
import type { Ownership } from "./ownership.ts";
import { RecentSpans } from "./recent-spans.ts";

/** An example of a command that a split would break. */
export interface Conflict {
  /**
   *     keys       its keys would be in different shards
   *     allKeys    it needs all shards, and is part of a script or transaction
   *     database   it needs an unsplit database
   */
  readonly kind: "keys" | "allKeys" | "database";
  readonly command: string;
  /** The two keys, or the command that contains this one; "" if there is nothing to add. */
  readonly detail: string;
  /** When it was executed, in Unix ms. */
  readonly atMs: number;
}

export interface UsageSource {
  readonly context: ApplyContext;
  readonly waiters: Waiters;
  readonly etcdDatabase: number;
}

/**
 * Records which slots this member's commands use together, for the checks before a split. It is local, and has no
 * effect on any result. A script or transaction is one unit, from `begin` to `end`.
 */
export class Usage {
  /** The wall-clock time, since the time of the log stands still without writes. */
  wallMs = 0;
  /** Whether the member may be applying old log entries, whose commands get the time of their entry. */
  isCatchingUp = true;
  readonly #source: UsageSource;
  readonly #shard: { readonly ownership: Ownership };
  readonly #span = new NamedSpan();
  /** By command ID. */
  readonly #spans = new Map<number, RecentSpans>();
  readonly #others = new Map<number, Conflict>();
  /** The outermost command of the open unit, and the number of open units. */
  #unit: Command = execCommand;
  #depth = 0;
  #skipsKeys = false;

  constructor(source: UsageSource, shard: { readonly ownership: Ownership }) {
    this.#source = source;
    this.#shard = shard;
  }

  /** Called for every command that is executed. */
  observe(command: Command, args: Arguments, db: number): void {
    if (this.#depth === 0) {
      if (!mayConflictById[command.id]) return;
      this.#begin(command);
      this.#add(command, args, db);
      this.end();
    } else if (db !== 0 || !usesOneKeyById[command.id]) this.#add(command, args, db);
    else if (!this.#skipsKeys) this.#span.addKey(args, 1);
  }

  /** `item` is the result of `encodeTransaction`. */
  beginTransaction(item: Arguments): void {
    this.#begin(execCommand);
    for (let at = 2, end = 2 + 3 * Number(item.integer(1)); at < end; at += 3)
      if (item.is(at, "0")) this.#span.addKey(item, at + 1);
      else this.#span.add(0, otherDatabase);
  }

  /** `keyCount` is the number of declared keys, which follow it in `args`. */
  beginScript(command: Command, args: Arguments, db: number, keyCount: number): void {
    this.#begin(command);
    // An import regroups its batches after a split.
    if (this.#depth === 1 && args.lengthOf(1) === importScript.length)
      this.#skipsKeys ||= args.text(1) === importScript;
    if (db !== 0) this.#add(command, args, db);
    else if (!this.#skipsKeys) for (let i = 0; i < keyCount; i++) this.#span.addKey(args, firstScriptKey + i);
    if (this.#span.isEmpty) this.#span.add(this.#shard.ownership.first, "no declared keys");
  }

  end(): void {
    const span = this.#span;
    if (--this.#depth > 0 || this.#skipsKeys || span.min >= span.max) return;
    const { id } = this.#unit;
    if (!this.#spans.has(id)) this.#spans.set(id, new RecentSpans());
    this.#spans.get(id)!.add(span, this.#shard.ownership, this.#nowMs);
  }

  /** Returns the latest conflict of each command since `sinceMs`. `breaks` gets the lowest and highest slot of a unit. */
  conflicts(sinceMs: number, breaks: (min: number, max: number) => boolean): Conflict[] {
    // A command may have been blocked for longer than it is remembered.
    for (const { args, db, firstKey, endKey } of this.#source.waiters.all())
      if (endKey - firstKey > 1) this.observe(commandOf(args), args, db);
    const found = [...this.#others.values()];
    for (const [id, spans] of this.#spans) {
      const use = spans.latest(breaks);
      if (use) found.push({ kind: "keys", command: nameOf(commands[id]!), detail: use.keys, atMs: use.atMs });
    }
    return found.filter(({ atMs }) => atMs >= sinceMs);
  }

  get #nowMs(): number {
    const { now, wallAheadMs } = this.#source.context;
    return Math.max(this.isCatchingUp && this.#unit.isLogged ? 0 : this.wallMs, now + wallAheadMs);
  }

  #begin(command: Command): void {
    if (this.#depth++ > 0) return;
    this.#unit = command;
    this.#span.clear();
    this.#skipsKeys = this.#spans.get(command.id)?.skipsNext(this.#nowMs) === true;
  }

  #add(command: Command, args: Arguments, db: number): void {
    const { sharding } = command;
    if (
      mayNeedDatabaseById[command.id] &&
      sharding.needsUnsplitDatabase!(args, db, this.#source.etcdDatabase)
    )
      this.#note("database", command);
    const scope = shardScopeOf(command, db);
    if (scope === "keys") {
      if (!this.#skipsKeys) this.#span.addCommand(command, args);
    } else if (scope === "home") this.#span.add(0, otherDatabase);
    else if (scope === "shards" && !sharding.repeatsAfterExec) {
      const slot = this.#unit === execCommand ? -1 : slotOfPattern(command, args);
      if (slot >= 0) this.#span.add(slot);
      else this.#note("allKeys", command);
    }
    // A transaction with a command such as CLIENT SETNAME cannot be forwarded.
    if (command.route === "local" && sharding.scope !== "any" && this.#unit === execCommand)
      this.#span.add(this.#shard.ownership.first, nameOf(command));
  }

  #note(kind: Conflict["kind"], command: Command): void {
    const atMs = this.#nowMs;
    if (this.#others.get(command.id)?.atMs === atMs) return;
    const detail = command === this.#unit ? "" : nameOf(this.#unit);
    this.#others.set(command.id, { kind, command: nameOf(command), detail, atMs });
  }
}

/** A span that remembers the cause of its lowest and of its highest slot. */
class NamedSpan extends SlotSpan {
  #lowest = new Cause();
  #highest = new Cause();

  get keys(): string {
    return `${this.#lowest} and ${this.#highest}`;
  }

  override add(slot: number, label = "a key pattern"): void {
    const cause = this.#extend(slot);
    if (cause !== undefined) cause.label = label;
  }

  override addCommand(command: Command, args: Arguments): this {
    if (!hasFixedKeysById[command.id]) return super.addCommand(command, args);
    const { firstKey, lastKey, keyStep } = command;
    const last = lastKey < 0 ? args.count + lastKey : Math.min(lastKey, args.count - 1);
    for (let at = firstKey; at <= last; at += keyStep) this.addKey(args, at);
    return this;
  }

  override addKey({ bytes, start, end }: Arguments, at: number): void {
    const from = start[at]!;
    const to = end[at]!;
    if (!this.isEmpty && this.#lowest.hasSlotOf(bytes, from, to)) return;
    this.#extend(keySlot(bytes, from, to))?.setKey(bytes, from, to);
  }

  /** Adds a slot, and returns the cause to set if it is a new end of the span. A single slot has only `#lowest`. */
  #extend(slot: number): Cause | undefined {
    const { min, max } = this;
    super.add(slot);
    if (slot >= min) return slot > max ? this.#highest : undefined;
    if (min === max) [this.#lowest, this.#highest] = [this.#highest, this.#lowest];
    return this.#lowest;
  }
}

/** A label, or the beginning of a key. The key is copied, because a script reuses the memory of its arguments. */
class Cause {
  label = "";
  readonly #key = Buffer.alloc(shownKeyBytes);
  #length = 0;

  setKey(bytes: Buffer, from: number, to: number): void {
    this.label = "";
    this.#length = to - from;
    copyBytes(bytes, from, Math.min(to, from + shownKeyBytes), this.#key, 0);
  }

  /** Whether a key equals this one up to the end of its hash tag. This is faster than hashing it. */
  hasSlotOf(bytes: Buffer, from: number, to: number): boolean {
    if (this.label !== "") return false;
    const key = this.#key;
    const length = Math.min(this.#length, to - from, shownKeyBytes);
    for (let i = 0, open = -1; i < length; i++) {
      const byte = key[i];
      if (byte !== bytes[from + i]) return false;
      if (byte === openBrace && open < 0) open = i;
      else if (byte === closeBrace && open >= 0) return i > open + 1;
    }
    return length === this.#length && length === to - from;
  }

  toString(): string {
    if (this.label !== "") return this.label;
    const text = this.#key
      .toString("latin1", 0, Math.min(this.#length, shownKeyBytes))
      .replace(/[^!-~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
    return `"${text}${this.#length > shownKeyBytes ? "..." : ""}"`;
  }
}

const openBrace = 123;
const closeBrace = 125;
const firstScriptKey = 3;
const shownKeyBytes = 48;
const otherDatabase = "another database";

function nameOf(command: Command): string {
  return command === execCommand ? "MULTI" : command.fullName.replace("|", " ").toUpperCase();
}

/**
 * Commands that may need an unsplit database. Reads of leases and locks do not count, because the dashboard sends
 * them. Nor does ETCD, which includes the remedies: KVORUM SPLITTABLE finds watches and etcd clients by their data.
 */
const mayNeedDatabaseById: readonly boolean[] = commands.map(
  ({ sharding, isEtcdRequest, isWrite, reaches }) =>
    sharding.needsUnsplitDatabase !== undefined && !isEtcdRequest && (isWrite || reaches === "range"),
);

/** Commands that a split can break outside of scripts and transactions. */
const mayConflictById: readonly boolean[] = commands.map((command) => {
  const { id, firstKey, lastKey, flags, script, isInternal } = command;
  const hasSeveralKeys = firstKey !== lastKey || flags.includes("movablekeys");
  return (
    mayNeedDatabaseById[id]! || (hasSeveralKeys && !maySpread(command) && script === undefined && !isInternal)
  );
});

const hasFixedKeysById: readonly boolean[] = commands.map(
  ({ firstKey, flags }) => firstKey > 0 && !flags.includes("movablekeys"),
);

/** Commands that in database 0 add only their first argument to a unit. Most commands of scripts qualify. */
const usesOneKeyById: readonly boolean[] = commands.map(
  ({ id, isPlain, sharding }) => isPlain && sharding.scope === "keys" && !mayNeedDatabaseById[id],
);
