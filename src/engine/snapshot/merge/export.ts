import { limits } from "../../../base/limits.ts";
import type { Change } from "../../state/changes.ts";
import { sessionLength, writeSession } from "../../state/sessions/session-chunk.ts";
import type { State } from "../../state/state.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
import { BatchWriter, type FinalState, operations } from "./batch.ts";
import { KeyExporter } from "./key-exporter.ts";
import { rebaseDeadline } from "./rebase.ts";

const hashBits = 31;
/** The expected keys in a range of hashes, at most. They are neighbors in the target's index too. */
const keysPerRange = 4;
/** The cost of visiting a key, as an equivalent number of bytes. */
const keyCost = 16;
/** The memory of an entry in the set of changed keys, without the key. */
const changedKeyBytes = 64;

/**
 * Reads the data of a shard for a merge while writes continue. The first round covers everything, and each
 * further round what has changed since. It is local to one member and changes nothing.
 */
export class ShardExport {
  /** The largest key of the last round, if one has filled a whole batch. */
  largestKey: { readonly key: Buffer; readonly bytes: number } | undefined;
  readonly #state: State;
  readonly #keyspace: Keyspace;
  readonly #offsetMs: number;
  readonly #batch = new BatchWriter();
  readonly #keys: KeyExporter;
  readonly #stopListening: () => void;
  /**
   * The first round divides the hashes into 2^`#rangeBits` ranges, and visits them in bit-reversed order. In
   * ascending order, all keys would collide in one part of the target's index.
   */
  readonly #rangeBits: number;
  /** The number of visited ranges. */
  #cursor = 0;
  /** The keys in visited ranges that must be written again, as latin1 text, oldest change first. */
  readonly #changed = new Set<string>();
  #changedBytes = 0;
  #takenBytes = 0;
  /** The written version of each session, and the digests of the written scripts. */
  readonly #sessions = new WeakMap<object, string>();
  readonly #scripts = new Set<string>();

