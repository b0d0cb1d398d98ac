import assert from "node:assert/strict";
import { test } from "node:test";
import { StreamId } from "../../src/base/stream-id.ts";
import { Stream } from "../../src/engine/structures/streams/stream.ts";
import { StreamEncoder } from "../../src/engine/types/stream-encoder.ts";
import { decodeDump, encodeDump } from "../../src/rdb/dump.ts";
import { type Idempotency, noIdempotency } from "../../src/rdb/idempotency.ts";
import { RdbInput } from "../../src/rdb/input.ts";
import { Output } from "../../src/rdb/output.ts";
import { readStream } from "../../src/rdb/read-stream.ts";
import { type StreamState, valueTypes } from "../../src/rdb/value.ts";
import { newestClient } from "../support/engine/harness.ts";

/** A DUMP of Redis 8.8. The producer `p` has the IDs `a` and `bb`, and `qq` has `a`. One duplicate was prevented. */
const redisDump = Buffer.from(
  "1b0110000003a3529440000000000000000000c33d404911490000001f00040100010101816602000102200a400c40124007" +
    "000240162004046702030108200d402100042001401d0003403406670205010601ff0481000003a3529440000381000003a3" +
    "529440000000000400070902017002016181000003a3529440000002626281000003a3529440000102717101016181000003" +
    "a3529440000203010e005e193f413198e09f",
  "hex",
);

/** Returns the state of a dumped stream, and the sizes that were counted for its idempotent IDs. */
function read(dump: Buffer, skipsIdempotency = false): { state: Idempotency | undefined; sizes: number[] } {
  const [input, sizes] = [new RdbInput(dump, 1, dump.length - 10), [] as number[]];
  let state: Idempotency | undefined;
  const count = (part: string, bytes: number): unknown => part === "iid" && sizes.push(bytes);
  const end = ({ idempotency }: StreamState): void => {
    state = idempotency;
  };
  const limits = { count, countUnused() {}, fieldsMax: 9, skipsIdempotency };
  assert.ok(readStream(input, dump[0]!, { entry() {}, end }, limits).next().done && !input.hasBytes(1));
  return { state, sizes };
}

function dumpWith(idempotency: Idempotency): Buffer {
  const state = { lastId: new StreamId(), deletedId: new StreamId(), added: 0, groups: [], idempotency };
  return encodeDump(14, (writer) => writer.stream().end(state));
}

test("a stream with idempotent IDs is written as Redis writes it, by the tools and by the engine", () => {
  const copy = encodeDump(14, (writer) => decodeDump(redisDump, 0, redisDump.length, writer));
  assert.equal(copy.toString("hex"), redisDump.toString("hex"));
  const client = newestClient();
  client.run("RESTORE", "s", 0, redisDump);
  assert.deepEqual(read(client.reply("DUMP", "s") as Buffer), read(redisDump));
});

test("reading and writing count the same sizes for producers and IDs", () => {
  const [client, stream, written] = [newestClient(), new Stream(), [] as number[]];
  client.run("RESTORE", "s", 0, redisDump);
  const keyspace = client.engine.keyspaces[0]!;
  stream.openRecord(keyspace, keyspace.locate(Buffer.from("s"), 0, 1));
  const encoder = new StreamEncoder(stream, 0, (kind, bytes) => kind === "iid" && written.push(bytes));
  assert.equal([...encoder.write(new Output())].length, 4, "it yields after the block and after each ID");
  for (const sizes of [written, read(redisDump).sizes]) assert.deepEqual(sizes, [1, 2, 3, 2, 3]);
  assert.deepEqual(read(redisDump, true), { state: undefined, sizes: [] });
});

test("a stream needs the encoding of Redis 8.8 for IDs that have not expired, or for other than the default settings", () => {
  const { ids } = read(redisDump).state!;
  for (const [change, type] of [
    [{ added: 3, duplicates: 1 }, valueTypes.stream3],
    [{ ids: ids.slice(0, 1) }, valueTypes.stream5],
    [{ seconds: 1 }, valueTypes.stream5],
    [{ idsMax: 1 }, valueTypes.stream5],
  ] as const)
    assert.equal(dumpWith({ ...noIdempotency, ...change })[0], type);

  const client = newestClient();
  client.engine.setWallAhead(3_600_000);
  client.run("XADD", "s", "IDMP", "p", "a", "*", "f", "v");
  const types = [99_999, 1].map((ms) => {
    client.now += ms;
    return (client.reply("DUMP", "s") as Buffer)[0];
  });
  assert.deepEqual(types, [valueTypes.stream5, valueTypes.stream2]);
});

test("settings are read within the ranges of Redis, and a stream that has not used the feature has no state", () => {
  for (const change of [{ seconds: 1 }, { seconds: 86_400 }, { idsMax: 1 }, { idsMax: 10_000 }]) {
    const state = { ...noIdempotency, ...change };
    assert.deepEqual(read(dumpWith(state)).state, state);
  }
  for (const change of [{ seconds: 0 }, { seconds: 86_401 }, { idsMax: 0 }, { idsMax: 10_001 }])
    assert.throws(() => read(dumpWith({ ...noIdempotency, ...change })), /IDMP setting that is out of range/);
  for (const added of [0, 1]) {
    // Redis 8.8 also writes the default settings. The two bytes of 101 precede the counters and the footer.
    const dump = dumpWith({ ...noIdempotency, idsMax: 101, added });
    dump[dump.length - 14] = 100;
    assert.deepEqual(read(dump).state, added === 0 ? undefined : { ...noIdempotency, added });
  }
});
