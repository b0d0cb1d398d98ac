import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { ValueSink } from "../../rdb/value.ts";
import type { SendCommand } from "../cluster-keys.ts";
import { problemOf } from "../compare.ts";
import { additionsOf } from "../key-writer.ts";
import { readValue, tooLarge } from "../read-value.ts";
import { readStreamState } from "../stream-pages.ts";
import { isSameStreamState } from "../stream-state.ts";
import { applyEdit, batchesOf, editOf, type Words } from "./atomic-edit.ts";
import { listEditOf } from "./list-patch.ts";
import { Sequence } from "./sequence.ts";
import { streamEditOf } from "./stream-patch.ts";

const removals = { hash: "HDEL", set: "SREM", zset: "ZREM" } as const;
type Kind = keyof typeof removals;
type SequenceKind = "list" | "stream";
/** The estimated memory of an element, excluding its characters. */
const elementBytes = 120;
/** A changing collection up to this MEMORY USAGE is read with DUMP, which is much faster than reading pages. */
const dumpedBytesMax = 33_554_432; // 32 MiB

interface Element {
  /** A field's value, or "". Like names, it is latin1 text. */
  readonly value: string;
  /** A member's score or a field's expiry time, or 0. */
  readonly number: number;
  /** The last read of the source that has returned the element. */
  read: number;
}

type OnElement = (name: string, value: string, number: number) => void;

class CachedElements extends Map<string, Element> {
  bytes = 0;
  reads = 0;
  /** The contents of a list or stream, for which the map is empty. */
  sequence: Sequence | undefined;
}

interface Patch {
  readonly db: number;
  readonly key: Buffer;
  /** The key's expiry time in the source, or -1. */
  readonly deadline: number;
  readonly source: SendCommand;
  readonly destination: SendCommand;
}

/** Updates large collections in place, with one script that writes only the elements that differ. */
export class CollectionPatcher {
  /** The elements that the destination has, by key, least recently used first. This saves reading them again. */
  readonly #cache = new Map<string, CachedElements>();
  /** The keys whose elements have exceeded the memory limit. */
  readonly #oversized = new Set<string>();
  /** The memory of all elements, whether cached or in use. */
  #bytes = 0;

  /** Resolves with undefined if the key must be copied whole instead. That copy reports any lasting error. */
  patch(patch: Patch): Promise<"copied" | "same" | undefined> {
    return this.#withElements(patch, (elements) => this.#update(patch, elements));
  }

