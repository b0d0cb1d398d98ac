import { limits } from "../../../base/limits.ts";
import { Meter } from "../../../base/meter.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { readFields } from "../../../search/analysis.ts";
import { indexExists, OversizedError, SearchError, unsupported } from "../../../search/errors.ts";
import type { Schema } from "../../../search/schema.ts";
import { addFields, parseSchema } from "../../../search/syntax/schema.ts";
import type { DocumentRules } from "../../../search/values.ts";
import {
  stepsPerChange,
  stepsPerCompiledByte,
  stepsPerElement,
  stepsPerThrow,
  stepsPerWalkedKey,
} from "../../costs.ts";
import { partlyWriting } from "../../etcd/partly-writing.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import type { IndexDefinition } from "../../indexes/definition.ts";
import { isCovered, openDocument } from "../../indexes/key-documents.ts";
import { KeyQueue } from "../../indexes/key-queue.ts";
import { heapBytesOf } from "../../state/indexes/definitions.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
import { introducedIn } from "../../version.ts";
import { syntaxError } from "../shared/errors.ts";
import { removeRecord } from "../shared/values.ts";
import { config } from "./config.ts";
import { findIndex, orReject, wordsAfterName } from "./handler.ts";

const since = introducedIn.searchIndexes;

/** The commands that change or list the definitions of indexes. They never read the content. */
export const indexDefinitionCommands: EngineCommands = {
  "ft.create": {
    run: create,
    since,
    newArguments: { since: introducedIn.doubleVectors, areIn: hasDoubleVectors, what: "FLOAT64" },
    allocates: "elements",
    event: "none",
  },
  "ft.alter": { run: alter, since: introducedIn.indexChanges, allocates: "elements", event: "none" },
  "ft.dropindex": { run: drop, since, allocates: "none", event: ["generic", "del"] },
  "ft.config": { run: config, since: introducedIn.indexChanges, allocates: "none", event: "none" },
  "ft._list": { run: list, since, allocates: "none", event: "none" },
};

function create(x: Execution): void {
  const { args, state, out } = x;
  if (x.db !== 0) out.error("Cannot create index on db != 0");
  else if (state.shard.isActive) out.error(needsOneShard);
  else if (findIndex(x) !== undefined) out.error(indexExists);
  else if (args.lengthOf(1) > limits.searchNameBytesMax)
    out.error(`TOO_LARGE the name of an index may have ${limits.searchNameBytesMax} bytes`);
  else if (state.indexDefinitions.size >= limits.searchIndexesMax)
    out.error(
      `TOO_LARGE there may be ${limits.searchIndexesMax} indexes: drop one, or let several share a TAG field`,
    );
  else {
    const words = wordsAfterName(x);
    x.work += (args.to - args.from) * stepsPerCompiledByte;
    const vectorTypes = state.rules.doubleVectors ? undefined : (["FLOAT32"] as const);
    const schema = orReject(x, () => parseSchema(words, vectorTypes));
    if (schema !== undefined) store(x, { name: args.text(1), words, schema });
  }
}

function hasDoubleVectors(args: Arguments): boolean {
  for (let at = 3; at < args.count; at++) if (args.is(at, "float64") && args.is(at - 1, "type")) return true;
  return false;
}

function alter(x: Execution): void {
  const { args, out } = x;
  const replaced = findIndex(x);
  if (replaced === undefined) out.error("Unknown index name");
  else if (args.is(2, "skipinitialscan")) out.error(unsupported("SKIPINITIALSCAN").message);
  else if (!args.is(2, "schema")) out.error("ALTER must be followed by SCHEMA");
  else if (!args.is(3, "add")) out.error("Unknown action passed to ALTER SCHEMA");
  else {
    const bytes = replaced.words.reduce((sum, word) => sum + word.length + 1, args.to - args.from);
    x.work += parsesPerAlteration * bytes * stepsPerCompiledByte;
    const altered = orReject(x, () => addFields(replaced, wordsAfterName(x).slice(2)));
    if (altered !== undefined) store(x, { name: replaced.name, ...altered }, heapBytesOf(replaced));
  }
}

