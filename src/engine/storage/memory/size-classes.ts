/**
 * The slot sizes in shared pages are every multiple of 8 up to 1 KiB, then eight steps per doubling. At most
 * an eighth of a slot is wasted.
 */
const fineBytesMax = 1024;
const stepsPerDoubling = 8;
const doublings = 8;

/** Maximum size of a record in a shared page (a quarter page). A larger record gets a buffer of its own. */
export const slabBytesMax: number = fineBytesMax << doublings;

export const classBytes: Int32Array = buildSizes();
export const classes: number = classBytes.length;

/** The smallest class that fits `size` bytes, for 1 ≤ size ≤ slabBytesMax. */
export function classOf(size: number): number {
  if (size <= fineBytesMax) return (size - 1) >>> 3;
  const doubling = 21 - Math.clz32(size - 1);
  const step = (fineBytesMax << doubling) / stepsPerDoubling;
  const above = Math.ceil((size - (fineBytesMax << doubling)) / step);
  return fineBytesMax / 8 + doubling * stepsPerDoubling + above - 1;
}

/** The size of the slot that a new record of `size` bytes gets. */
export function slotBytes(size: number): number {
  return size > slabBytesMax ? Math.ceil(size / largeStepBytes) * largeStepBytes : classBytes[classOf(size)]!;
}

/** The buffer size of a large record is rounded up to a multiple of this. */
const largeStepBytes: number = 16 * 1024;

function buildSizes(): Int32Array {
  const sizes: number[] = [];
  for (let size = 8; size <= fineBytesMax; size += 8) sizes.push(size);
  for (let base = fineBytesMax; base < slabBytesMax; base *= 2) {
    for (let step = 1; step <= stepsPerDoubling; step++) sizes.push(base + (base / stepsPerDoubling) * step);
  }
  return Int32Array.from(sizes);
}
