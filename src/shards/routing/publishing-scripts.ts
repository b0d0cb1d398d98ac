import { nameAt, newProgramCache } from "../../engine/scripts/programs.ts";
import type { TextCache } from "../../engine/scripts/text-cache.ts";
import type { Library } from "../../engine/state/scripts/functions.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { ShardParts } from "../parts.ts";

/** Matches the end of a Lua string that names PUBLISH or SPUBLISH. */
const publishLiteral = /publish["'\]]/i;

/** Recognizes the scripts that may publish, so that all others can run in several shards concurrently. */
export class PublishingScripts {
  readonly #parts: ShardParts;
  readonly #byDigest: TextCache<boolean> = newProgramCache();
  readonly #byLibrary = new WeakMap<Library, boolean>();
  /** The shards that are being asked about a script. */
  readonly #asked = new Set<number>();

  constructor(parts: ShardParts) {
    this.#parts = parts;
    parts.requests.onAction("inspectScript", ({ digest }) => ({ publishes: this.#inspect(digest) }));
  }

  /** Whether a command for `shard` runs a script that names PUBLISH or SPUBLISH, or whose code is still unknown. */
  includes({ script }: Command, args: Arguments, shard: number): boolean {
    if (script === undefined) return false;
    for (let at = 3; at < args.count; at++)
      if (args.is(at, "publish") || args.is(at, "spublish")) return true;
    if (script === "text") return publishLiteral.test(args.text(1));
    if (script === "function") return this.#inspectFunction(args.text(1));
    const digest = nameAt(args, 1);
    if (digest.length !== digestLength) return false;
    const publishes = this.#inspect(digest);
    if (publishes === undefined && !this.#asked.has(shard)) void this.#ask(shard, digest);
    return publishes ?? true;
  }

  #inspect(digest: string): boolean | undefined {
    const known = this.#byDigest.get(digest);
    if (known !== undefined) return known;
    const code = this.#parts.server.replica.store.scripts.textOf(digest);
    if (code !== undefined) this.#byDigest.set(digest, publishLiteral.test(code), 0);
    return this.#byDigest.get(digest);
  }

  #inspectFunction(name: string): boolean {
    const { functions } = this.#parts.server.replica.store;
    const library = functions.find(name)?.library;
    if (library === undefined) return true;
    if (!this.#byLibrary.has(library))
      this.#byLibrary.set(library, publishLiteral.test(functions.codeOf(library)));
    return this.#byLibrary.get(library)!;
  }

  /** EVAL caches a script only in the shard that runs it. After a failure, the script's next call asks again. */
  async #ask(shard: number, digest: string): Promise<void> {
    this.#asked.add(shard);
    const reply = await this.#parts.directory.ask(shard, "inspectScript", { digest }).catch(() => undefined);
    this.#asked.delete(shard);
    if (typeof reply?.publishes === "boolean") this.#byDigest.set(digest, reply.publishes, 0);
  }
}

const digestLength = 40;
