import { KvorumError } from "../../base/errors.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { SavedIndex } from "../../rdb/file.ts";
import { type ClusterKeys, isUnsupported } from "../cluster-keys.ts";
import { replyFieldsOf } from "../pages.ts";
import { infoField } from "../redis/info.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import type { SourceParts } from "../source.ts";
import { bytesOf, type Definition, definitionOf, isSameDefinition, listOf, textOf } from "./definition.ts";
import { listIndexes, unlistedIndexes } from "./listing.ts";

type Server = Pick<ClusterKeys, "call">;

const concurrentIndexes = 100;

/** Copies or compares the definitions and aliases of search indexes. They are not keys, so SCAN does not find them. */
export class IndexTransfer {
  readonly #parts: Pick<SourceParts, "cluster" | "report">;
  readonly #mode: "copy" | "compare";
  /** The indexes that both ends had after an earlier transfer. Only these are dropped or replaced. */
  readonly #copied = new Map<string, Definition>();
  /** The index of each alias that both ends had after an earlier transfer. */
  #copiedAliases = new Map<string, string>();
  /** The names in the latest listing of the source, or undefined if it has no search. */
  #listed: ReadonlySet<string> | undefined = new Set();

  constructor(parts: Pick<SourceParts, "cluster" | "report">, mode: "copy" | "compare") {
    this.#parts = parts;
    this.#mode = mode;
  }

