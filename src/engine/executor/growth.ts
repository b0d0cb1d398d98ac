import { limits } from "../../base/limits.ts";
import { repeatsMax } from "../../json/path/path.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { numberedArguments } from "../../protocol/commands/families/session.ts";
import { keyPositions, keySpecsOf, parseKeyCount } from "../../protocol/commands/keys.ts";
import { totalOf } from "../../rdb/bloom/header.ts";
import { signatureOf } from "../state/scripts/script-growth.ts";
import type { State } from "../state/state.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { recordLength } from "../storage/memory/record.ts";
import { isChunked, kindOf, kinds, stringLength } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import { Filter } from "../structures/bloom/filter.ts";
import { requestOf } from "../structures/bloom/request.ts";
import { newHeader } from "../structures/bloom/sizing.ts";
import { pendingEntryBytes, undeliveredAt } from "../structures/streams/size.ts";
import { chunkNodeBytes } from "../structures/strings/string-reader.ts";
import { storedBytesAt } from "../types/size.ts";
import type { CommandTable } from "./execution.ts";
import { forEachQueued } from "./transaction.ts";
import { deliveryOptionsOf } from "./write-memory.ts";

/**
 * Estimates the memory that pending writes (submitted, but not applied yet) will allocate beyond the size of
 * their requests. A high estimate only delays later writes, while a low one lets them exceed maxmemory.
 */
export class Growth {
  readonly #state: State;
  readonly #table: CommandTable;
  /** The total size of the pending requests, all of which may add to one collection. */
  #requestBytes = 0;
  /** The largest value that a pending write creates or renames. A later write may find it under any key. */
  #largestBytes = 0;
  /** The length of the longest chunked string that a pending write edits. Its gaps take no memory. */
  #longestBytes = 0;
  /** Whether a pending write moves values away from their keys. */
  #hasMoves = false;
  #hasScripts = false;
  /** Whether a pending write sets the position of a consumer group. */
  #hasGroupChanges = false;
  /** The memory that pending XREADGROUP commands add to streams. */
  #deliveredBytes = 0;
  /** An upper bound for the items that pending writes add to Bloom filters. */
  #filterItems = 0;
  /**
   * The bytes that pending writes may bring to a key from other keys, by hash of the key. They are `unknown` for
   * the keys of a script. A script can also write keys that it does not declare, so the keys of each later command
   * that copies data become `unknown` too.
   */
  readonly #inboundBytes = new Float32Array(2 ** hashBits);
  /** The indexes at which `#inboundBytes` is not 0. */
  readonly #inboundHashes: number[] = [];

  constructor(state: State, table: CommandTable) {
    this.#state = state;
    this.#table = table;
  }

  /** Adds a pending write and returns its estimate in bytes, or Infinity if there is none. */
  add(command: Command, args: Arguments, db: number): number {
    if (command.numbered !== undefined) return this.add(command.numbered, numberedArguments(args), db);
    if (command.route === "transaction") return this.#addTransaction(args);
    const bytes = this.#estimate(command, args, this.#state.keyspaces[db]!);
    this.#requestBytes += args.to - args.from;
    this.#creates(args.to - args.from);
    return db === 0 ? bytes + this.ofIndexes(command, args, bytes) : bytes;
  }

  /** Estimates what search indexes store of the values in a request, and of the `madeBytes` that it stores besides. */
  ofIndexes(command: Command, args: Arguments, madeBytes: number = 0): number {
    const { indexes } = this.#state;
    if (indexes.keyspace === undefined) return 0;
    const countAt = (at: number): number =>
      indexes.countPrefixesOf(indexedKey.set(args.bytes, args.start[at]!, args.end[at]!));
    // A script can also write keys that it does not declare.
    let count = command.script === undefined ? 0 : 1;
    if (command.denyOom && command.isPlain) count = countAt(1);
    else if (command.denyOom || count > 0)
      for (const spec of keySpecsOf(command))
        for (const at of keyPositions(spec, args, 0) ?? []) count = Math.max(count, countAt(at));
    return count === 0 ? 0 : count * (args.to - args.from + madeBytes) * indexFactor;
  }

