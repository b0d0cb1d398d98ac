import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { aclRuleFor } from "./snippets.ts";

test("the recipe for locks from any Redis client works with its ACL rule", async () => {
  const page = readFileSync(new URL("../../../docs/guides/recipes.md", import.meta.url), "utf8");
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call(
    "ACL",
    "SETUSER",
    "default",
    "reset",
    "on",
    "nopass",
    ...aclRuleFor(page, "> LOCK ACQUIRE")!,
  );
  const [grant, ...lines] = page.match(/(?<=^> ).*/gm)!;
  const lease = String(await client.call(...grant!.split(" ")));
  for (const line of lines)
    assert.ok(Number(await client.call(...line.replace("41", lease).split(" "))) > 0, line);
});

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