  /** Resolves with descriptions of what was not copied, or differs. */
  async transfer(source: RedisSource): Promise<string[]> {
    const names = await listIndexes(source);
    if (names instanceof ReplyError)
      return [`the search indexes: allow FT._LIST and FT.INFO in the source (${names.message})`];
    this.#listed = names && new Set(names);
    if (names === undefined) return [];
    const aliases = new Map<string, string>();
    return [
      ...(await unlistedIndexes(source, names.length)),
      ...(await problemsOf("index", new Set([...this.#copied.keys(), ...names]), async (name) => {
        const problem = await this.#transferListed(source, name);
        if (problem !== "" || !this.#copied.has(name)) return problem;
        for (const alias of await this.#list(source, "FT.ALIASLIST", name)) aliases.set(alias, name);
        const hasSynonyms = !source.isKvorum && (await this.#list(source, "FT.SYNDUMP", name)).length > 0;
        return hasSynonyms ? "it is without its synonyms, so queries find fewer documents" : "";
      })),
      ...(await this.#transferAliases(aliases)),
    ];
  }

  /** Transfers only the indexes whose names have appeared or disappeared, so that a new one is built before the cutover. */
  async transferChanges(source: RedisSource): Promise<string[]> {
    const names = this.#listed && (await listIndexes(source));
    if (names instanceof ReplyError) return [];
    const [before, now] = [this.#listed, names && new Set(names)];
    this.#listed = now;
    if (before === undefined || now === undefined) return [];
    return problemsOf(
      "index",
      [...before, ...now].filter((name) => before.has(name) !== now.has(name)),
      async (name) => this.#transferListed(source, name),
    );
  }

  /** Transfers the indexes of an RDB file, and reports what was not copied, or differs. */
  async transferSaved(indexes: readonly SavedIndex[]): Promise<void> {
    const definitions = new Map(indexes.map(({ name, words }) => [name, words]));
    const problems = await problemsOf("index", definitions.keys(), (name) =>
      this.#transferIndex(name, definitions.get(name)),
    );
    const aliases = indexes
      .filter(({ name }) => this.#copied.has(name))
      .flatMap(({ name, aliases }) => aliases.map((alias) => [alias, name] as const));
    for (const problem of [...problems, ...(await this.#transferAliases(new Map(aliases)))])
      this.#parts.report.skip(problem);
  }

  async #transferListed(source: RedisSource, name: string): Promise<string> {
    // The name of a dropped index may have become an alias, for which FT.INFO would describe another index.
    return this.#transferIndex(
      name,
      this.#listed!.has(name) ? definitionIn(await infoOf(source, name)) : undefined,
    );
  }

  /** Resolves with the reason for a failure, or "". `wanted` is a result of `definitionIn`. */
  async #transferIndex(name: string, wanted: Definition | ReplyError | undefined): Promise<string> {
    const { cluster, report } = this.#parts;
    if (wanted instanceof ReplyError) return `it cannot be read in the source (${wanted.message})`;
    const info = await infoOf(cluster, name);
    if ((indexNameIn(info) ?? name) !== name)
      return wanted === undefined
        ? ""
        : "in the cluster, it is an alias: remove that with FT.ALIASDEL, and import again";
    let existing = definitionIn(info);
    if (existing instanceof ReplyError) {
      if (!isUnsupported(existing)) return `it cannot be read in the cluster (${existing.message})`;
      existing = undefined;
    }
    if (!matches(existing, wanted) && matches(existing, this.#copied.get(name))) {
      const reply = await cluster.call(0, ["FT.DROPINDEX", bytesOf(name)]);
      if (reply instanceof ReplyError) return `its old definition cannot be dropped (${reply.message})`;
      report.indexes.delete(String(bytesOf(name)));
      existing = undefined;
    }
    this.#copied.delete(name);
    if (wanted === undefined) return "";
    if (existing === undefined) {
      const problem = await this.#write("FT.CREATE", name, ...wanted);
      if (problem !== "") return problem;
      report.indexes.add(String(bytesOf(name)));
    } else if (!matches(existing, wanted))
      return "the cluster has another definition: drop that with FT.DROPINDEX, and import again";
    this.#copied.set(name, wanted);
    return "";
  }

  /** `wanted` has the index of each alias. */
  #transferAliases(wanted: ReadonlyMap<string, string>): Promise<string[]> {
    const before = this.#copiedAliases;
    this.#copiedAliases = new Map();
    return problemsOf("alias", new Set([...before.keys(), ...wanted.keys()]), async (alias) => {
      const existing = indexNameIn(await infoOf(this.#parts.cluster, alias));
      const isOwn = existing !== undefined && existing === before.get(alias);
      const index = wanted.get(alias);
      if (index === undefined) return isOwn ? this.#write("FT.ALIASDEL", alias) : "";
      if (existing !== undefined && existing !== index && !isOwn)
        return `in the cluster, it stands for the index ${bytesOf(existing)}: remove it there, and import again`;
      this.#copiedAliases.set(alias, index);
      return existing === index ? "" : this.#write(isOwn ? "FT.ALIASUPDATE" : "FT.ALIASADD", alias, index);
    });
  }

  /** Creates or changes something in the cluster. Resolves with the reason for a failure, or "". */
  async #write(command: string, ...args: readonly string[]): Promise<string> {
    if (this.#mode === "compare") return "it is missing in the cluster";
    const reply = await this.#parts.cluster.call(0, [command, ...args.map(bytesOf)]);
    return reply instanceof ReplyError ? `the cluster rejects it (${reply.message})` : "";
  }

  /** Resolves with the aliases or synonyms of an index. If the source may have some and does not list them, adds a note. */
  async #list(source: RedisSource, command: "FT.ALIASLIST" | "FT.SYNDUMP", name: string): Promise<string[]> {
    const reply = await source.call(0, [command, bytesOf(name)]);
    if (!(reply instanceof ReplyError)) return listOf(reply).flat().map(textOf);
    // Valkey has neither feature. Redis has had aliases for longer than the command that lists them.
    const isRedis = !source.isKvorum && infoField(source.info, "valkey_version") === undefined;
    if (!isUnsupported(reply) || (isRedis && command === "FT.ALIASLIST"))
      this.#parts.report.notes.push(
        command === "FT.ALIASLIST"
          ? "the source does not list the aliases of its search indexes: add any that you use with FT.ALIASADD"
          : "the source does not list the synonyms of its search indexes, which are not copied: allow FT.SYNDUMP to check",
      );
    return [];
  }
}

/** Transfers each index or alias, and describes those for which `transfer` resolves with a reason. */
async function problemsOf(
  what: "index" | "alias",
  names: Iterable<string>,
  transfer: (name: string) => Promise<string>,
): Promise<string[]> {
  const problems: string[] = [];
  for (const left = [...names]; left.length > 0;) {
    const batch = left.splice(0, concurrentIndexes);
    const reasons = await Promise.all(batch.map(transfer));
    for (const [i, name] of batch.entries())
      if (reasons[i] !== "") problems.push(`the search ${what} ${bytesOf(name)}: ${reasons[i]}`);
  }
  return problems;
}

function matches(a: Definition | undefined, b: Definition | undefined): boolean {
  return a !== undefined && b !== undefined && isSameDefinition(a, b);
}

function infoOf(server: Server, name: string): Promise<Reply> {
  return server.call(0, ["FT.INFO", bytesOf(name)]);
}

/** Returns the name of the index that a reply to FT.INFO describes. It differs from the argument if that is an alias. */
function indexNameIn(info: Reply): string | undefined {
  return info instanceof ReplyError ? undefined : textOf(replyFieldsOf(info).index_name);
}

/** Returns undefined if the server has no such index, and an error if it cannot be read. */
function definitionIn(info: Reply): Definition | ReplyError | undefined {
  if (info instanceof ReplyError) return missingIndex.test(info.message) ? undefined : info;
  try {
    return definitionOf(info);
  } catch (error) {
    if (error instanceof KvorumError) return new ReplyError(error.message);
    throw error;
  }
}

const missingIndex = /no such index|unknown index name|index.* not found/i;