  /** `offsetMs` is the target's cluster time minus this shard's. */
  constructor(state: State, offsetMs: number) {
    this.#state = state;
    this.#keyspace = state.keyspaces[0]!;
    this.#offsetMs = offsetMs;
    this.#rangeBits = 32 - Math.clz32(this.#keyspace.records / keysPerRange);
    this.#keys = new KeyExporter(state, this.#batch, offsetMs);
    this.#stopListening = state.changes.listen((changes) => {
      for (const change of changes) this.#track(change);
    });
  }

  /** The fraction of the first round that is done. */
  get progress(): number {
    return this.#cursor / 2 ** this.#rangeBits;
  }

  /** Whether a flush or a snapshot has replaced all keys. The export must not continue then. */
  get isOutdated(): boolean {
    return this.#state.keyspaces[0] !== this.#keyspace;
  }

  /** Whether too many keys have changed to track them. The export must not continue then. */
  get hasOverflowed(): boolean {
    return this.#changedBytes > limits.mergeChangedBytesMax;
  }

  /** Whether a write is half applied. The next batch must wait for its end. */
  get mustWait(): boolean {
    return this.#state.isWritingInSlices;
  }

  /** Yields the batches of one round. The last round must begin after the shard was frozen. */
  *round(isLast: boolean): Generator<Buffer, void> {
    this.largestKey = undefined;
    const keys = this.progress < 1 ? this.#writeAll() : this.#writeChanged(this.#changed.size);
    for (const steps of [keys, this.#writeScripts(), this.#writeSessions()])
      for (const _ of steps) yield this.#take();
    if (isLast) this.#writeFinalState();
    if (!this.#batch.isEmpty) yield this.#take();
  }

  close(): void {
    this.#stopListening();
    this.#keys.close();
  }

  #take(): Buffer {
    this.#takenBytes += this.#batch.end;
    return this.#batch.take(this.#state.revision);
  }

  #track({ db, key }: Change): void {
    if (db !== 0 || key === undefined || this.hasOverflowed) return;
    const range = this.#keyspace.hashElement(key, 0, key.length) >>> (hashBits - this.#rangeBits);
    if (reverseBits(range, this.#rangeBits) >= this.#cursor) return;
    const { size } = this.#changed;
    if (this.#changed.add(key.toString("latin1")).size > size)
      this.#changedBytes += changedKeyBytes + key.length;
  }

  *#writeAll(): Generator<void, void> {
    while (this.progress < 1) {
      this.#batch.extraCost += keysPerRange * keyCost;
      for (const key of this.#keysIn(reverseBits(this.#cursor++, this.#rangeBits))) yield* this.#write(key);
      const { size } = this.#changed;
      // The target keeps each expired key until it learns of its removal.
      if (this.#changedBytes > limits.mergeChangedBytesMax / 4 || size > limits.mergeDeferredKeysMax / 2)
        yield* this.#writeChanged(size);
      if (this.#batch.isFull) yield;
    }
  }

  #keysIn(range: number): Buffer[] {
    const keyspace = this.#keyspace;
    const width = 2 ** (hashBits - this.#rangeBits);
    const end = (range + 1) * width;
    const keys: Buffer[] = [];
    for (let next = end - width; next >= 0 && next < end;)
      next = keyspace.walk(next, keysPerRange, (handle, hash) => {
        if (hash < end && !this.#state.shard.isForeign(keyspace, handle))
          keys.push(readKeyOf(keyspace.arena, handle, span).copy());
      });
    return keys;
  }

  *#writeChanged(count: number): Generator<void, void> {
    let left = count;
    for (const name of this.#changed) {
      if (left-- === 0) return;
      this.#changed.delete(name);
      this.#changedBytes -= changedKeyBytes + name.length;
      yield* this.#write(Buffer.from(name, "latin1"));
    }
  }

  *#write(key: Buffer): Generator<void, void> {
    const before = this.#takenBytes + this.#batch.end;
    yield* this.#keys.write(key);
    const bytes = this.#takenBytes + this.#batch.end - before;
    if (bytes > (this.largestKey?.bytes ?? limits.mergePartBytes)) this.largestKey = { key, bytes };
    if (this.#batch.isFull) yield;
  }

  *#writeScripts(): Generator<void, void> {
    const { scripts } = this.#state;
    for (const [name, { isLoaded }] of [...scripts.all()]) {
      const header = String.fromCharCode(Number(isLoaded)) + name;
      if (this.#scripts.has(header) || !scripts.has(name)) continue;
      this.#scripts.add(header);
      this.#batch.begin(operations.script);
      this.#batch.append(Buffer.from(header + scripts.textOf(name), "latin1"));
      if (this.#batch.isFull) yield;
    }
  }

  *#writeSessions(): Generator<void, void> {
    const { sessions, users } = this.#state;
    const batch = this.#batch;
    for (const session of [...sessions.all()]) {
      const version = `${session.low} ${session.replies.size} ${session.deadline}`;
      if (this.#sessions.get(session) === version || !sessions.has(session.id)) continue;
      this.#sessions.set(session, version);
      batch.begin(operations.session);
      const at = batch.extend(sessionLength(session));
      writeSession(batch.bytes, at, session, rebaseDeadline(session.deadline, this.#offsetMs));
      batch.append(Buffer.from(users.sessionOwners.find(session.id) ?? "", "latin1"));
      if (batch.isFull) yield;
    }
  }

  #writeFinalState(): void {
    const { ownership, locations, sessionSlots } = this.#state.shard;
    const sessions = [...this.#state.sessions.all()].map(({ id }): FinalState["sessions"][number] => {
      const slots = sessionSlots.get(id);
      return slots === undefined ? [id] : [id, slots];
    });
    const final: FinalState = { ownership, locations, sessions };
    this.#batch.begin(operations.finish);
    this.#batch.append(Buffer.from(JSON.stringify(final)));
  }
}

function reverseBits(value: number, bits: number): number {
  let reversed = 0;
  for (let bit = 0; bit < bits; bit++) reversed = (reversed << 1) | ((value >>> bit) & 1);
  return reversed;
}

const span = new Span();
