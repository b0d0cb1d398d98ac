import { equal, match } from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test } from "node:test";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { lowerLimits } from "../support/with-limits.ts";

test("a client that does not read its responses gets an error and is disconnected", async () => {
  using _ = lowerLimits({ etcdStalledMsMax: 100 });
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  const value = Buffer.alloc(1_400_000, "x");
  const keys = Array.from({ length: 10 }, (_, i) => Buffer.from(`k${i}`));
  for (const key of keys) await client.call("KV/Put", ["PutRequest", { key, value }], "PutResponse");
  const session = http2.connect(`http://127.0.0.1:${front.port}`, { settings: { initialWindowSize: 0 } });
  session.on("error", () => {});
  const goneAway = once(session, "goaway");
  // Each response is 14 MB, and none may be sent.
  const range = Buffer.from("\n\x01k\x12\x01l");
  const request = Buffer.concat([Buffer.from([0, 0, 0, 0, range.length]), range]);
  for (let i = 0; i < 25; i++) {
    const stream = session.request({ ":method": "POST", ":path": "/etcdserverpb.KV/Range" });
    stream.on("error", () => {});
    stream.end(request);
  }
  const [code, , reason] = await goneAway;
  equal(code, http2.constants.NGHTTP2_ENHANCE_YOUR_CALM);
  match(String(reason), /responses are not read/);
  session.destroy();
});
