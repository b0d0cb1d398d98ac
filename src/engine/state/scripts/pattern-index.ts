/**
 * Values by glob pattern, indexed by the pattern's literal prefix, such as `user:17:` in `user:17:*`. Finding
 * the candidates for a channel takes one map lookup per distinct prefix length, so ten thousand clients with a
 * pattern each do not cause a linear scan.
 */
export class PatternIndex<Value> {
  /** Literal prefix length → literal prefix → pattern → value. */
  readonly #byPrefix: Map<number, Map<string, Map<string, Value>>> = new Map();

  /** The number of map lookups that `forEachCandidate` may need. */
  get lookups(): number {
    return this.#byPrefix.size;
  }

  set(pattern: string, value: Value): void {
    const prefix = literalPrefixOf(pattern);
    const ofLength = this.#byPrefix.get(prefix.length) ?? new Map<string, Map<string, Value>>();
    this.#byPrefix.set(prefix.length, ofLength);
    ofLength.set(prefix, (ofLength.get(prefix) ?? new Map<string, Value>()).set(pattern, value));
  }

  delete(pattern: string): void {
    const prefix = literalPrefixOf(pattern);
    const ofLength = this.#byPrefix.get(prefix.length);
    const patterns = ofLength?.get(prefix);
    patterns?.delete(pattern);
    if (patterns?.size === 0) ofLength!.delete(prefix);
    if (ofLength?.size === 0) this.#byPrefix.delete(prefix.length);
  }

  /** Visits the patterns whose literal prefix begins `channel`. Their order depends on earlier changes. */
  forEachCandidate(channel: string, visit: (value: Value) => void): void {
    for (const [length, ofLength] of this.#byPrefix)
      if (length <= channel.length) ofLength.get(channel.slice(0, length))?.forEach(visit);
  }
}

/** Returns the part of a pattern before its first special character. */
export function literalPrefixOf(pattern: string): string {
  const end = pattern.search(/[*?[\\]/);
  return end < 0 ? pattern : pattern.slice(0, end);
}
