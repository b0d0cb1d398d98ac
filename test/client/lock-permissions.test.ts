import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

test("LOCK requires permission for the queue's keys, and its help lists only what clients can send", async () => {
  await using node = await LiveServer.start();
  using admin = await RawClient.connect(node.port);
  const [own, foreign] = [
    await admin.call("LEASE", "GRANT", 600_000),
    await admin.call("LEASE", "GRANT", 600_000),
  ];
  await admin.call("LOCK", "TRY", "other", String(foreign));
  for (const [patterns, command, verdict] of [
    ["~nm", `ACQUIRE nm ${own}`, /no permissions/i],
    ["~nm", `TRY nm ${own}`, /no permissions/i],
    ["~nm ~nm/*", `TRY nm ${own}`, /^OK$/],
    ["~nm ~nm/*", `TRY nm ${foreign}`, /no permissions/i],
    ["~nm", "RELEASE nm 1", /no permissions/i],
    ["~nm", "HOLDER nm", /no permissions/i],
    ["~nm %R~nm/*", "RELEASE nm 1", /no permissions/i],
    ["~nm %R~nm/*", "HOLDER nm", /^OK$/],
    ["~nm ~nm/*", "RELEASE nm 1", /^OK$/],
  ] as const) {
    await admin.call("ACL", "SETUSER", "joe", "reset", "+lock", ...patterns.split(" "));
    assert.match(String(await admin.call("ACL", "DRYRUN", "joe", "LOCK", ...command.split(" "))), verdict);
  }
  assert.doesNotMatch(String(await admin.call("LOCK", "HELP")), /JOIN|LEAVE/);
});
