import { register } from "node:module";

/** One counter for the steps of `src`, and for the bytes that native code copies or fills. */
export const executedSteps: Float64Array = new Float64Array(1);
Object.assign(globalThis, { executedSteps });
register("./loader.js", import.meta.url);

/** Native code copies about this many bytes in the time of one function call or loop iteration. */
const bytesPerStep = 32;

function countBytes<Args extends unknown[], Result>(
  method: (...args: Args) => Result,
  bytesOf: (result: Result, ...args: Args) => number,
): typeof method {
  return function (this: unknown, ...args) {
    const result = method.apply(this, args);
    executedSteps[0]! += bytesOf(result, ...args) / bytesPerStep;
    return result;
  };
}

const array = Uint8Array.prototype;
array.set = countBytes(array.set, (_, source) => source.length);
array.copyWithin = countBytes(array.copyWithin, ({ length }, _, start, end = length) => end - start);

const buffer: Buffer = Buffer.prototype;
buffer.copy = countBytes(buffer.copy, (copied) => copied);
buffer.toString = countBytes(buffer.toString, (text) => text.length);
array.fill = countBytes(array.fill, filledBytes);
Buffer.prototype.fill = countBytes(Buffer.prototype.fill, filledBytes);

function filledBytes({ length }: Uint8Array, _: number, start: number = 0, end: number = length): number {
  return typeof start === "number" && typeof end === "number" ? end - start : length;
}
