import type { FormLimits } from "../../../engine/structures/collections/forms.ts";
import type { Parameter } from "./parameters.ts";
import { type Reading, readMemory, readNumber, readWord } from "./values.ts";

/**
 * Settings of Redis that say how it keeps values and when it does its housekeeping. Tools and tests set them, so they are taken and
 * shown. Those of forms decide what OBJECT ENCODING answers at this node; the others change nothing.
 */
export const formParameters: readonly Parameter[] = [
  ...limitOf("hashEntries", readEntries, "hash-max-listpack-entries", "hash-max-ziplist-entries"),
  ...limitOf("hashBytes", readMemory, "hash-max-listpack-value", "hash-max-ziplist-value"),
  ...limitOf("intsetEntries", readEntries, "set-max-intset-entries"),
  ...limitOf("setEntries", readEntries, "set-max-listpack-entries"),
  ...limitOf("setBytes", readMemory, "set-max-listpack-value"),
  ...limitOf("zsetEntries", readEntries, "zset-max-listpack-entries", "zset-max-ziplist-entries"),
  ...limitOf("zsetBytes", readMemory, "zset-max-listpack-value", "zset-max-ziplist-value"),
  ...limitOf("listSize", readListSize, "list-max-listpack-size", "list-max-ziplist-size"),
  numberHint("list-compress-depth", 0, 0, 2 ** 31 - 1),
  numberHint("active-expire-effort", 1, 1, 10),
  numberHint("maxmemory-eviction-tenacity", 10, 0, 100),
  numberHint("hz", 10, 1, 500),
  ...["rdb-key-save-delay", "key-load-delay"].map(
    (name): Parameter => ({ ...numberHint(name, 0, -(2 ** 31), 2 ** 31 - 1), isHidden: true }),
  ),
  wordHint("sanitize-dump-payload", "no", ["no", "yes", "clients"]),
  ...["dynamic-hz", "activerehashing", "rdbcompression", "aof-use-rdb-preamble", "jemalloc-bg-thread"].map(
    (name) => wordHint(name, "yes", ["yes", "no"]),
  ),
  ...["eviction", "expire", "server-del", "user-del", "user-flush"].map((event) =>
    wordHint(`lazyfree-lazy-${event}`, "no", ["yes", "no"]),
  ),
  wordHint("replica-lazy-flush", "no", ["yes", "no"]),
  wordHint("activedefrag", "no", ["yes", "no"]),
];

/** A limit of forms, under its name and the name that it had before. */
function limitOf(
  limit: keyof FormLimits,
  readValue: (text: string) => Reading<number>,
  ...names: readonly string[]
): Parameter[] {
  return names.map((name) => ({
    name,
    read: ({ settings }) => String(settings.forms[limit]),
    change: (text, settings) => {
      const reading = readValue(text);
      if ("problem" in reading) return reading.problem;
      return () => {
        settings.forms[limit] = reading.value;
      };
    },
  }));
}

function numberHint(name: string, initial: number, min: number, max: number): Parameter {
  return hint(name, String(initial), (text) => readNumber(text, min, max));
}

function wordHint(name: string, initial: string, known: readonly string[]): Parameter {
  return hint(name, initial, (text) => readWord(text, known));
}

/** A setting that is only kept. */
function hint(
  name: string,
  initial: string,
  readValue: (text: string) => Reading<number | string>,
): Parameter {
  return {
    name,
    read: ({ settings }) => settings.hints.get(name) ?? initial,
    change: (text, settings) => {
      const reading = readValue(text);
      if ("problem" in reading) return reading.problem;
      return () => {
        settings.hints.set(name, String(reading.value));
      };
    },
  };
}

function readEntries(text: string): Reading<number> {
  return readNumber(text, 0, Number.MAX_SAFE_INTEGER);
}

function readListSize(text: string): Reading<number> {
  return readNumber(text, -(2 ** 31), 2 ** 31 - 1);
}
