import type { EmbeddingsInterface } from "@langchain/core/embeddings";

export const dimensions = 26;

/** Counts each letter of the alphabet, so that similar spellings are close. */
function embed(text: string): number[] {
  const counts = new Array<number>(dimensions).fill(0);
  for (const letter of text.match(/[a-z]/g) ?? []) counts[Number.parseInt(letter, 36) - 10]!++;
  return counts;
}

export const letterEmbeddings: EmbeddingsInterface = {
  embedQuery: async (text) => embed(text),
  embedDocuments: async (texts) => texts.map(embed),
};
