import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { reserveSubnet, subnets } from "../../test/support/subnet.ts";
import type { Net } from "../platform/net/net.ts";
import { systemPlatform } from "../platform/platform.ts";
import { ClientRelay } from "./client-relay.ts";

/** Sends a request and half-closes, as nc does. The relay sees the client at `remoteAddress`, and its first target is down. */
async function replyFor(remoteAddress: string): Promise<string> {
  const host = `${reserveSubnet()}.1`;
  const member = createServer({ allowHalfOpen: true }, (socket) => socket.on("error", () => {}).pipe(socket));
  await once(member.listen(7002, host), "listening");
  const net: Net = {
    listen: (options) =>
      systemPlatform.net.listen({
        ...options,
        accept: (stream) =>
          options.accept(Object.defineProperty(stream, "remoteAddress", { value: remoteAddress })),
      }),
  };
  const relay = new ClientRelay({ host, port: 7000 }, { ...systemPlatform, net });
  try {
    await relay.open([`${host}:7001`, `${host}:7002`]);
    return await text(connect(7000, host).end("PING")).catch(() => "");
  } finally {
    await relay.close();
    member.close();
  }
}

test(
  "a client reaches the first member that is up, and gets its reply after a half-close",
  subnets,
  async () => {
    assert.equal(await replyFor("127.0.0.1:5000"), "PING");
  },
);

test("a remote client is not passed to a member that would consider it local", subnets, async () => {
  assert.equal(await replyFor("192.0.2.1:5000"), "");
});

test("the relay listens on a required address of `bind`, and an IPv6 wildcard does not open IPv4", async () => {
  const net: Net = { listen: (options) => Promise.reject(options) };
  const relay = new ClientRelay({ host: "0.0.0.0", port: 7000 }, { ...systemPlatform, net });
  relay.follow({ bind: "-192.0.2.1 ::* 127.0.0.1", port: 7001 });
  await assert.rejects(relay.open([]), { host: "::", port: 7001, isIpv6Only: true });
});
