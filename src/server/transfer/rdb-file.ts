import { KvorumError } from "../../base/errors.ts";
import type { RdbExtent } from "../../peers/actions/members.ts";
import { slotCount } from "../../protocol/key-slot.ts";
import type { RdbVersion } from "../../rdb/version.ts";
import { RdbWriter } from "../../rdb/write-file.ts";
import type { ServerContext } from "../context.ts";
import { confirmCurrent } from "../take-backup.ts";
import type { RdbReader, RdbSource } from "./rdb-exports.ts";

/** The keys that an RDB file contains. It always contains the function libraries, and with keys the search indexes. */
export type RdbKeys = "none" | "own shard" | "all shards";

/**
 * Yields the bytes of an RDB file. Shards are read one after another, so that only one retains old values at a time.
 * Throws KvorumError rather than omit or repeat a slot, if possible before the first chunk.
 */
export async function* rdbFile(server: ServerContext, keys: RdbKeys): AsyncGenerator<Buffer, void> {
  const sources = await sourcesOf(server, keys);
  let reader: RdbReader | undefined = await sources[0]?.open();
  try {
    const { functions } = server.replica.store;
    const versions = [reader, ...sources].map((each) => each?.extent.version ?? 9);
    const version = Math.max(functions.libraries.size > 0 ? 10 : 9, ...versions) as RdbVersion;
    const writer = new RdbWriter(version, {
      "redis-bits": "64",
      ctime: String(Math.floor(server.clock.wallMs() / 1000)),
    });
    for (const library of functions.sorted) writer.library(Buffer.from(functions.codeOf(library), "latin1"));
    yield writer.take();
    for (const source of sources) {
      reader ??= await source.open();
      refuseChanged(reader.extent, { ...source.extent, version });
      for (let chunk = await reader.read(); chunk !== undefined; chunk = await reader.read())
        yield writer.passThrough(chunk);
      reader.close();
      reader = undefined;
    }
    yield writer.end();
  } finally {
    reader?.close();
  }
}

async function sourcesOf(server: ServerContext, keys: RdbKeys): Promise<readonly RdbSource[]> {
  await confirmCurrent(server.replica);
  if (keys === "none") return [];
  if (keys === "own shard") return [await server.rdbExports.probe()];
  const sources = (await server.shards?.rdbExports.probeAll()) ?? [await server.rdbExports.probe()];
  const ends = [0, ...sources.map(({ extent }) => extent.last + 1)];
  if (ends.at(-1) !== slotCount || sources.some(({ extent }, i) => extent.first !== ends[i]))
    throw slotsMoved();
  return sources;
}

function refuseChanged(actual: RdbExtent, expected: RdbExtent): void {
  if (actual.first !== expected.first || actual.last !== expected.last) throw slotsMoved();
  if (actual.version > expected.version)
    throw new KvorumError("TRYAGAIN", "a new hash field TTL needs a later RDB version: try again");
}

function slotsMoved(): KvorumError {
  return new KvorumError("TRYAGAIN", "slots are moving to another shard: try again");
}
