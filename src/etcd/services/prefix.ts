/**
 * Returns the range_end for all keys with a prefix: the prefix with its last byte incremented. A single zero
 * byte means no upper limit.
 */
export function endOfPrefix(prefix: Buffer): Buffer {
  for (let length = prefix.length; length > 0; length--) {
    const last = prefix[length - 1]!;
    if (last === 0xff) continue;
    const end = Buffer.from(prefix.subarray(0, length));
    end[length - 1] = last + 1;
    return end;
  }
  return Buffer.from([0]);
}
