import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../../platform/clock.ts";
import type { ShardParts } from "../parts.ts";
import { Controller } from "./controller.ts";
import { Machines } from "./machines.ts";

test("a split does not reuse a drained machine that is still erasing its members", async (t) => {
  t.mock.getter(Machines.prototype, "retired", () => ["d"]);
  t.mock.method(Machines.prototype, "confirmRunning", async () => ["d"]);
  t.mock.method(Machines.prototype, "get", () => ({ members: [{ shard: 0 }] }));
  const actions = new Map<string, (fields: object) => Promise<unknown>>();
  const map = [{ shard: 0, first: 0, last: 16383, isReachable: true, members: [{ id: "a", isVoter: true }] }];
  new Controller({
    own: { state: { listen() {} } },
    directory: { map, onChange() {}, refresh() {} },
    requests: { onLeaderAction: actions.set.bind(actions) },
    server: { clock: systemClock, replica: { administration: {}, store: { version: 9 } } },
  } as unknown as ShardParts);
  await assert.rejects(actions.get("preview-split")!({}), /d is still erasing/);
});
