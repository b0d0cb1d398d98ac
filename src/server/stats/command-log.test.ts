import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { systemClock } from "../../platform/clock.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import type { Settings } from "../../settings/settings.ts";
import type { ClientState } from "../connection/client-state.ts";
import { createCommandLogs } from "./command-log.ts";

test("the slow log has the writes of a polling client, and only its long reads", () => {
  const { slow } = createCommandLogs(systemClock, { slowlogEntries: 10 } as Settings);
  const client = { isPolling: true, remoteAddress: "", name: "page" } as ClientState;
  for (const [name, micros] of [
    ["get", limits.slowPollMicros - 1],
    ["keys", limits.slowPollMicros],
    ["del", 1],
  ] as const)
    slow.add(micros, commandNamed(name)!, encodeArguments([Buffer.from(name), Buffer.from("key")]), client);
  assert.deepEqual(
    slow.latest(10).map(({ words }) => words[0]),
    ["del", "keys"],
  );
});
