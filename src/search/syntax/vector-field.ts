import { limits } from "../../base/limits.ts";
import { SearchError } from "../errors.ts";
import type { VectorField } from "../schema.ts";
import { amountOf, countOf, SearchArguments } from "./arguments.ts";
import { badArgument, shown } from "./errors.ts";

type VectorOptions = Pick<VectorField, "elementType" | "dimensions" | "metric" | "algorithm" | "tuning">;

/** The types that an engine version accepts. */
export type VectorTypes = readonly VectorField["elementType"][];

interface Algorithm {
  /** The options that tune an approximate search or its memory. They have no effect on an exact search. */
  readonly options: readonly string[];
  /** The options that FT.INFO reports, with its spelling and their defaults. */
  readonly reported: readonly (readonly [name: string, value: number | undefined])[];
}

const algorithms: Readonly<Record<VectorField["algorithm"], Algorithm>> = {
  FLAT: { options: ["INITIAL_CAP", "BLOCK_SIZE"], reported: [] },
  HNSW: {
    options: "INITIAL_CAP BLOCK_SIZE M EF_CONSTRUCTION EF_RUNTIME EPSILON RERANK".split(" "),
    reported: [
      ["M", 16],
      ["ef_construction", 200],
    ],
  },
  "SVS-VAMANA": {
    options: [
      ..."INITIAL_CAP GRAPH_MAX_DEGREE CONSTRUCTION_WINDOW_SIZE SEARCH_WINDOW_SIZE EPSILON".split(" "),
      ..."COMPRESSION TRAINING_THRESHOLD REDUCE".split(" "),
    ],
    reported: [
      ["graph_max_degree", 32],
      ["construction_window_size", 200],
      ["compression", undefined],
      ["reduce", undefined],
      ["training_threshold", undefined],
    ],
  },
};

/** Parses the arguments after the field type VECTOR. */
export function parseVectorOptions(outer: SearchArguments, types: VectorTypes): VectorOptions {
  const algorithm = outer.choice("VECTOR", ["FLAT", "HNSW", "SVS-VAMANA"]);
  const { options, reported } = algorithms[algorithm];
  const args = new SearchArguments(outer.list(algorithm));
  const values = new Map<string, number | string>();
  let elementType: VectorField["elementType"] | undefined;
  let dimensions: number | undefined;
  let metric: VectorField["metric"] | undefined;
  while (!args.isDone) {
    if (args.accept("TYPE")) elementType = args.only("TYPE", ...types);
    else if (args.accept("DIM")) dimensions = countOf(args.text("DIM"), "DIM");
    else if (args.accept("DISTANCE_METRIC"))
      metric = args.choice("DISTANCE_METRIC", ["COSINE", "L2", "IP"] as const);
    else {
      const option = options.find((keyword) => args.accept(keyword));
      if (option === undefined)
        throw new SearchError(`Bad arguments for algorithm ${algorithm}: ${shown(args.text(algorithm))}`);
      values.set(option, parseTuning(option, args.text(option)));
    }
  }
  if (elementType === undefined || dimensions === undefined || metric === undefined)
    throw badArgument(algorithm, "TYPE, DIM and DISTANCE_METRIC");
  if (dimensions < 1 || dimensions > limits.searchDimensionsMax)
    throw badArgument("DIM", `an integer from 1 to ${limits.searchDimensionsMax}`);
  const tuning = reported.flatMap(([name, byDefault]) => {
    const value = values.get(name.toUpperCase()) ?? byDefault;
    return value === undefined ? [] : [[name, value] as const];
  });
  return { elementType, dimensions, metric, algorithm, tuning };
}

/** The tuning options whose value is a keyword. */
const keywords: ReadonlyMap<string, readonly string[]> = new Map([
  ["RERANK", ["TRUE", "FALSE"]],
  ["COMPRESSION", ["LVQ4", "LVQ8", "LVQ4x4", "LVQ4x8", "LeanVec4x8", "LeanVec8x8"]],
  ["HYBRID_POLICY", ["BATCHES", "ADHOC_BF"]],
  ["USE_SEARCH_HISTORY", ["ON", "OFF", "AUTO"]],
]);

/** Parses the value of a tuning option of a vector field or query. */
export function parseTuning(option: string, text: string): number | string {
  if (option === "EPSILON" || option === "SHARD_K_RATIO") return amountOf(text, option);
  const choices = keywords.get(option);
  if (choices === undefined) return countOf(text, option);
  const choice = choices.find((keyword) => keyword.toUpperCase() === text.toUpperCase());
  if (choice === undefined) throw badArgument(option, choices.join(" or "));
  return choice;
}
