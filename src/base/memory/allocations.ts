/**
 * Counts the large allocations of this process. Timers do not run during a command, so this is how the garbage
 * collector can be started in the middle of one. No result may depend on it.
 */
export const allocations: {
  /** The bytes reported so far. */
  bytes: number;
  /** Called every few MiB, with the size of the allocation that is about to be made. They must not throw. */
  readonly listeners: Set<(bytes: number) => void>;
  /** Allocates a buffer whose memory returns to the system when it is freed. Set if the process has a limit. */
  allocateReleasable?: ((bytes: number, isReplacement: boolean) => Buffer) | undefined;
  /** Whether the process has a limit of virtual memory (`ulimit -v`). Throws if that cannot be determined. */
  isAddressSpaceLimited?: (() => boolean) | undefined;
} = { bytes: 0, listeners: new Set() };

const notifiedEveryBytes = 4 * 2 ** 20;
/** In a container, the memory of an `allocateBuffer` of this size returns to the system when it is freed. */
export const releasableBytesMin: number = 4 * 2 ** 20;
let notifiedAtBytes = 0;

/** Reports an allocation of about this size. */
export function noteAllocation(bytes: number): void {
  allocations.bytes += bytes;
  if (allocations.bytes - notifiedAtBytes < notifiedEveryBytes) return;
  notifiedAtBytes = allocations.bytes;
  for (const listener of allocations.listeners) listener(bytes);
}

/** Reports and allocates a buffer that is neither pooled nor zeroed. */
export function allocateBuffer(bytes: number): Buffer {
  noteAllocation(bytes);
  // Otherwise the allocator would retain the memory, where the JavaScript heap and the data pages cannot reuse it.
  if (bytes >= releasableBytesMin && allocations.allocateReleasable)
    return allocations.allocateReleasable(bytes, false);
  return Buffer.allocUnsafeSlow(bytes);
}

/** Returns the size up to which `allocateBuffer` may reuse freed memory, whose pages cause no page faults. */
export function reusedBytesMax(): number {
  return allocations.allocateReleasable ? releasableBytesMin - 1 : Number.POSITIVE_INFINITY;
}

/** The size of a block of Node.js' buffer pool. A pooled buffer keeps its whole block in memory. */
export const pooledBytes = 8_192;

/** Like `allocateBuffer`, for a size that is usually small. A small buffer is pooled and not reported. */
export function allocatePooled(bytes: number): Buffer {
  return bytes < 65_536 ? Buffer.allocUnsafe(bytes) : allocateBuffer(bytes);
}

/**
 * Copies a few bytes, or latin1 text, that may be kept for a long time. A pooled copy would also keep the block that
 * it shares with short-lived buffers.
 */
export function copyToKeep(source: Uint8Array | string): Buffer {
  const copy = Buffer.allocUnsafeSlow(source.length);
  if (typeof source === "string") copy.write(source, 0, "latin1");
  else copy.set(source);
  return copy;
}

/** Copies bytes that may wait in a long queue, whose memory must return to the system afterwards. */
export function copyForQueue(bytes: Buffer): Buffer {
  noteAllocation(bytes.length);
  if (bytes.length < 262_144 || !allocations.allocateReleasable) return Buffer.from(bytes);
  const copy = allocations.allocateReleasable(bytes.length, false);
  copy.set(bytes);
  return copy;
}
