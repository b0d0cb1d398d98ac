import type { VectorField } from "../schema.ts";

/** The elements of one or more vectors, in the type of their field. */
export type Vectors = Float32Array | Float64Array;

export function newVectors(
  { elementType }: VectorField,
  elements: number,
): Float32Array<ArrayBuffer> | Float64Array<ArrayBuffer> {
  return elementType === "FLOAT32" ? new Float32Array(elements) : new Float64Array(elements);
}

export function elementBytesOf({ elementType }: VectorField): number {
  return elementType === "FLOAT32" ? 4 : 8;
}
