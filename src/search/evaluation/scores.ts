import { wordWeightOf } from "../analysis.ts";
import type { Query, Scorer } from "../query.ts";
import type { Schema, TextField } from "../schema.ts";
import { type Context, stepsPerTerm } from "./context.ts";
import { spaces, type Weights } from "./reader.ts";

/** The formula of a scorer, for one state of an index. README.md has both. */
export interface Formula {
  /** The score of a numeric or geographic condition. */
  readonly ofNumber: number;
  /** Returns the inverse document frequency of a term that `count` documents have. */
  rarityOf(count: number): number;
  ofTerm(id: number, frequency: number, rarity: number): number;
  /** Returns the score of a document from the sum of its conditions. */
  ofDocument(id: number, sum: number): number;
}

/** The formula of a query whose scores nothing uses. */
export const unscored: Formula = { ofNumber: 0, rarityOf: () => 0, ofTerm: () => 0, ofDocument: () => 0 };

export function formulaOf(context: Context, schema: Schema, scorer: Scorer | undefined): Formula {
  if (scorer === undefined) return unscored;
  return scorer === "BM25STD" ? bm25(context, schema) : tfIdf(context, schema);
}

function bm25({ index }: Context, { score }: Schema): Formula {
  const { documentCount, totalLength } = index;
  return {
    ofNumber: 0,
    rarityOf: (count) => Math.log(1 + (documentCount - count + 0.5) / (count + 0.5)),
    ofTerm(id, frequency, rarity) {
      const relativeLength = totalLength === 0 ? 1 : (index.lengthOf(id) * documentCount) / totalLength;
      return (rarity * frequency * (k1 + 1)) / (frequency + k1 * (1 - b + b * relativeLength));
    },
    ofDocument: (_, sum) => sum * score || 0,
  };
}

/** The parameters of BM25: how soon repetitions stop counting, and how much the length of a document matters. */
const k1 = 1.2;
const b = 0.75;

function tfIdf({ index, meter }: Context, { score, fields }: Schema): Formula {
  const { words, stems } = weightsOf(fields.filter((field) => field.type === "TEXT"));
  return {
    ofNumber: 1,
    rarityOf: (count) => 31 - Math.clz32(1 + index.documentCount / (count || 1)),
    ofTerm: (_, frequency, rarity) => frequency * rarity,
    ofDocument(id, sum) {
      meter.spend(index.countTermsOf(id) * stepsPerTerm);
      let highest = 0;
      index.forEachTermOf(id, (term) => {
        const isWord = index.textOf(term, spaces.words) !== undefined;
        if (isWord || index.textOf(term, spaces.stems) !== undefined)
          highest = Math.max(highest, index.frequencyOf(id, term, isWord ? words : stems));
      });
      return highest === 0 ? 0 : (sum * score) / highest || 0;
    },
  };
}

/** The weights of a word and of a stem in some fields. */
export interface TextWeights {
  readonly words: Weights;
  /** Has only the stemmed fields. */
  readonly stems: Weights;
}

export function weightsOf(fields: readonly TextField[]): TextWeights {
  const [words, stems] = [new Map<number, number>(), new Map<number, number>()];
  for (const field of fields) {
    words.set(field.id, wordWeightOf(field));
    if (field.isStemmed) stems.set(field.id, Math.max(1, Math.floor(field.weight / wordsPerStem)));
  }
  return { words, stems };
}

const wordsPerStem = 5;

/** Whether a query has a word that can add to a score. */
export function hasWords(query: Query): boolean {
  if ("operands" in query) return query.operands.some(hasWords);
  return "operand" in query ? query.kind !== "not" && hasWords(query.operand) : "fields" in query;
}
