import type { Conditions, SetConditions } from "../api/commands.ts";
import type { FieldConditions } from "../api/hash.ts";
import type { AddJobOptions } from "../api/job-stream.ts";
import type { DocumentCondition, DocumentConditions, MergeConditions } from "../api/json.ts";
import type { AcquireOptions, As, OperationOptions, ScanOptions } from "../api/runner.ts";
import type { RangeOptions, ScoreConditions } from "../api/sorted-set.ts";
import type { AddOptions, StreamRangeOptions } from "../api/stream.ts";
import type { OperationKind } from "../operations/definitions.ts";
import { OptionNames } from "./option-names.ts";
import { deleteWords, type RedisSetOptions, setWords } from "./set-options.ts";

/** An object with one key per option in `Options`, so that the compiler rejects an incomplete list. */
export type NamesOf<Options> = Readonly<Record<keyof Options, 0>>;

export const common: NamesOf<OperationOptions> = {
  timeout: 0,
  signal: 0,
  consistency: 0,
  r: 0,
  maxLag: 0,
  w: 0,
};
const ofReply: NamesOf<As> = { as: 0 };
const ofRead = { ...common, ...ofReply };
const conditions: NamesOf<Conditions> = { ifRevision: 0, ifValue: 0 };
const ofSet: NamesOf<Omit<SetConditions, keyof RedisSetOptions>> = {
  ...conditions,
  ifAbsent: 0,
  ifPresent: 0,
  ttl: 0,
  keepTtl: 0,
};
const ofScan: NamesOf<Omit<ScanOptions, keyof OperationOptions | "as" | "MATCH" | "COUNT">> = {
  match: 0,
  count: 0,
};
const ofFields: NamesOf<FieldConditions> = { ifAbsent: 0, ifPresent: 0, ttl: 0, keepTtl: 0 };
const ofPathDelete: NamesOf<DocumentCondition> = { ifRevision: 0 };
const ofMerge: NamesOf<MergeConditions> = { ...ofPathDelete, ttl: 0, keepTtl: 0 };
const ofDocument: NamesOf<DocumentConditions> = { ...ofMerge, ifAbsent: 0, ifPresent: 0 };
const ofScores: NamesOf<ScoreConditions> = { ifAbsent: 0, ifPresent: 0, ifGreater: 0, ifLess: 0 };
const ofRange: NamesOf<RangeOptions<unknown>> = { min: 0, max: 0, reverse: 0, offset: 0, limit: 0 };
const ofStream: NamesOf<Omit<AddOptions, keyof OperationOptions>> = { maxLength: 0 };
const ofJob: NamesOf<Omit<AddJobOptions, keyof OperationOptions>> = { delay: 0 };
const ofStreamRange: NamesOf<Omit<StreamRangeOptions<"text">, keyof OperationOptions | "as">> = {
  from: 0,
  to: 0,
  reverse: 0,
  limit: 0,
};
const ofAcquire: NamesOf<AcquireOptions> = { timeout: 0, signal: 0, node: 0 };

/**
 * Builds the validator for the options in `own`. Names in `ignored` are accepted but have no effect in this
 * call.
 */
export function options(own: object, ignored: Iterable<string> = []): OptionNames {
  return new OptionNames(Object.keys(own), ignored);
}

/**
 * Builds the validator for a collection write. It rejects a number in place of the options, since that may be
 * meant as an element, as in `push(1, 2)`.
 */
function ofCollection(own: object): OptionNames {
  return new OptionNames(Object.keys({ ...common, ...own }), ["as"], false);
}

const setNames = Object.keys(ofSet);

/**
 * The default option validators by operation kind. Callers may reuse one options object, so a read ignores
 * write options and a write ignores `as`.
 */
export const optionsOfKind: Readonly<Record<OperationKind, OptionNames>> = {
  read: options(ofRead, setNames),
  write: options(common, ["as"]),
  plain: options(ofRead),
  harmless: options(ofRead),
};
export const optionsOfSet: OptionNames = options({ ...common, ...ofSet }, ["as", ...setWords.keys()]);
export const optionsOfDelete: OptionNames = options({ ...common, ...conditions }, [
  ...["as", "ttl", "keepTtl"],
  ...deleteWords.keys(),
]);
export const optionsOfEval: OptionNames = options(common);
export const optionsOfScan: OptionNames = options({ ...ofRead, ...ofScan }, ["MATCH", "COUNT", ...setNames]);
export const optionsOfElements: OptionNames = ofCollection({});
export const optionsOfFields: OptionNames = ofCollection(ofFields);
export const optionsOfDocument: OptionNames = ofCollection(ofDocument);
export const optionsOfMerge: OptionNames = ofCollection(ofMerge);
export const optionsOfPathDelete: OptionNames = ofCollection(ofPathDelete);
export const optionsOfScores: OptionNames = ofCollection(ofScores);
export const optionsOfStream: OptionNames = ofCollection(ofStream);
export const optionsOfJob: OptionNames = ofCollection(ofJob);
export const optionsOfStreamRange: OptionNames = options({ ...ofRead, ...ofStreamRange });
export const optionsOfRange: OptionNames = options({ ...ofRead, ...ofRange });
export const optionsOfLease: OptionNames = options({ timeout: 0, signal: 0, as: 0 });
export const optionsOfAcquire: OptionNames = options(ofAcquire);
