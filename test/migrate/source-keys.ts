import { Redis } from "ioredis";
import { encodeDump } from "../../src/rdb/dump.ts";
import { runKvorum } from "../support/command-line.ts";
import { give } from "../support/rdb/collector.ts";
import { examples } from "../support/rdb/examples.ts";

/** A connection that is closed when its test ends. */
export function connect(port: number, db = 0, password = ""): Redis & AsyncDisposable {
  const client = new Redis(port, "127.0.0.1", { db, password });
  return Object.assign(client, { [Symbol.asyncDispose]: async () => void client.disconnect() });
}

/** In 2100. */
const later = 4_102_444_800_000;

/**
 * Writes keys of all types, small and large, in some databases, a third of them with TTLs, some with odd
 * names. Returns their number.
 */
export async function fill(port: number, databases: readonly number[]): Promise<number> {
  for (const db of databases) {
    await using client = connect(port, db);
    for (const [i, value] of examples.entries()) {
      const dump = encodeDump(9, (writer) => give(value, writer));
      await client.call("RESTORE", `key ${i}`, i % 3 === 0 ? later + i : 0, dump, "ABSTTL");
    }
    await client.set("", "an empty name");
    await client.set(Buffer.from([0, 255, 13, 10]), Buffer.from([1, 0, 255]));
  }
  return databases.length * (examples.length + 2);
}

/** Runs `kvorum import` into the server on a port. */
export function importFrom(
  source: string,
  port: number,
  ...more: readonly string[]
): ReturnType<typeof runKvorum> {
  return runKvorum(["import", source, "-c", `127.0.0.1:${port}`, ...more]);
}
