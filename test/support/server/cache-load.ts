import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import type { RawClient } from "./raw-client.ts";

/** Returns a numeric field of INFO. */
export async function info(client: RawClient, field: string): Promise<number> {
  return numberOf(String(await client.call("INFO")), field);
}

/** Returns a node's memory use, excluding client buffers, as a fraction of maxmemory. */
export async function shareOfLimit(client: RawClient): Promise<number> {
  const text = String(await client.call("INFO", "memory"));
  return (
    (numberOf(text, "used_memory") - numberOf(text, "mem_not_counted_for_evict")) /
    numberOf(text, "maxmemory")
  );
}

/** Sends `count` commands in one pipeline, and returns the distinct error replies. */
export async function flood(
  client: RawClient,
  count: number,
  wordsOf: (i: number) => string[],
): Promise<string[]> {
  client.send(Buffer.concat(Array.from({ length: count }, (_, i) => encodeRequest(wordsOf(i)))));
  return [...new Set((await client.replies(count)).map(String))].filter((reply) => reply.startsWith("-"));
}

function numberOf(text: string, field: string): number {
  return Number(new RegExp(`^${field}:(\\d+)`, "m").exec(text)![1]);
}