  /** Caches a collection that was just copied whole, so that the finish need not read it from the destination. */
  async preload(patch: Patch): Promise<void> {
    const { key, destination } = patch;
    await this.#withElements(patch, async (elements) => {
      const kind = String(await destination(["TYPE", key]));
      // A larger collection could displace all others.
      if (!isCollection(kind) || !(await canDump(destination, key))) return undefined;
      await this.#load(patch, kind, elements);
      return elements;
    });
  }

  /** Runs `work` on the cached elements of a key. Discards them unless it has a result. */
  async #withElements<T>(
    patch: Patch,
    work: (elements: CachedElements) => Promise<T>,
  ): Promise<T | undefined> {
    const id = idOf(patch.db, patch.key);
    if (this.#oversized.has(id)) return undefined;
    const elements = this.#cache.get(id) ?? new CachedElements();
    this.#cache.delete(id);
    try {
      const action = await work(elements);
      if (action !== undefined) this.#cache.set(id, elements);
      return action;
    } catch (error) {
      problemOf(error);
      if (elements.bytes > limits.followedElementsBytesMax) this.#oversized.add(id);
      return undefined;
    } finally {
      if (!this.#cache.has(id)) this.#bytes -= elements.bytes;
    }
  }

  /** Call this when a key is written or deleted in another way. */
  forget(db: number, key: Buffer): void {
    if (this.#cache.size > 0) this.#evict(idOf(db, key));
  }

  async #update(patch: Patch, elements: CachedElements): Promise<"copied" | "same" | undefined> {
    const { key, deadline, source, destination } = patch;
    const kind = String(await source(["TYPE", key]));
    if (!isCollection(kind) || String(await destination(["TYPE", key])) !== kind) return undefined;
    const oldDeadline = Number(await destination(["PEXPIRETIME", key]));
    const isCached = elements.bytes > 0;
    if (!isCached) await this.#load(patch, kind, elements);
    const edit =
      kind === "list" || kind === "stream"
        ? await this.#sequenceEdit(patch, kind, elements)
        : await this.#elementsEdit(patch, kind, elements, isCached);
    if (edit === undefined) return undefined;
    if (edit.length === 0 && deadline === oldDeadline)
      return (await destination(["PEXPIRETIME", key])) === deadline ? "same" : undefined;
    // An unchanged TTL is set too, because a collection loses it if the edit empties it for a moment.
    if (deadline >= 0) edit.push(["PEXPIREAT", key, deadline]);
    else if (oldDeadline >= 0) edit.push(["PERSIST", key]);
    if (!(await applyEdit(destination, key, oldDeadline, edit))) return undefined;
    // Servers differ in how stream commands update the counters.
    const state = elements.sequence?.state;
    return state === undefined || isSameStreamState(state, await readStreamState(destination, key))
      ? "copied"
      : undefined;
  }

  /** Reads the destination's collection into the empty `elements`. */
  async #load(
    { key, destination }: Patch,
    kind: Kind | SequenceKind,
    elements: CachedElements,
  ): Promise<void> {
    if (kind === "list" || kind === "stream")
      elements.sequence = await this.#readSequence(destination, key, kind, elements);
    else {
      const add: OnElement = (name, value, number) => this.#set(elements, name, { value, number, read: 0 });
      await readValue(tooLarge, destination, key, sinkOf(kind, add));
    }
  }

  /** Makes `elements` equal to the source. Resolves with the same edit for the destination, if there is one. */
  async #sequenceEdit(
    { key, source, destination }: Patch,
    kind: SequenceKind,
    elements: CachedElements,
  ): Promise<Words[] | undefined> {
    const old = elements.sequence;
    if (old === undefined) return undefined;
    const oldBytes = elements.bytes;
    const wanted = await this.#readSequence(source, key, kind, elements);
    elements.sequence = wanted;
    this.#reserve(elements, -oldBytes);
    return kind === "list"
      ? listEditOf(key, old.items, wanted.items)
      : streamEditOf(key, old, await readStreamState(destination, key), wanted);
  }

  async #readSequence(
    ask: SendCommand,
    key: Buffer,
    kind: SequenceKind,
    elements: CachedElements,
  ): Promise<Sequence> {
    const sequence = new Sequence(kind, (bytes) => this.#reserve(elements, elementBytes + bytes));
    await readValue((await canDump(ask, key)) ? await ask(["DUMP", key]) : tooLarge, ask, key, sequence);
    return sequence;
  }

  /** Like `#sequenceEdit`, for a hash, set or sorted set. */
  async #elementsEdit(
    { key, source }: Patch,
    kind: Kind,
    elements: CachedElements,
    isCached: boolean,
  ): Promise<Words[] | undefined> {
    const dump = isCached && (await canDump(source, key)) ? await source(["DUMP", key]) : tooLarge;
    const read = ++elements.reads;
    const changed: string[] = [];
    const compare: OnElement = (name, value, number) => {
      const old = elements.get(name);
      if (old?.value === value && old.number === number) old.read = read;
      else {
        this.#set(elements, name, { value, number, read });
        changed.push(name);
      }
    };
    await readValue(dump, source, key, sinkOf(kind, compare));
    const removed: string[] = [];
    for (const [name, element] of elements) if (element.read !== read) removed.push(name);
    for (const name of removed) this.#set(elements, name, undefined);
    return editOf(elementCommandsOf(key, kind, changed, removed, elements));
  }

  /** Replaces or removes an element. Throws `KvorumError` if the memory limit does not allow that. */
  #set(elements: CachedElements, name: string, element: Element | undefined): void {
    const growth = bytesOf(name, element) - bytesOf(name, elements.get(name));
    if (element === undefined) elements.delete(name);
    else elements.set(name, element);
    this.#reserve(elements, growth);
  }

  #reserve(elements: CachedElements, growth: number): void {
    elements.bytes += growth;
    this.#bytes += growth;
    while (this.#bytes > limits.followedElementsBytesMax) {
      const [oldest] = this.#cache.keys();
      if (oldest === undefined) throw new KvorumError("ERR", "the elements exceed their memory limit");
      this.#evict(oldest);
    }
  }

  #evict(id: string): void {
    this.#bytes -= this.#cache.get(id)?.bytes ?? 0;
    this.#cache.delete(id);
  }
}

function isCollection(type: string): type is Kind | SequenceKind {
  return type === "list" || type === "stream" || Object.hasOwn(removals, type);
}

async function canDump(ask: SendCommand, key: Buffer): Promise<boolean> {
  return Number(await ask(["MEMORY", "USAGE", key])) <= dumpedBytesMax;
}

/** Returns a sink for a collection. It throws `KvorumError` for a value of another type. */
function sinkOf(kind: Kind, onElement: OnElement): ValueSink {
  const checkKind = (found: string): void => {
    if (found !== kind) throw new KvorumError("ERR", "the key has another type");
  };
  let field = "";
  return {
    begin: checkKind,
    unknown: checkKind,
    item: (bytes, from, to) => onElement(bytes.toString("latin1", from, to), "", 0),
    member: (bytes, from, to, score) => onElement(bytes.toString("latin1", from, to), "", score),
    field: (bytes, from, to) => (field = bytes.toString("latin1", from, to)),
    value: (bytes, from, to, deadline) => onElement(field, bytes.toString("latin1", from, to), deadline),
    end() {},
  };
}

function* elementCommandsOf(
  key: Buffer,
  kind: Kind,
  changed: readonly string[],
  removed: readonly string[],
  elements: CachedElements,
): Iterable<Words> {
  for (const names of batchesOf(changed)) {
    const texts = kind === "hash" ? names.flatMap((name) => [name, elements.get(name)!.value]) : names;
    const numbers = names.map((name) => elements.get(name)!.number);
    yield* additionsOf(kind, key, texts.map(bufferOf), numbers);
  }
  for (const names of batchesOf(removed)) yield [removals[kind], key, ...names.map(bufferOf)];
}

function bytesOf(name: string, element: Element | undefined): number {
  return element === undefined ? 0 : elementBytes + name.length + element.value.length;
}

function bufferOf(text: string): Buffer {
  return Buffer.from(text, "latin1");
}

function idOf(db: number, key: Buffer): string {
  return `${db} ${key.toString("latin1")}`;
}
