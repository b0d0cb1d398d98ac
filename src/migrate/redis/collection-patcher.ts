import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ValueSink } from "../../rdb/value.ts";
import type { SendCommand } from "../cluster-keys.ts";
import { problemOf } from "../compare.ts";
import { additionsOf, partBytesMax } from "../key-writer.ts";
import { valid } from "../pages.ts";
import { readValue, tooLarge } from "../read-value.ts";
import { patchList } from "./list-patch.ts";
import { Sequence } from "./sequence.ts";
import { StagedEdit } from "./staged-edit.ts";
import { patchStream } from "./stream-patch.ts";

const removals = { hash: "HDEL", set: "SREM", zset: "ZREM" } as const;
type Kind = keyof typeof removals;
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

/** Updates large collections by writing only the elements that differ. The changes to a key appear at once. */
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

  /** Caches a list or stream that was just copied whole, so that the finish need not read it from the destination. */
  async preload(patch: Patch): Promise<void> {
    const { key, destination } = patch;
    await this.#withElements(patch, async (elements) => {
      const kind = String(await destination(["TYPE", key]));
      if ((kind === "list" || kind === "stream") && (await canDump(destination, key)))
        elements.sequence = await this.#readSequence(destination, key, kind, elements);
      return elements.sequence;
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
    const isSequence = kind === "list" || kind === "stream";
    if (!isSequence && !Object.hasOwn(removals, kind)) return undefined;
    const oldDeadline = Math.max(-1, Number(await destination(["PEXPIRETIME", key])));
    const edit = new StagedEdit(destination, key);
    try {
      const differences = isSequence
        ? await this.#patchSequence({ ...patch, destination: edit.ask }, kind, elements)
        : await this.#patchElements(patch, edit, kind as Kind, elements);
      if (differences === undefined) return undefined;
      if (await edit.commit(Math.max(0, deadline))) return "copied";
    } finally {
      await edit.close();
    }
    if ((await destination(["PEXPIRETIME", key])) !== oldDeadline) return undefined;
    if (deadline === oldDeadline) return "same";
    const reply = await destination(deadline < 0 ? ["PERSIST", key] : ["PEXPIREAT", key, deadline]);
    return reply === 1 ? "copied" : undefined;
  }

  async #patchSequence(
    { key, source, destination }: Patch,
    kind: "list" | "stream",
    elements: CachedElements,
  ): Promise<number | undefined> {
    if (String(await destination(["TYPE", key])) !== kind) return undefined;
    const old = elements.sequence ?? (await this.#readSequence(destination, key, kind, elements));
    const oldBytes = elements.bytes;
    const wanted = await this.#readSequence(source, key, kind, elements);
    const differences = await (kind === "list"
      ? patchList(destination, key, old.items, wanted.items)
      : patchStream(destination, key, old, wanted));
    elements.sequence = wanted;
    this.#reserve(elements, -oldBytes);
    return differences;
  }

  async #readSequence(
    ask: SendCommand,
    key: Buffer,
    kind: "list" | "stream",
    elements: CachedElements,
  ): Promise<Sequence> {
    const sequence = new Sequence(kind, (bytes) => this.#reserve(elements, elementBytes + bytes));
    await readValue((await canDump(ask, key)) ? await ask(["DUMP", key]) : tooLarge, ask, key, sequence);
    return sequence;
  }

  async #patchElements(
    patch: Patch,
    edit: StagedEdit,
    kind: Kind,
    elements: CachedElements,
  ): Promise<number | undefined> {
    const { key, source, destination } = patch;
    const fitsDump = await canDump(source, key);
    const oldKind = String(await destination(["TYPE", key]));
    const isCached = elements.bytes > 0;
    // The first copy fills the cache, unless the collection could displace all others.
    if (oldKind !== kind && (oldKind !== "none" || isCached || !fitsDump)) return undefined;
    if (!isCached)
      await readValue(
        tooLarge,
        destination,
        key,
        sinkOf(kind, (name, value, number) => this.#set(elements, name, { value, number, read: 0 })),
      );
    const dump = isCached && fitsDump ? await source(["DUMP", key]) : tooLarge;
    if (oldKind === "none") await edit.startEmpty(kind);
    return this.#writeDifferences({ ...patch, destination: edit.ask }, kind, dump, elements);
  }

  /** Makes `elements` and the destination equal to the source. Resolves with the number of differences. */
  async #writeDifferences(
    { key, source, destination }: Patch,
    kind: Kind,
    dump: Reply,
    elements: CachedElements,
  ): Promise<number> {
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
    // Add first, so that the key never becomes empty and loses its TTL.
    for (const names of partsOf(changed, elements))
      await writeElements(destination, key, kind, names, elements);
    for (const names of partsOf(removed, elements))
      valid(await destination([removals[kind], key, ...names.map(bufferOf)]));
    for (const name of removed) this.#set(elements, name, undefined);
    return changed.length + removed.length;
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

async function writeElements(
  ask: SendCommand,
  key: Buffer,
  kind: Kind,
  names: readonly string[],
  elements: CachedElements,
): Promise<void> {
  const texts: Buffer[] = [];
  const numbers: number[] = [];
  for (const name of names) {
    const element = elements.get(name)!;
    texts.push(bufferOf(name));
    if (kind === "hash") texts.push(bufferOf(element.value));
    numbers.push(element.number);
  }
  const [addition, ...expirations] = additionsOf(kind, key, texts, numbers);
  valid(await ask(addition!));
  for (const reply of await Promise.all(expirations.map(ask))) valid(reply);
}

/** Splits names into parts that each fit into one command. */
function* partsOf(names: Iterable<string>, elements: CachedElements): Iterable<string[]> {
  let part: string[] = [];
  let bytes = 0;
  for (const name of names) {
    part.push(name);
    bytes += bytesOf(name, elements.get(name)!);
    if (bytes < partBytesMax) continue;
    yield part;
    part = [];
    bytes = 0;
  }
  if (part.length > 0) yield part;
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
