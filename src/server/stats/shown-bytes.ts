/** Returns bytes as a binary string. Beyond `bytesMax`, it says how many were omitted. */
export function shownBytes(bytes: Buffer, bytesMax: number): string {
  const head = bytes.toString("latin1", 0, bytesMax);
  return bytes.length <= bytesMax ? head : `${head}... (${bytes.length - bytesMax} more bytes)`;
}
