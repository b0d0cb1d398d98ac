import { stem } from "porter2";

/** Shorter words are not stemmed, as with the default MINSTEMLEN of Redis. */
export const stemmedBytesMin = 4;
/** Longer words are not English, but hashes or encoded data, and stemming them would only take time. */
const stemmedBytesMax = 64;

/** Returns the Snowball English (Porter2) stem of a lowercase word, or the word itself if it has no other stem. */
export function stemOf(word: string): string {
  if (word.length < stemmedBytesMin || word.length > stemmedBytesMax) return word;
  return stem(word) || word;
}
