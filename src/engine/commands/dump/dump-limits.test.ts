import assert from "node:assert/strict";
import { test } from "node:test";
import { type EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import type { limits } from "../../../base/limits.ts";

function addEntries(client: EngineClient, count: number, field = "f"): void {
  for (let i = 1; i <= count; i++) client.run("XADD", "k", i, field, "v");
}

/** Each case has a limit, and fills the key `k` so that it needs exactly that value of the limit. */
const cases: readonly [keyof typeof limits, number, (client: EngineClient) => void][] = [
  ["dumpUnslicedElementsMax", 10, (client) => addEntries(client, 10)],
  // A node stores the field name once, but every entry counts it.
  ["dumpBytesMax", 100 * 1_001, (client) => addEntries(client, 100, "f".repeat(1_000))],
  [
    "dumpGroupRowsMax",
    2 + 1 + 10,
    (client) => {
      addEntries(client, 10);
      for (const group of ["g", "h"]) client.run("XGROUP", "CREATE", "k", group, 0);
      client.run("XREADGROUP", "GROUP", "g", "c", "STREAMS", "k", ">");
    },
  ],
  [
    "dumpElementsMax",
    2 * 3,
    (client) => {
      for (const id of [1, 2]) client.run("XADD", "k", id, "a", 1, "b", 2, "c", 3);
    },
  ],
  ["dumpGroupRowsMax", 2 * 3, (client) => client.run("XADD", "k", 1, "a", 1, "b", 2, "c", 3)],
  [
    "dumpUnslicedElementsMax",
    3,
    (client) => {
      client.run("HSET", "k", "a", 1, "b", 2, "c", 3);
      client.run("HEXPIRE", "k", 100, "FIELDS", 1, "a");
    },
  ],
];

test("DUMP and RESTORE reject the same values", () => {
  for (const [name, needed, fill] of cases) {
    const client = newestClient();
    fill(client);
    const payload = client.reply("DUMP", "k") as Buffer;
    {
      using _limits = lowerLimits({ valueBytesMax: 1_000, [name]: needed - 1 });
      assert.match(client.run("DUMP", "k"), /^-TOO_LARGE DUMP takes/, name);
      assert.match(client.run("RESTORE", "copy", 0, payload), /^-/, name);
    }
    using _limits = lowerLimits({ valueBytesMax: 1_000, atOnceWorkMax: 1, [name]: needed });
    assert.equal(client.run("RESTORE", "copy", 0, payload), "OK", name);
    using _time = lowerLimits({ atOnceWorkMax: 1e9 });
    assert.deepEqual(client.reply("DUMP", "copy"), payload, name);
  }
});

test("DUMP returns no payload that is too long for RESTORE", () => {
  const client = newestClient();
  client.run("ZADD", "k", 0.1, "a", 0.2, "b");
  using _limits = lowerLimits({ dumpPayloadBytesMax: (client.reply("DUMP", "k") as Buffer).length - 1 });
  assert.match(client.run("DUMP", "k"), /^-TOO_LARGE DUMP takes values that it can encode in \d+ bytes/);
});

test("RESTORE stores no string that is longer than an element, in any position", () => {
  const long = "x".repeat(101);
  const values = [
    [["RPUSH", "k", long]],
    [["SADD", "k", long]],
    [["ZADD", "k", 1, long]],
    [["HSET", "k", long, "v"]],
    [["HSET", "k", "f", long]],
    [["XADD", "k", 1, long, "v"]],
    [["XADD", "k", 1, "f", long]],
    [["XGROUP", "CREATE", "k", long, 0, "MKSTREAM"]],
    [
      ["XGROUP", "CREATE", "k", "g", 0, "MKSTREAM"],
      ["XGROUP", "CREATECONSUMER", "k", "g", long],
    ],
  ];
  for (const commands of values) {
    const client = newestClient();
    for (const command of commands) client.run(...command);
    const payload = client.reply("DUMP", "k") as Buffer;
    using _limits = lowerLimits({ elementBytesMax: 100 });
    const reply = client.run("RESTORE", "copy", 0, payload);
    assert.equal(reply, "-TOO_LARGE a value may have 100 bytes, this one has 101", String(commands));
    assert.equal(client.run("EXISTS", "copy"), "0");
  }
});
