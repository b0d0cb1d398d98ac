import assert from "node:assert/strict";
import { test } from "node:test";
import type { ChangeBatch } from "../../watches/contract.ts";
import { ResponseEncoder } from "../calls/answers.ts";
import { WatchEvents } from "./events.ts";

test("gRPC watches share the bytes of a large event, and get the same message as with a copy", () => {
  const state = { type: "string", value: Buffer.alloc(100_000, "v"), created: 2, modified: 2, version: 1 };
  const batch = { changes: [{ revision: 2, key: Buffer.from("key"), state }] } as unknown as ChangeBatch;
  const options = { wantsPuts: true, wantsDeletes: true, wantsPrevious: false, allowsFragments: false };
  const events = new WatchEvents(new ResponseEncoder());
  const framesOf = (id: bigint, isJson: boolean) => events.framesOf(batch, id, { ...options, isJson });
  const buffers = new Set([1n, 2n, 3n].flatMap((id) => framesOf(id, false)));
  assert.ok(Buffer.concat([...buffers]).length < 101_000);
  assert.deepEqual([Buffer.concat(framesOf(1n, false))], framesOf(1n, true));
});
