import assert from "node:assert/strict";
import { test } from "node:test";
import { type EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";

/** A stream with the entries 1 to 4. The group "a" has 1 to 3 pending. The group "b" has acknowledged 1, and has 2 pending. */
function withTwoGroups(): EngineClient {
  const client = newestClient();
  for (const id of [1, 2, 3, 4]) client.run("XADD", "s", id, "field", "value");
  for (const [group, count] of Object.entries({ a: 3, b: 2 })) {
    client.run("XGROUP", "CREATE", "s", group, 0);
    client.run("XREADGROUP", "GROUP", group, "ann", "COUNT", count, "STREAMS", "s", ">");
  }
  client.run("XACK", "s", "b", 1);
  return client;
}

/**
 * Lists the stream's entries, those pending in group "a", and those pending in group "b", with one digit per
 * entry.
 */
function stateOf(client: EngineClient): string {
  const replies = ["XRANGE s - +", "XPENDING s a - + 9", "XPENDING s b - + 9"].map((line) =>
    client.run(...line.split(" ")),
  );
  return replies.map((reply) => reply.match(/\d(?=-0)/g)?.join("") ?? "none").join(" ");
}

const untouched = "1234 123 2";
const wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value";
const cases: readonly (readonly [commands: string, lastReply: string, state: string])[] = [
  ["XDELEX s IDS 3 2 9 2", "[1, -1, -1]", "134 123 2"],
  ["XDELEX s KEEPREF IDS 1 2", "[1]", "134 123 2"],
  ["XDELEX s IDS 2 2 4 DELREF", "[1, 1]", "13 13 none"],
  ["XDEL s 2; XDELEX s DELREF IDS 1 2", "[-1]", "134 13 none"],
  ["XDELEX s ACKED IDS 4 1 2 3 4", "[2, 2, 2, 2]", untouched],
  ["XACK s a 1 2 3; XDELEX s ACKED IDS 3 1 2 3", "[1, 2, 2]", "234 none 2"],
  ["XDELEX absent DELREF IDS 2 1 2", "[-1, -1]", untouched],
  ["XACKDEL s a IDS 4 2 2 4 9", "[1, -1, -1, -1]", "134 13 2"],
  ["XACKDEL s b KEEPREF IDS 2 1 2", "[-1, 1]", "134 123 none"],
  ["XACKDEL s a DELREF IDS 1 2", "[1]", "134 13 none"],
  ["XACKDEL s a ACKED IDS 3 1 2 3", "[1, 2, 2]", "234 none 2"],
  ["XACKDEL s a ACKED IDS 1 2; XACKDEL s b ACKED IDS 1 2", "[1]", "134 13 none"],
  ["XACKDEL absent a ACKED IDS 2 1 2", "[-1, -1]", untouched],
  ["XACKDEL s absent DELREF IDS 2 1 2", "[-1, -1]", untouched],
  ["XDELEX s IDS 0 1", "-ERR Number of IDs must be a positive integer", untouched],
  ["XACKDEL s a IDS 2 1", "-ERR The `numids` parameter must match the number of arguments", untouched],
  ["XDELEX s ACKED DELREF IDS 1 1", "-ERR syntax error", untouched],
  ["XDELEX s IDS 2 1 x", "-ERR Invalid stream ID specified as stream command argument", untouched],
  ["SET text 1; XDELEX text IDS 1 1", wrongType, untouched],
  ["SET text 1; XACKDEL text a IDS 1 1", wrongType, untouched],
];

for (const [commands, lastReply, state] of cases) {
  test(commands, () => {
    const client = withTwoGroups();
    const replies = commands.split("; ").map((line) => client.run(...line.split(" ")));
    assert.deepEqual(
      [replies.at(-1), stateOf(client), client.run("EXISTS", "absent")],
      [lastReply, state, "0"],
    );
  });
}
