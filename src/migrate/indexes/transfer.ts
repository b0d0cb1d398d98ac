import { KvorumError } from "../../base/errors.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { type ClusterKeys, isUnsupported } from "../cluster-keys.ts";
import { valid } from "../pages.ts";
import { infoField } from "../redis/info.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import type { SourceParts } from "../source.ts";
import { bytesOf, type Definition, definitionOf, isSameDefinition, listOf, textOf } from "./definition.ts";

type Server = Pick<ClusterKeys, "call">;

const concurrentIndexes = 100;

/** Copies or compares the definitions of search indexes. They are not keys, so SCAN does not find them. */
export class IndexTransfer {
  readonly #parts: Pick<SourceParts, "cluster" | "report">;
  readonly #mode: "copy" | "compare";
  /** The indexes that both ends had after an earlier transfer. Only these are dropped or replaced. */
  readonly #copied = new Map<string, Definition>();
  /** The names in the latest listing of the source. */
  #listed: ReadonlySet<string> = new Set();

  constructor(parts: Pick<SourceParts, "cluster" | "report">, mode: "copy" | "compare") {
    this.#parts = parts;
    this.#mode = mode;
  }

  /** Resolves with descriptions of what was not copied, or differs. */
  async transfer(source: RedisSource): Promise<string[]> {
    const names = await namesInSource(source);
    if (names instanceof ReplyError)
      return [`the search indexes: allow FT._LIST and FT.INFO in the source (${names.message})`];
    this.#listed = new Set(names);
    return this.#transferAll(source, [...new Set([...this.#copied.keys(), ...names])]);
  }

  /** Transfers only the indexes whose names have appeared or disappeared, so that a new one is built before the cutover. */
  async transferChanges(source: RedisSource): Promise<string[]> {
    const names = await namesInSource(source);
    if (names instanceof ReplyError) return [];
    const [before, now] = [this.#listed, new Set(names)];
    this.#listed = now;
    return this.#transferAll(
      source,
      [...before, ...now].filter((name) => before.has(name) !== now.has(name)),
    );
  }

  async #transferAll(source: RedisSource, names: readonly string[]): Promise<string[]> {
    const problems: string[] = [];
    for (let at = 0; at < names.length; at += concurrentIndexes) {
      const batch = names.slice(at, at + concurrentIndexes);
      const reasons = await Promise.all(batch.map((name) => this.#transferIndex(source, name)));
      for (const [i, name] of batch.entries())
        if (reasons[i] !== "") problems.push(`the search index ${bytesOf(name)}: ${reasons[i]}`);
    }
    return problems;
  }

  /** Resolves with the reason for a failure, or "". */
  async #transferIndex(source: RedisSource, name: string): Promise<string> {
    const { cluster, report } = this.#parts;
    const wanted = await definitionIn(source, name);
    if (typeof wanted === "string") return `it cannot be read in the source (${wanted})`;
    let existing = await definitionIn(cluster, name);
    if (typeof existing === "string") return `it cannot be read in the cluster (${existing})`;
    if (!matches(existing, wanted) && matches(existing, this.#copied.get(name))) {
      const reply = await cluster.call(0, ["FT.DROPINDEX", bytesOf(name)]);
      if (reply instanceof ReplyError) return `its old definition cannot be dropped (${reply.message})`;
      report.indexes.delete(String(bytesOf(name)));
      existing = undefined;
    }
    this.#copied.delete(name);
    if (wanted === undefined) return "";
    if (existing === undefined) {
      if (this.#mode === "compare") return "it is missing in the cluster";
      const reply = await cluster.call(0, ["FT.CREATE", ...[name, ...wanted].map(bytesOf)]);
      if (reply instanceof ReplyError) return `the cluster rejects it (${reply.message})`;
      report.indexes.add(String(bytesOf(name)));
    } else if (!matches(existing, wanted))
      return "the cluster has another definition: drop that with FT.DROPINDEX, and import again";
    this.#copied.set(name, wanted);
    return "";
  }
}

function matches(a: Definition | undefined, b: Definition | undefined): boolean {
  return a !== undefined && b !== undefined && isSameDefinition(a, b);
}

/** Resolves with undefined if the server has no such index, and with the reason if it cannot be read. */
async function definitionIn(server: Server, name: string): Promise<Definition | string | undefined> {
  const info = await server.call(0, ["FT.INFO", bytesOf(name)]);
  if (info instanceof ReplyError && (isUnsupported(info) || missingIndex.test(info.message)))
    return undefined;
  try {
    return definitionOf(valid(info));
  } catch (error) {
    if (error instanceof KvorumError) return error.message;
    throw error;
  }
}

const missingIndex = /no such index|unknown index name|index.* not found/i;

function namesInSource(source: RedisSource): Promise<string[] | ReplyError> | string[] {
  return source.includes(0) && /^module:name=search,/m.test(source.info) ? indexNamesOf(source) : [];
}

/** Resolves with the sorted names of a server's indexes, or with the error if it may have some and does not list them. */
export async function indexNamesOf(server: Server): Promise<string[] | ReplyError> {
  const reply: Reply = await server.call(0, ["FT._LIST"]);
  if (!(reply instanceof ReplyError)) return listOf(reply).map(textOf).sort();
  const count = infoField(String(await server.call(0, ["INFO", "everything"])), "search_number_of_indexes");
  return (count === undefined ? isUnsupported(reply) : count === "0") ? [] : reply;
}
