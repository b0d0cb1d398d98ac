import assert from "node:assert/strict";
import { test } from "node:test";
import type { ChangeBatch } from "../../watches/contract.ts";
import { ResponseEncoder } from "../calls/answers.ts";
import { decode } from "../messages/codec.ts";
import { toJson } from "../messages/json.ts";
import { WatchEvents } from "./events.ts";

const sizes = [1, 100_000, 2];
const changes = sizes.map((size, i) => ({
  revision: 2 + i,
  key: Buffer.from("key"),
  state: { type: "string", value: Buffer.alloc(size, "v"), created: 2, modified: 2 + i, version: 1 + i },
}));
const options = { wantsPuts: true, wantsDeletes: true, wantsPrevious: false, allowsFragments: false };
const events = new WatchEvents(new ResponseEncoder());
/** Each call has a batch of its own, as watches of different key ranges do. */
const responseOf = (id: bigint, isJson: boolean): readonly Buffer[] =>
  events.responseOf({ changes } as unknown as ChangeBatch, id, { ...options, isJson });

test("watches share the bytes of a large event, in gRPC and in JSON", () => {
  for (const isJson of [false, true]) {
    const buffers = new Set([0n, 0n, 1n, 2n].flatMap((id) => responseOf(id, isJson)));
    assert.ok(Buffer.concat([...buffers]).length < 150_000);
  }
});

test("shared and copied events form one message, in order", () => {
  const frame = Buffer.concat(responseOf(1n, false));
  assert.equal(frame.readUInt32BE(1), frame.length - 5);
  const response = decode("WatchResponse", frame, 5, frame.length);
  assert.deepEqual(
    response.events.map(({ kv }) => kv?.value.length),
    sizes,
  );
  assert.equal(`${Buffer.concat(responseOf(1n, true))}`, `{"result":${toJson("WatchResponse", response)}}\n`);
});
