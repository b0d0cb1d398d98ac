import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientContext } from "../../server/context.ts";
import { settingsOf } from "./link-protocol.ts";

test("a forwarded stale read is linearizable, and so is a quorum read if the client may cache its reply", () => {
  const forwardedModes = (isOn: boolean): string[] =>
    ["stale", "quorum", "lease"].map((readMode) => {
      const state = { user: "default", noTouch: false, tracker: { isOn } };
      const request = { readMode, readQuorum: 0, writeQuorum: 0 };
      return settingsOf({ state, request, out: { protocol: 3 } } as ClientContext, 0).split(" ")[3]!;
    });
  assert.deepEqual(forwardedModes(false), ["linearizable", "quorum", "lease"]);
  assert.deepEqual(forwardedModes(true), ["linearizable", "linearizable", "lease"]);
});
