/** A seeded generator, such as `Chance` or the simulator's `Prng`. */
export interface Draws {
  below(end: number): number;
  pick<T>(list: readonly T[]): T;
}

/** A command. Its strings have one character per byte. */
export type Words = readonly string[];

/** The fields that documents may have, with the type that their values usually fit. */
export const fieldTypes = {
  title: "TEXT",
  body: "TEXT",
  color: "TAG",
  size: "TAG",
  price: "NUMERIC",
  stock: "NUMERIC",
  place: "GEO",
  small: "VECTOR",
  wide: "VECTOR",
} as const;
export type FieldName = keyof typeof fieldTypes;
export const fieldNames = Object.keys(fieldTypes) as FieldName[];

/** A prefix that is longer than what an index keeps of a term for its order. */
const long = "long".repeat(9);
/** Few words, so that scores tie. They share stems, prefixes and suffixes, and include stop words and letters that are not ASCII. */
export const vocabulary: Words = bytesOf(
  `run runs running Runner ran fox foxes box happy happiness the of Äpfel äpfel ${long}one ${long}two`,
);
export const tagValues: Words = bytesOf(`red Red reddish green blue true Öl ${long}one ${long}two`);
export const numbers: readonly number[] = [-1e10, -2.5, -0, 0, 1, 1, 2, 2.5, 3, 10, 1e10];
/** Longitudes and latitudes, also on both sides of the antimeridian and close to a pole. */
export const places: readonly (readonly [number, number])[] = [
  [13.4, 52.5],
  [13.41, 52.51],
  [2.35, 48.85],
  [179.9, 0],
  [-179.9, 0.1],
  [0, 85],
  [170, 84.5],
];

export function dimensionsOf(name: string): number {
  return name === "wide" ? 9 : 2;
}

/** Returns up to `most` items, and at least `least`. */
export function several<T>(random: Draws, least: number, most: number, draw: () => T): T[] {
  return Array.from({ length: least + random.below(most - least + 1) }, draw);
}

export function isOneIn(random: Draws, count: number): boolean {
  return random.below(count) === 0;
}

export function toBuffers(words: Words): Buffer[] {
  return words.map((word) => Buffer.from(word, "latin1"));
}

/** Returns a vector as FLOAT32 bytes. */
export function drawBlob(random: Draws, dimensions: number): string {
  return Buffer.from(Float32Array.from(drawVector(random, dimensions)).buffer).toString("latin1");
}

/** Returns a value for a field of a hash. A few have the wrong type. */
export function drawHashValue(random: Draws, name: FieldName): string {
  if (isOneIn(random, 40)) return random.pick(["", "wrong"]);
  if (fieldTypes[name] === "VECTOR") return drawBlob(random, dimensionsOf(name));
  return String(drawValue(random, name));
}

/** Returns JSON text for a member of a document: usually one value, or else an array, null or a wrong type. */
export function drawJsonValue(random: Draws, name: FieldName): string {
  if (isOneIn(random, 25)) return random.pick(["null", "null", "true", "{}", '"wrong"', "7"]);
  if (!isOneIn(random, 4)) return drawJsonElement(random, name);
  return `[${several(random, 0, 3, () => drawJsonElement(random, name))}]`;
}

export function drawJsonElement(random: Draws, name: FieldName): string {
  return JSON.stringify(drawValue(random, name));
}

/** Returns at least one field and its value, as arguments of HSET. */
export function drawHash(random: Draws): Words {
  return drawNames(random).flatMap((name) => [name, drawHashValue(random, name)]);
}

export function drawJson(random: Draws): string {
  return `{${drawNames(random).map((name) => `"${name}":${drawJsonValue(random, name)}`)}}`;
}

function drawNames(random: Draws): FieldName[] {
  return [...new Set(several(random, 1, 14, () => random.pick(fieldNames)))];
}

function drawValue(random: Draws, name: FieldName): string | number | number[] {
  switch (fieldTypes[name]) {
    case "TEXT":
      return several(random, 0, 5, () => random.pick(vocabulary)).join(random.pick([" ", " ", ", "]));
    case "TAG":
      return several(random, 0, 3, () => random.pick(tagValues)).join(random.pick([",", " , ", ";"]));
    case "NUMERIC":
      return random.pick(numbers);
    case "GEO":
      return random.pick(places).join();
    case "VECTOR":
      return drawVector(random, dimensionsOf(name));
  }
}

function drawVector(random: Draws, dimensions: number): number[] {
  return Array.from({ length: dimensions }, () => random.pick([-1, 0, 0.1, 1, 2]));
}

function bytesOf(text: string): Words {
  return Buffer.from(text).toString("latin1").split(" ");
}
