import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { HandClock } from "../../test/support/log/harness.ts";
import { SteppedTime } from "../../test/support/stepped-time.ts";
import { limits } from "../base/limits.ts";
import type { Stream } from "../platform/net/net.ts";
import { HandshakeConnection, type HandshakeConnectionParts } from "./greeting.ts";
import { type Hello, releaseFields } from "./hello.ts";
import { ClusterSecrets } from "./secrets.ts";

function helloOf(role: string, nonce: number): Hello {
  const id = "0".repeat(16);
  return {
    ...{ ...releaseFields, cluster: "", id: role, incarnation: id, boot: 1, run: id, purpose: "ask" },
    ...{ peer: "127.0.0.1:1", client: "127.0.0.1:2", nonce: String(nonce).repeat(32) },
  };
}

/** Runs a handshake in which everything sent takes `delayMs` to arrive. Returns the outcome on both sides. */
async function shake(delayMs: number): Promise<string[]> {
  const time = new SteppedTime();
  const clock = time.newClock();
  const outcomes: string[] = [];
  const sides: HandshakeConnection[] = (["dialer", "acceptor"] as const).map((role, i) => {
    const write = (bytes: Buffer): void =>
      void clock.after(delayMs, () => sides[1 - i]!.received(bytes, bytes.length));
    return new HandshakeConnection(role, {
      clock,
      secrets: new ClusterSecrets("secret"),
      own: helloOf(role, i),
      authorize: () => undefined,
      opened: () => {
        outcomes.push("opened");
        return { received: () => true, drained() {}, ended() {}, closed() {} };
      },
      failed: ({ reason }) => void outcomes.push(reason),
    }).use({ write, end() {} } as unknown as Stream);
  });
  sides[0]!.connected();
  await time.step(100, 100);
  return outcomes;
}

test("a slow handshake succeeds as long as it makes progress", async () => {
  assert.deepEqual(await shake(limits.peerGreetingMsMax * 0.4), ["opened", "opened"]);
  const failure = `the handshake made no progress for ${limits.peerGreetingMsMax} ms`;
  assert.deepEqual(await shake(limits.peerGreetingMsMax * 2), [failure, failure]);
});

test("a handshake times out exactly one limit after its last progress", () => {
  for (const connectedMs of [undefined, 1, 2_000]) {
    const clock = new HandClock();
    const failed = mock.fn();
    const parts = { clock, secrets: new ClusterSecrets("secret"), own: helloOf("dialer", 0), failed };
    const side = new HandshakeConnection("dialer", parts as unknown as HandshakeConnectionParts);
    side.use({ write() {}, end() {}, destroy() {} } as unknown as Stream);
    clock.move(connectedMs ?? 0);
    if (connectedMs !== undefined) side.connected();
    for (let ms = 1; ms < limits.peerGreetingMsMax; ms++) clock.move(1);
    assert.equal(failed.mock.callCount(), 0);
    clock.move(1);
    assert.equal(failed.mock.callCount(), 1);
  }
});
