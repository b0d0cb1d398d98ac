import { zipf } from "./zipf.ts";

/** The index of the documents of `documentWriter`. */
export const createIndex: readonly string[] =
  "FT.CREATE notes PREFIX 1 note: SCHEMA owner TAG time NUMERIC text TEXT".split(" ");

const vocabulary = 20_000;
const wordsPerDocument = 10;
/** The number of documents with the same tag. */
export const documentsPerOwner = 10;

/** Returns a function that builds an HSET of a tag, a number and ten words. Each call has new words, drawn as in natural text. */
export function documentWriter(prefix: string): (id: number, owner: number, time: number) => string[] {
  const draw = zipf(vocabulary, 1);
  const words = Array.from({ length: vocabulary }, (_, rank) => wordOf(rank));
  return (id, owner, time) => {
    const text = Array.from({ length: wordsPerDocument }, () => words[draw()]).join(" ");
    return ["HSET", `${prefix}${id}`, "owner", `user${owner}`, "time", String(time), "text", text];
  };
}

/** Returns a pronounceable word. Two in five have an English ending that stemming removes. */
export function wordOf(rank: number): string {
  let word = "";
  for (let rest = rank + 100; rest > 0; rest = Math.floor(rest / 50))
    word += "bdfgklmnpr"[rest % 10]! + "aeiou"[Math.floor(rest / 10) % 5];
  return `${word}t${["", "s", "", "ing", ""][rank % 5]}`;
}

/** Returns a deterministic generator of vectors of float32, as strings with one character per byte. */
export function vectorGenerator(dimensions: number): () => string {
  let state = 1;
  return () => {
    const vector = Float32Array.from({ length: dimensions }, () => {
      state = (state * 48_271) % (2 ** 31 - 1);
      return state / 2 ** 30 - 1;
    });
    return Buffer.from(vector.buffer).toString("latin1");
  };
}
