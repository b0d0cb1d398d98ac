import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { limits } from "../base/limits.ts";
import { ClientHosts } from "./client-hosts.ts";

test("a host is forgotten an hour after it last asked, unless it is connected", () => {
  const clock = new TurnClock();
  const hosts = new ClientHosts(clock);
  const names = ["gone", "connected", "asked again"];
  for (const name of names) hosts.add(name);
  clock.advance(3_599_999);
  hosts.expire(new Set());
  hosts.add("asked again");
  clock.advance(1);
  hosts.expire(new Set(["connected", "never asked"]));
  assert.deepEqual(
    [...names, "never asked"].filter((name) => hosts.has(name)),
    ["connected", "asked again"],
  );
});

test("at the limit, a new host replaces the oldest one that is not connected", () => {
  const hosts = new ClientHosts(new TurnClock());
  for (let i = 0; i < limits.sentinelAskersMax; i++) hosts.add(`host ${i}`);
  hosts.expire(new Set(["host 0"]));
  hosts.add("new");
  assert.deepEqual(
    ["host 0", "host 1", "host 2", "new"].filter((name) => hosts.has(name)),
    ["host 0", "host 2", "new"],
  );
});
