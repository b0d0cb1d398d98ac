import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientContext } from "../../server/context.ts";
import { settingsOf } from "./link-protocol.ts";

test("a forwarded quorum read is linearizable if the client may cache its reply", () => {
  const forwardedMode = (isOn: boolean): string | undefined => {
    const state = { user: "default", noTouch: false, tracker: { isOn } };
    const request = { readMode: "quorum", readQuorum: 0, writeQuorum: 0 };
    return settingsOf({ state, request, out: { protocol: 3 } } as ClientContext, 0).split(" ")[3];
  };
  assert.deepEqual([forwardedMode(false), forwardedMode(true)], ["quorum", "linearizable"]);
});