/** Stores a definition with a new revision, so that each member builds its content. */
function store(x: Execution, parts: Omit<IndexDefinition, "revision">, replacedBytes: number = 0): void {
  const { indexDefinitions, context } = x.state;
  const definition = { ...parts, revision: context.revision };
  const heapBytes = indexDefinitions.heapBytes - replacedBytes + heapBytesOf(definition);
  if (heapBytes > limits.searchDefinitionsHeapBytesMax) {
    x.out.error(
      `TOO_LARGE the definitions of all indexes may take ${limits.searchDefinitionsHeapBytesMax} bytes: drop one, or use fewer fields`,
    );
    return;
  }
  indexDefinitions.add(definition);
  x.changed = true;
  x.out.ok();
}

const needsOneShard =
  "ERR FT.CREATE cannot be used during a split or in a sharded cluster, because an index needs all keys in one shard: see 'kvorum shard merge'";

function list({ state, db, out }: Execution): void {
  const all = db === 0 ? state.indexes.all : [];
  out.set(all.length);
  for (const { name } of all) out.bulkText(name);
}

function drop(x: Execution): void {
  const { args, keyspace, out } = x;
  const definition = findIndex(x);
  // Older releases of redis-py send an empty argument in the place of DD.
  const hasOption = args.count > 2 && args.lengthOf(2) > 0;
  if (args.count > 3 || (hasOption && !args.is(2, "dd"))) out.error(syntaxError);
  else if (definition === undefined) out.error("Unknown Index name");
  else if (!hasOption) finishDrop(x, definition);
  else
    runJob(x, {
      isolation: "write",
      elements: keyspace.records,
      bytes: keyspace.usedBytes,
      *steps(own, budget) {
        const keys = new KeyQueue();
        const cursor = yield* findDocuments(own, budget, definition.schema, keys, 0);
        const removal = removeDocuments(own, budget, definition.schema, keys, cursor);
        // Only a job in slices has its own execution, and lets reads run before it ends.
        yield* own === x ? removal : partlyWriting(own.state, 1, removal);
        finishDrop(own, definition);
      },
    });
}

function finishDrop(x: Execution, { name }: IndexDefinition): void {
  x.state.indexDefinitions.remove(name);
  x.changed = true;
  x.out.ok();
}

/**
 * Fills `keys` with the documents from a cursor on, and returns the next cursor or -1. It walks the keys, because the
 * content differs between members. As in Redis, a key with a field of the wrong type is no document.
 */
function* findDocuments(
  x: Execution,
  budget: Budget,
  schema: Schema,
  keys: KeyQueue,
  from: number,
): Steps<number> {
  const { keyspace } = x;
  const { lenientDocuments } = x.state.rules;
  const visit = (handle: number): void => {
    x.work += stepsPerWalkedKey + schema.prefixes.length * stepsPerElement;
    if (!isCovered(keyspace, handle, schema) || !keyspace.isLive(handle)) return;
    const meter = new Meter();
    let isDocument = true;
    try {
      readFields(schema, openDocument(keyspace, handle), meter, lenientDocuments ? limits : originalRules);
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      isDocument = lenientDocuments && error instanceof OversizedError;
      x.work += stepsPerThrow;
    }
    if (isDocument) keys.push(readKeyOf(keyspace.arena, handle, key));
    x.work += meter.steps;
  };
  let cursor = from;
  while (cursor >= 0 && keys.usedBytes < limits.searchDeletedKeyBytes) {
    if (budget.isSpent()) yield;
    cursor = keyspace.walk(cursor, keysPerCheck, visit);
  }
  return cursor;
}

/** Removes `keys`, and then the documents from a cursor on. */
function* removeDocuments(
  x: Execution,
  budget: Budget,
  schema: Schema,
  keys: KeyQueue,
  start: number,
): Steps {
  for (let cursor = start; keys.count > 0; cursor = yield* findDocuments(x, budget, schema, keys, cursor))
    while (keys.count > 0) {
      const { bytes, from, to } = keys.shift(key);
      removeRecord(x, x.keyspace.locate(bytes, from, to));
      if (budget.spend(stepsPerChange + to - from)) yield;
    }
}

/** The rules before `introducedIn.lenientDocuments`, which old log entries need. */
const originalRules: DocumentRules = {
  searchDocumentBytesMax: 8_388_608,
  searchValuesMax: 1_000_000,
  searchFieldWorkMax: 500_000_000,
  isStrict: true,
};
const parsesPerAlteration = 3;
const keysPerCheck = 4;
const key = new Span();