  /** Called when no write is pending any more. */
  reset(): void {
    this.#requestBytes = 0;
    this.#largestBytes = 0;
    this.#longestBytes = 0;
    this.#hasMoves = false;
    this.#deliveredBytes = 0;
    this.#filterItems = 0;
    for (const hash of this.#inboundHashes) this.#inboundBytes[hash] = 0;
    this.#inboundHashes.length = 0;
    this.#hasScripts = false;
    this.#hasGroupChanges = false;
  }

  #addTransaction(item: Arguments): number {
    let bytes = 0;
    forEachQueued(item, (command, args, db) => {
      if (command.isLogged) bytes += this.add(command, args, db);
      return true;
    });
    return bytes;
  }

  #estimate(command: Command, args: Arguments, keyspace: Keyspace): number {
    const allocates = this.#table.commandsById[command.id]?.allocates;
    if (command.isPlain && (allocates === "request" || allocates === "elements")) return 0;
    if (allocates === "script") return this.#ofScript(command, args, keyspace);
    switch (command.growth) {
      case "none":
      case "deletion":
      case "request":
        return 0;
      case "append":
        return this.#ofString(keyspace, args, 0, args.lengthOf(2));
      case "stringRange":
        return this.#ofString(keyspace, args, Number(args.integer(2) ?? 0) + args.lengthOf(3));
      case "bit":
        return this.#ofString(keyspace, args, Number(args.integer(2) ?? 0) / 8 + 1);
      case "bitFields":
        return this.#ofString(keyspace, args, bitfieldEnd(args));
      case "payload":
        return this.#creates((args.to - args.from) * restoreFactor);
      case "copy":
        if (isStreamAt(keyspace, args)) return unknown;
        return this.#ofResult(command, args, keyspace, 1) + this.#deliveredBytes;
      case "bitwise":
        return this.#ofFilledGaps(keyspace, args) + this.#ofResult(command, args, keyspace, 1);
      case "deliveries": {
        const bytes = this.#ofDeliveries(args, keyspace);
        this.#deliveredBytes += bytes;
        return bytes;
      }
      case "groupPosition":
        this.#hasGroupChanges = true;
        return 0;
      case "sketch":
        return this.#ofSketch(keyspace, args);
      case "element":
        this.#addInbound(args, 2, unknown);
        return 0;
      case "denseSketch":
        return this.#creates(denseSketchBytes);
      case "rename":
      case "move":
        this.#hasMoves = true;
        this.#creates(storedBytesAt(keyspace, args, 1));
        this.#addInbound(
          args,
          command.growth === "move" ? 1 : 2,
          isStreamAt(keyspace, args) ? unknown : this.#inboundAt(args, 1),
        );
        return 0;
      case "library":
        this.#state.scriptGrowth.clear();
        return unknown;
      case "unknown":
        return unknown;
      case "sort":
        for (let i = 2; i < args.count; i++) if (args.is(i, "get")) return unknown;
        return this.#ofResult(command, args, keyspace, resultFactor);
      case "result":
        return this.#ofResult(command, args, keyspace, resultFactor);
      case "documents":
        return this.#ofDocuments(command, args, keyspace);
      case "filter":
        return this.#creates(this.#ofFilter(command, args, keyspace));
    }
  }

  /** Estimates a command that extends the string at its key to `end` bytes, or by `appended` bytes. */
  #ofString(keyspace: Keyspace, args: Arguments, end: number, appended: number = 0): number {
    const { arena } = keyspace;
    const handle = this.#hasMoves ? 0 : keyspace.peek(args.bytes, args.start[1]!, args.end[1]!);
    const before = stringLength(arena, handle);
    const after = Math.min(Math.max(end, before + appended), this.#state.stringBytesMax);
    if (after > limits.valueBytesMax || isChunked(arena, handle)) {
      this.#longestBytes = Math.max(this.#longestBytes, after);
      // Each written range takes about four arguments, and can add a chunk at both ends.
      const bytes = 2 * Math.max(1, args.count >> 2) * chunkNodeBytes;
      this.#requestBytes += bytes;
      return bytes;
    }
    if (handle !== 0 && recordLength(arena, handle) + after - before <= arena.capacityOf(handle)) return 0;
    // The new slot has up to an eighth of spare capacity.
    return this.#creates(after * 1.125) - before;
  }

  /** Estimates a JSON write. Its path may select every value of a document, and each then grows by the request's values. */
  #ofDocuments(command: Command, args: Arguments, keyspace: Keyspace): number {
    const { arena } = keyspace;
    const step = command.lastKey === 1 ? args.count : command.keyStep;
    let bytes = 0;
    for (let key = 1; key + 1 < args.count; key += step) {
      const handle = keyspace.peek(args.bytes, args.start[key]!, args.end[key]!);
      const size = handle === 0 ? 0 : recordLength(arena, handle);
      const added = args.end[Math.min(key + step, args.count) - 1]! - args.end[key]! + numberGrowthMax;
      const repeats = repeatsMax(args.bytes, args.start[key + 1]!, args.end[key + 1]!);
      if (repeats > 0) {
        const before = size + this.#largestBytes + this.#requestBytes + this.#inboundAt(args, key) + bytes;
        const growth = Math.min(before * added * repeats, this.#state.limits.documentBytesMax);
        this.#addInbound(args, key, growth + this.#inboundAt(args, key));
        bytes += growth;
      } else if (handle !== 0 && size + added > arena.capacityOf(handle)) bytes += size / 4;
    }
    return bytes;
  }

  /** Estimates the first layers of a Bloom filter, or its next one if the pending items may fill it. */
  #ofFilter(command: Command, args: Arguments, keyspace: Keyspace): number {
    const handle = keyspace.peek(args.bytes, args.start[1]!, args.end[1]!);
    this.#filterItems += args.count - 2;
    if (command.name === "bf.loadchunk") return args.integer(2) === 1 ? unknown : 0;
    if (handle !== 0 && kindOf(keyspace.arena, handle) === kinds.bloom) {
      filter.open(keyspace, handle);
      const layerBytes = filter.room < this.#filterItems && filter.isScaling ? filter.nextLayerBytesMax : 0;
      // During a snapshot or a long read, each bit may copy a chunk.
      const copies = keyspace.isRead ? Math.min(filter.chunkCount, (args.count - 2) * filter.probes) : 0;
      return layerBytes + copies * chunkNodeBytes;
    }
    const request = requestOf(command, args);
    return typeof request === "string" ? 0 : totalOf(newHeader(request)?.layers ?? [], "bytes");
  }

  /** Estimates what BITOP NOT stores for the gaps of a chunked string. */
  #ofFilledGaps(keyspace: Keyspace, args: Arguments): number {
    if (!args.is(1, "not")) return 0;
    const { arena } = keyspace;
    const handle = keyspace.peek(args.bytes, args.start[3]!, args.end[3]!);
    return this.#creates(
      Math.max(this.#longestBytes, isChunked(arena, handle) ? stringLength(arena, handle) : 0),
    );
  }

  /** Estimates PFADD, which converts a sparse HyperLogLog to the dense encoding when it grows too long. */
  #ofSketch(keyspace: Keyspace, args: Arguments): number {
    const before = storedBytesAt(keyspace, args, 1);
    const isLowered = this.#state.settings.encodingSizes.sparseSketchBytes < limits.sparseSketchBytesMax;
    // With the default size, the requests that fill a shorter one reserve enough.
    const mayConvert =
      (isLowered || before > limits.sparseSketchBytesMax / 2) && before <= limits.sparseSketchBytesMax;
    return mayConvert ? this.#creates(denseSketchBytes) : 0;
  }

  /** Estimates a command that stores up to `factor` times the size of the keys that it reads. */
  #ofResult(command: Command, args: Arguments, keyspace: Keyspace, factor: number): number {
    let storedBytes = 0;
    let pendingBytes = 0;
    let hasInbound = false;
    const targets: number[] = [];
    for (const spec of keySpecsOf(command)) {
      for (const at of keyPositions(spec, args, 0) ?? []) {
        if (spec.use.startsWith("OW")) {
          targets.push(at);
          continue;
        }
        const inboundBytes = this.#inboundAt(args, at);
        if (inboundBytes === unknown || (this.#hasScripts && this.#hasMoves)) return unknown;
        if (this.#hasScripts) this.#addInbound(args, at, unknown);
        hasInbound ||= inboundBytes > 0;
        storedBytes += storedBytesAt(keyspace, args, at);
        pendingBytes += Math.max(this.#largestBytes, inboundBytes);
      }
    }
    const bytes = this.#creates(storedBytes) + pendingBytes;
    for (const at of targets) this.#addInbound(args, at, this.#hasScripts ? unknown : bytes);
    // Incoming bytes exclude the factor, which would otherwise compound along a chain of results.
    return (hasInbound ? resultFactor : factor) * (bytes + this.#requestBytes);
  }

  /**
   * Estimates the consumers and pending entries that XREADGROUP creates. Without COUNT, a lagging member can miss
   * entries, so the command is also subject to the `GrowthLimit`.
   */
  #ofDeliveries(args: Arguments, keyspace: Keyspace): number {
    const { count, groupAt, firstKey } = deliveryOptionsOf(args);
    const streams = Math.max(args.count - firstKey, 0) >> 1;
    const consumerBytes = streams * args.lengthOf(groupAt + 1) * consumerNameFactor;
    if (count > 0) return consumerBytes + streams * count * pendingEntryBytes;
    const mayRewind = this.#hasGroupChanges || this.#hasScripts;
    let bytes = resultFactor * (this.#largestBytes + this.#requestBytes);
    for (let at = firstKey; at < firstKey + streams; at++) {
      if (this.#inboundAt(args, at) > 0) bytes = unknown;
      else bytes += undeliveredAt(keyspace, args, at, mayRewind ? undefined : groupAt) * pendingEntryBytes;
    }
    return consumerBytes + Math.min(bytes, (this.#state.limits.deliveredMax + streams) * pendingEntryBytes);
  }

  #ofScript({ inner: runner, innerAt: at }: Command, args: Arguments, keyspace: Keyspace): number {
    const { scriptGrowth, scripts } = this.#state;
    const bytes = scriptGrowth.predict(signatureOf(keyspace, runner, args, at));
    // The call will fail with NOSCRIPT. A pending command that loads the script has its own estimate.
    if (bytes === unknown && runner.script === "hash" && !scripts.has(args.text(at + 1).toLowerCase()))
      return 0;
    this.#hasScripts = true;
    const keysEnd = Math.min(at + 3 + parseKeyCount(args, at + 2), args.count);
    for (let i = at + 3; i < keysEnd; i++) this.#addInbound(args, i, unknown);
    this.#creates(bytes);
    return this.#largestBytes;
  }

  #inboundAt(args: Arguments, index: number): number {
    return this.#inboundBytes[hashOfKey(args, index)]!;
  }

  /** Records that a pending write may replace the value of the key at `index` with `bytes` from other keys. */
  #addInbound(args: Arguments, index: number, bytes: number): void {
    const hash = hashOfKey(args, index);
    const before = this.#inboundBytes[hash]!;
    if (bytes <= before) return;
    if (before === 0) this.#inboundHashes.push(hash);
    this.#inboundBytes[hash] = bytes;
  }

  /** Records that a pending write may create a value of this size, and returns the size. */
  #creates(bytes: number): number {
    if (bytes > this.#largestBytes) this.#largestBytes = bytes;
    return bytes;
  }
}

function hashOfKey({ bytes, start, end }: Arguments, index: number): number {
  let hash = 0;
  for (let i = start[index]!; i < end[index]!; i++) hash = Math.imul(hash + bytes[i]!, 0x9e3779b1);
  return hash >>> (32 - hashBits);
}

/** Whether the first key holds a stream. Its size is only sampled, and so can miss large entries and names. */
function isStreamAt(keyspace: Keyspace, { bytes, start, end }: Arguments): boolean {
  const handle = keyspace.peek(bytes, start[1]!, end[1]!);
  return handle !== 0 && kindOf(keyspace.arena, handle) === kinds.stream;
}

/** Returns the offset in bytes after the last field that BITFIELD writes. */
function bitfieldEnd(args: Arguments): number {
  let bits = 0;
  for (let i = 2; i + 2 < args.count; i++) {
    if (!args.is(i, "set") && !args.is(i, "incrby")) continue;
    const width = Number(args.text(i + 1).slice(1));
    const offset = args.text(i + 2);
    const end = width + (offset.startsWith("#") ? width * Number(offset.slice(1)) : Number(offset));
    if (end > bits) bits = end;
  }
  return Math.ceil(bits / 8);
}

/** The bytes by which arithmetic can lengthen a number in a document. */
const numberGrowthMax = 24;
const hashBits = 16;
/** The size of an index relative to a text of words that it does not have yet. */
const indexFactor = 16;
const indexedKey = new Span();
const filter = new Filter();
const unknown: number = Number.POSITIVE_INFINITY;
/** LZF expands a payload up to 88 times, and its elements take more space in a tree than in a listpack. */
const restoreFactor = 128;
/** The size of a sorted set relative to a set with the same short members. */
const resultFactor = 4;
/** A stream stores a consumer's name in two rows, and may repeat it in an inner node. */
const consumerNameFactor = 3;
/** The slot of a HyperLogLog in the dense encoding. */
const denseSketchBytes = 13_312;
