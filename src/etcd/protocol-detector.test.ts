import assert from "node:assert/strict";
import { test } from "node:test";
import { type DetectorParts, HttpVersionDetector } from "./protocol-detector.ts";

test("a connection is unused until its protocol is known, and a gRPC client that awaits the startup is not idle", () => {
  for (const [first, idleness] of [
    ["", "unused"],
    ["PR", "unused"],
    ["PRI", undefined],
    ["GET", "keepAlive"],
  ] as const) {
    const detector = new HttpVersionDetector({
      gate: { isOpen: false, whenOpen() {} },
      choose: () => ({ received: () => true, idleness: "keepAlive" }),
    } as unknown as DetectorParts);
    detector.received(Buffer.from(first), first.length);
    assert.equal(detector.idleness, idleness, first);
  }
});
