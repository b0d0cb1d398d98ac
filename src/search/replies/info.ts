import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Field, Schema } from "../schema.ts";
import { defaultStopWords } from "../text/words.ts";

/** A key that is not indexed, and the reason. Both strings are latin1. */
export interface IndexFailure {
  readonly key: string;
  readonly error: string;
}

/** The state of an index on one member. */
export interface IndexStatistics {
  readonly documents: number;
  /** The number of distinct terms. */
  readonly terms: number;
  /** The number of entries in all lists of documents. */
  readonly records: number;
  /** The memory of the index, including `vectorBytes`. */
  readonly bytes: number;
  readonly vectorBytes: number;
  /** The number of keys that were not indexed because of an invalid value. */
  readonly failures: number;
  /** Some of those keys, the most recently written first. */
  readonly latestFailures: readonly IndexFailure[];
  /** The finished part of the build, from 0 to 1. It is 1 only when the index is built. */
  readonly progress: number;
  /** Whether indexing waits for memory. */
  readonly isPaused: boolean;
}

/** A part of the reply. A number is an integer, and a function writes any other type. */
type Value = string | number | readonly Value[] | ((out: ReplyWriter) => void);
type Entries = Readonly<Record<string, Value>>;

/** Other text is written as a bulk string, because clients limit the length of a line, and decode it as UTF-8. */
const simpleText = /^[ -~]{0,1024}$/;

/**
 * Writes the reply of FT.INFO. Up to `stopwords_list`, the entries have the positions at which node-redis 4 reads them.
 * The figures of structures that only Redis has are 0.
 */
export function writeInfo(out: ReplyWriter, name: string, schema: Schema, statistics: IndexStatistics): void {
  const { documents, records, bytes, vectorBytes, failures, progress } = statistics;
  const [lastFailure] = statistics.latestFailures;
  const zero = double(0);
  map({
    index_name: name,
    index_options: [],
    index_definition: map({
      key_type: schema.keyType,
      prefixes: schema.prefixes,
      default_score: double(schema.score),
    }),
    attributes: schema.fields.map(attribute),
    num_docs: documents,
    max_doc_id: 0,
    num_terms: statistics.terms,
    num_records: records,
    inverted_sz_mb: mebibytes(bytes - vectorBytes),
    vector_index_sz_mb: mebibytes(vectorBytes),
    total_inverted_index_blocks: 0,
    ...all(zero, "offset_vectors_sz_mb doc_table_size_mb sortable_values_size_mb key_table_size_mb"),
    records_per_doc_avg: double(documents && records / documents),
    bytes_per_record_avg: double(records && (bytes - vectorBytes) / records),
    ...all(zero, "offsets_per_term_avg offset_bits_per_record_avg"),
    hash_indexing_failures: failures,
    indexing: Number(progress < 1),
    percent_indexed: double(progress),
    gc_stats: map({
      ...all(zero, "bytes_collected total_ms_run total_cycles average_cycle_time_ms last_run_time_ms"),
      ...all(zero, "gc_numeric_trees_missed gc_blocks_denied"),
    }),
    cursor_stats: map(all(0, "global_idle global_total index_capacity index_total")),
    ...(schema.stopWords === defaultStopWords ? {} : { stopwords_list: [...schema.stopWords].map(bulk) }),
    total_index_memory_sz_mb: mebibytes(bytes),
    ...all(zero, "tag_overhead_sz_mb text_overhead_sz_mb geoshapes_sz_mb"),
    cleaning: 0,
    "Index Errors": map({
      "indexing failures": failures,
      "last indexing error": lastFailure?.error ?? "N/A",
      "last indexing error key": bulk(lastFailure?.key ?? "N/A"),
      "background indexing status": statistics.isPaused ? "paused: maxmemory is reached" : "OK",
    }),
  })(out);
}

/** Describes a field. Its flags follow the entries in RESP2, and are one more entry in RESP3. */
function attribute(field: Field): Value {
  const entries = {
    identifier: field.identifier,
    attribute: field.name,
    type: field.type,
    ...optionsOf(field),
  };
  const flags = Object.entries({
    CASESENSITIVE: field.type === "TAG" && field.isCaseSensitive,
    SORTABLE: field.isSortable,
    UNF: field.isUnnormalized,
    NOSTEM: field.type === "TEXT" && !field.isStemmed,
    NOINDEX: !field.isIndexed,
    WITHSUFFIXTRIE: field.hasSuffixTrie,
    INDEXEMPTY: field.indexesEmpty,
    INDEXMISSING: field.indexesMissing,
  }).flatMap(([flag, isSet]) => (isSet ? [flag] : []));
  return (out) =>
    write(
      out,
      out.protocol === 2 ? [...Object.entries(entries).flat(), ...flags] : map({ ...entries, flags }),
    );
}

function optionsOf(field: Field): Entries {
  if (field.type === "TEXT") return { WEIGHT: double(field.weight) };
  if (field.type === "TAG") return { SEPARATOR: field.separator };
  if (field.type !== "VECTOR") return {};
  return {
    algorithm: field.algorithm,
    data_type: field.elementType,
    dim: field.dimensions,
    distance_metric: field.metric,
    ...Object.fromEntries(field.tuning),
  };
}

function write(out: ReplyWriter, value: Value): void {
  if (typeof value === "function") value(out);
  else if (typeof value === "number") out.integer(value);
  else if (typeof value !== "string") {
    out.array(value.length);
    for (const element of value) write(out, element);
  } else if (simpleText.test(value)) out.simple(value);
  else out.bulkText(value);
}

function map(entries: Entries): (out: ReplyWriter) => void {
  return (out) => {
    out.map(Object.keys(entries).length);
    for (const part of Object.entries(entries).flat()) write(out, part);
  };
}

/** Returns entries with the same value, whose names are separated by spaces. */
function all(value: Value, names: string): Entries {
  return Object.fromEntries(names.split(" ").map((name) => [name, value]));
}

function double(value: number): Value {
  return (out) => out.double(value);
}

function mebibytes(bytes: number): Value {
  return double(bytes / 1_048_576);
}

function bulk(text: string): Value {
  return (out) => out.bulkText(text);
}
