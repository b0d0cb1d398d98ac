import { limits } from "../../base/limits.ts";
import type { Arguments } from "../arguments.ts";
import { keySlot, slotCount } from "../key-slot.ts";
import type { Command } from "./definition.ts";
import { keyPositions, keySpecsOf } from "./keys.ts";

const star = 42;
const openBrace = 123;
const closeBrace = 125;

/**
 * The lowest and the highest slot of a set of keys. A shard owns one contiguous range of slots, so it has all
 * of the keys if it owns these two.
 */
export class SlotSpan {
  min: number = slotCount;
  max = -1;

  /** Whether no key was added. */
  get isEmpty(): boolean {
    return this.max < 0;
  }

  clear(): this {
    this.min = slotCount;
    this.max = -1;
    return this;
  }

  add(slot: number): void {
    if (slot < this.min) this.min = slot;
    if (slot > this.max) this.max = slot;
  }

  /** Adds the key at argument `at`. */
  addKey({ bytes, start, end }: Arguments, at: number): void {
    this.add(keySlot(bytes, start[at]!, end[at]!));
  }

  /** Adds the keys and shard channels of a command. It does not look into wrapped or queued commands. */
  addCommand(command: Command, args: Arguments): this {
    if (command.isPlain) {
      this.addKey(args, 1);
      return this;
    }
    for (const spec of keySpecsOf(command))
      for (const at of keyPositions(spec, args, 0) ?? []) if (at < args.count) this.addKey(args, at);
    if (command.reaches === "destinations") this.#addDestinations(command, args);
    if (command.reaches === "sortOptions") this.#addPatterns(args);
    return this;
  }

  /** GEORADIUS writes to its last STORE destination, but its key specification covers only the first. */
  #addDestinations({ storeOptions = [], arity }: Command, args: Arguments): void {
    for (let at = -arity; at + 1 < args.count; at++)
      if (storeOptions.some((word) => args.is(at, word.toLowerCase()))) this.addKey(args, ++at);
  }

  /** A BY or GET pattern of SORT can name a key in any slot, unless a hash tag precedes its `*`. */
  #addPatterns(args: Arguments): void {
    for (let at = 2; at + 1 < args.count; at++) {
      if (args.is(at, "store")) at++;
      else if (args.is(at, "by") || args.is(at, "get")) this.#addPattern(args.copyOf(++at));
    }
  }

  #addPattern(pattern: Buffer): void {
    const wildcard = pattern.indexOf(star);
    if (wildcard < 0) return;
    if (hasTagBefore(pattern, wildcard)) this.add(keySlot(pattern));
    else {
      this.add(0);
      this.add(slotCount - 1);
    }
  }
}

/** Returns the slot of all keys that match a command's glob pattern; -1 without one, or if a wildcard or an escape precedes the end of its hash tag. */
export function slotOfPattern({ sharding }: Command, args: Arguments): number {
  const at = sharding.patternAt?.(args) ?? 0;
  if (at === 0 || args.lengthOf(at) > limits.keyBytesMax) return -1;
  const pattern = args.copyOf(at);
  const wildcard = pattern.toString("latin1").search(/[*?[\\]/);
  return wildcard < 0 || hasTagBefore(pattern, wildcard) ? keySlot(pattern) : -1;
}

/** Whether a pattern has a complete hash tag before the position of its first wildcard. */
function hasTagBefore(pattern: Buffer, wildcard: number): boolean {
  const open = pattern.indexOf(openBrace);
  const close = open < 0 ? -1 : pattern.indexOf(closeBrace, open);
  return close > open + 1 && close < wildcard;
}
