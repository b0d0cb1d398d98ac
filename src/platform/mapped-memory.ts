import { readFileSync } from "node:fs";
import { allocations } from "../base/memory/allocations.ts";

// glibc keeps buffers of up to 32 MiB in its heap, which shrinks only from its end, so freeing them rarely returns
// memory to the system. A WebAssembly memory has a mapping of its own, which is unmapped when it is collected. So has
// a resizable ArrayBuffer, but using one halves the speed of all code that reads buffers.

/** The size of a WebAssembly page. The unused rest of the last one never becomes resident. */
const unitBytes = 65_536;
/** glibc always maps a buffer of this size. */
const alwaysMappedBytes = 33_554_432;
/** V8 reserves 10 GiB of address space per mapping, and a process has 128 TiB. */
const mappingsMax = 10_000;
/** Ordinary buffers are used up to this total size, so a small store needs no mappings. */
const heapBytesMin = 16_777_216;
/** The limit for ordinary buffers that replace freed ones. Reusing the heap avoids the page faults of a new mapping. */
const heapBytesMax = 134_217_728;

let heapBytes = 0;
let mappedBytes = 0;
let mappingsLeft: number | undefined;
const heapBuffers = new FinalizationRegistry<number>((bytes) => {
  heapBytes -= bytes;
});
const mappings = new FinalizationRegistry<number>((bytes) => {
  mappedBytes -= bytes;
  mappingsLeft!++;
});

declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer };
};

/**
 * Returns the size of the mapped buffers, which V8 omits from its statistics of external memory. It includes collected
 * buffers until their finalizers have run.
 */
export function totalMappedBytes(): number {
  return mappedBytes;
}

/** Implements `Heap.allocate`. */
export function allocateReleasable(bytes: number, isReplacement: boolean): Buffer {
  if (bytes >= alwaysMappedBytes) return Buffer.allocUnsafeSlow(bytes);
  if (heapBytes + bytes > (isReplacement ? heapBytesMax : heapBytesMin))
    return map(bytes) ?? Buffer.allocUnsafeSlow(bytes);
  const buffer = Buffer.allocUnsafeSlow(bytes);
  heapBytes += bytes;
  heapBuffers.register(buffer.buffer, bytes);
  return buffer;
}

function map(bytes: number): Buffer | undefined {
  try {
    mappingsLeft ??= shouldMap() ? mappingsMax : 0;
    if (mappingsLeft <= 0) return undefined;
    const units = Math.ceil(bytes / unitBytes);
    const { buffer } = new WebAssembly.Memory({ initial: units, maximum: units });
    mappingsLeft--;
    mappedBytes += bytes;
    mappings.register(buffer, bytes);
    return Buffer.from(buffer, 0, bytes);
  } catch {
    // WebAssembly is disabled, or the system refuses more mappings. A failed attempt is slow, so do not repeat it.
    mappingsLeft = Number.NEGATIVE_INFINITY;
    return undefined;
  }
}

/** Whether the process uses glibc's allocator with its default threshold, and has the full 47-bit address space. */
function shouldMap(): boolean {
  if (process.platform !== "linux" || process.env.MALLOC_MMAP_THRESHOLD_ !== undefined) return false;
  const hasGlibcAtHighAddress = /^[4-9a-f][\da-f]{11}-.*\/libc(\.so\.6|-2\.)/m;
  return hasGlibcAtHighAddress.test(readFileSync("/proc/self/maps", "latin1")) && !isAddressSpaceLimited();
}

function isAddressSpaceLimited(): boolean {
  if (process.platform !== "linux") return false;
  return !/^Max address space +unlimited/m.test(readFileSync("/proc/self/limits", "latin1"));
}

// The kernels of the pure modules create WebAssembly memories too, but cannot read the limit themselves.
allocations.isAddressSpaceLimited = isAddressSpaceLimited;
