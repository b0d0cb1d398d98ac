/**
 * Slot sizes are every multiple of 8 up to 1 KiB, then eight steps per doubling up to 256 KiB, then every
 * multiple of 16 KiB. At most an eighth of a slot is wasted.
 */
const fineBytesMax = 1024;
const stepsPerDoubling = 8;
const doublings = 8;

/** The size at which the doublings end (256 KiB). Step counts depend on it, so it must not change. */
export const mediumBytesMax: number = fineBytesMax << doublings;
const mediumClasses = fineBytesMax / 8 + doublings * stepsPerDoubling;

/** Above `mediumBytesMax`, the size of a slot is a multiple of this. */
const largeStepBytes: number = 16 * 1024;

/**
 * Maximum size of a record in a shared page (336 KiB, the largest slot of which a page holds three). A larger
 * record gets a buffer and a page number of its own, so the page numbers last for at least 10 GiB of records.
 */
export const slabBytesMax: number = 21 * largeStepBytes;

export const classBytes: Int32Array = buildSizes();
export const classes: number = classBytes.length;

/** The smallest class that fits `size` bytes, for 1 ≤ size ≤ slabBytesMax. */
export function classOf(size: number): number {
  if (size <= fineBytesMax) return (size - 1) >>> 3;
  if (size > mediumBytesMax) return mediumClasses + Math.ceil((size - mediumBytesMax) / largeStepBytes) - 1;
  const doubling = 21 - Math.clz32(size - 1);
  const step = (fineBytesMax << doubling) / stepsPerDoubling;
  const above = Math.ceil((size - (fineBytesMax << doubling)) / step);
  return fineBytesMax / 8 + doubling * stepsPerDoubling + above - 1;
}

/** The size of the slot that a new record of `size` bytes gets. */
export function slotBytes(size: number): number {
  return size > slabBytesMax ? Math.ceil(size / largeStepBytes) * largeStepBytes : classBytes[classOf(size)]!;
}

/** Whether moving `size` bytes out of a slot of `capacity` bytes releases enough to be worthwhile when memory is tight. */
export function isOversized(capacity: number, size: number): boolean {
  return capacity - slotBytes(size) > capacity >>> 4;
}

function buildSizes(): Int32Array {
  const sizes: number[] = [];
  for (let size = 8; size <= fineBytesMax; size += 8) sizes.push(size);
  for (let base = fineBytesMax; base < mediumBytesMax; base *= 2) {
    for (let step = 1; step <= stepsPerDoubling; step++) sizes.push(base + (base / stepsPerDoubling) * step);
  }
  for (let size = mediumBytesMax + largeStepBytes; size <= slabBytesMax; size += largeStepBytes)
    sizes.push(size);
  return Int32Array.from(sizes);
}
