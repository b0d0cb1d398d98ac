import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { parseKeyCount } from "../../../protocol/commands/keys.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { storedBytesAt } from "../../types/size.ts";

/**
 * Remembers how much memory script calls have allocated on this member, to predict it for similar calls. It is
 * not replicated. It makes calls wait for memory that growth-limit.ts would otherwise have to reject.
 */
export class ScriptGrowth {
  /** The last signature that could not be predicted, until a call with it has been measured. */
  #wanted: number | undefined;
  #callsSinceSample = 0;
  readonly #bytesBySignature = new Map<number, number>();

  /** Returns the recent maximum for calls with this signature, or Infinity if none has run. */
  predict(signature: number): number {
    const bytes = this.#bytesBySignature.get(signature);
    if (bytes === undefined) this.#wanted = signature;
    return bytes ?? Number.POSITIVE_INFINITY;
  }

  /** Whether to measure the next call. Never true before the first prediction, and so without maxmemory. */
  shouldMeasure(): boolean {
    if (this.#wanted !== undefined) return true;
    this.#callsSinceSample = (this.#callsSinceSample + 1) % callsPerSample;
    return this.#callsSinceSample === 0 && this.#bytesBySignature.size > 0;
  }

  record(signature: number, bytes: number): void {
    if (this.#bytesBySignature.size > limits.signaturesMax) this.clear();
    if (signature === this.#wanted) this.#wanted = undefined;
    const earlier = this.#bytesBySignature.get(signature) ?? 0;
    this.#bytesBySignature.set(signature, Math.max(bytes, Math.floor(earlier * decayPerSample)));
  }

  clear(): void {
    this.#bytesBySignature.clear();
  }
}

/**
 * Returns a hash that similar calls share: they run the same script, and their request sizes, numeric arguments and
 * stored values have the same magnitude. The command's name is at argument `at`. Without `keyspace`, stored values
 * are ignored.
 */
export function signatureOf(
  keyspace: Keyspace | undefined,
  { script }: Command,
  args: Arguments,
  at: number,
): number {
  const firstKey = at + 3;
  const keysEnd = firstKey + parseKeyCount(args, at + 2);
  let requestBytes = 0;
  let storedBytes = 0;
  let numberBits = 0;
  for (let i = firstKey; i < args.count; i++) {
    requestBytes += args.lengthOf(i) + 1;
    if (i >= keysEnd) numberBits += bitsOfNumber(args, i);
    else if (keyspace !== undefined && i < firstKey + measuredKeysMax)
      storedBytes += storedBytesAt(keyspace, args, i);
  }
  const sizes = (Math.clz32(requestBytes / 256) << 6) | Math.clz32(storedBytes / 4_096);
  return hashOfScript(args, at + 1, script === "text") ^ ((numberBits << 12) | sizes);
}

/** Returns the bit length of an argument that could be a size or an offset, and 0 for any other. */
function bitsOfNumber(args: Arguments, index: number): number {
  const value = args.lengthOf(index) <= 9 ? args.integer(index) : undefined;
  return typeof value === "number" ? 32 - Math.clz32(value) : 0;
}

/**
 * Hashes a script's name or the start of its source. In a source, digits and quoted strings count only by their
 * length, because some clients put their values into it.
 */
function hashOfScript({ bytes, start, end }: Arguments, index: number, isSource: boolean): number {
  let hash = end[index]! - start[index]!;
  let isQuoted = false;
  for (let i = start[index]!, to = Math.min(end[index]!, i + hashedBytesMax); i < to; i++) {
    const byte = bytes[i]!;
    if (byte === 0x22 || byte === 0x27) isQuoted = !isQuoted;
    if (!isSource || !(isQuoted || (byte >= 0x30 && byte <= 0x39))) hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return hash;
}

/** Halves the weight of an unusually large call after 70 other samples. */
const decayPerSample = 0.99;
/** Measuring adds a tenth to a short script. The number is prime, so that alternating scripts are all sampled. */
const callsPerSample = 7;
/** These two limits keep the cost of a signature below a microsecond. */
const measuredKeysMax = 4;
const hashedBytesMax = 256;
