import { KvorumError } from "../../../base/errors.ts";
import type { Library } from "../../../engine/state/scripts/functions.ts";
import { sleep } from "../../../platform/clock.ts";
import type { ShardParts } from "../../parts.ts";
import { type Comparison, compare, hashOf, type Item, type SharedKind, type Side } from "./kind.ts";

/** A difference is repaired only if it lasts this long, because a command is usually on its way to the other shard. */
const settleMs = 500;

/**
 * The libraries of functions. Every shard executes the FUNCTION commands itself, so this only repairs a change that
 * some have missed. The newest change of a library wins. A deleted library has the value "".
 */
export class FunctionsKind implements SharedKind {
  readonly #parts: ShardParts;
  readonly #hashes = new WeakMap<Library, string>();

  constructor(parts: ShardParts) {
    this.#parts = parts;
  }

  get digest(): string {
    const { functions } = this.#parts.server.replica.store;
    return hashOf(functions.sorted.map((library) => this.#hashOf(library)));
  }

  read(selected?: string): Item[] {
    const { functions } = this.#parts.server.replica.store;
    const { libraries, changes } = functions;
    const names = selected === undefined ? new Set([...libraries.keys(), ...changes.names()]) : [selected];
    return [...names].map((name) => {
      const library = libraries.get(name);
      const value = library && (selected === undefined ? this.#hashOf(library) : functions.codeOf(library));
      return [name, value ?? "", changes.get(name).atMs];
    });
  }

  async reconcile(here: Side, home: Side): Promise<void> {
    const differences = async (): Promise<Comparison[]> =>
      (await compare("functions", here, home)).filter(({ newer, older }) => newer.value !== older.value);
    const idOf = ({ name, newer, older }: Comparison): string => `${name} ${newer.atMs} ${older.atMs}`;
    const earlier = new Set((await differences()).map(idOf));
    await sleep(this.#parts.server.clock, settleMs);
    const lasting = (await differences()).filter((one) => earlier.has(idOf(one)));
    let failure: KvorumError | undefined;
    // An earlier change may have freed the name of a function for a later one.
    for (const one of lasting.sort((a, b) => a.newer.atMs - b.newer.atMs))
      await copy(one).catch(({ code, message }: KvorumError) => {
        failure ??= new KvorumError(code, `library '${one.name.slice(0, 128)}' cannot be copied: ${message}`);
      });
    if (failure !== undefined) throw failure;
  }

  #hashOf(library: Library): string {
    const { functions } = this.#parts.server.replica.store;
    const hash = this.#hashes.get(library) ?? hashOf(functions.codeOf(library));
    this.#hashes.set(library, hash);
    return hash;
  }
}

async function copy({ name, newer, older }: Comparison): Promise<void> {
  if (newer.atMs === 0 && older.atMs === 0)
    throw new KvorumError(
      "ERR",
      "each shard has its own version from an earlier release. Choose one with FUNCTION LOAD REPLACE",
    );
  const [, code, atMs] = (await newer.side.read("functions", name))[0]!;
  if (atMs === newer.atMs) await older.side.write(["KVORUM", "LIBRARY", name, older.atMs, atMs, code]);
}
