import { deepEqual } from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { Front } from "../support/etcd/front.ts";
import { etcd, startEtcd } from "../support/etcd/real-etcd.ts";
import { converse } from "../support/server-harness.ts";
import { until } from "../support/until.ts";

/** Patroni's way to follow keys: it reads them through the gateway, and watches from the revision of that answer. */

const prefix = { key: btoa("service/"), range_end: btoa("service0") };

/**
 * Reads and watches a prefix in a store that no etcd client has used. Returns the watch's events for two
 * changes.
 */
async function follow(port: number): Promise<string[]> {
  const post = (path: string, body: unknown): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  const range = await post("kv/range", { ...prefix, serializable: true });
  const { header } = (await range.json()) as { header: { revision: string } };
  const create_request = { ...prefix, start_revision: header.revision, filters: [] };
  const watch = await post("watch", { create_request });
  const key = btoa("service/member");
  await post("kv/put", { key, value: btoa("1") });
  await post("kv/deleterange", { key });
  let text = "";
  for await (const part of watch.body!.pipeThrough(new TextDecoderStream())) {
    text += part;
    if (/"(?:DELETE|canceled)".*\n$/.test(text)) break;
  }
  // One message may carry several changes, so the changes are compared without their messages.
  const changes = text.match(/"created":true|"canceled":true|\{(?:"type":"DELETE",)?"kv":\{[^}]*\}\}/g) ?? [];
  const after = (_: string, revision: string): string =>
    `revision":${Number(revision) - Number(header.revision)}`;
  return changes.map((change) => change.replace(/revision":"(\d+)"/g, after));
}

test("a watch continues from the first range that was read, as in etcd", etcd, async () => {
  await using real = await startEtcd();
  await using empty = await Front.start();
  const expected = await follow(real.port);
  deepEqual(await follow(empty.port), expected);

  // Redis clients have used the store before.
  await using used = await Front.start();
  await converse(used.redis.port, ["set a 1"]);
  deepEqual(await follow(used.port), expected);
});

test("each message of a watch is one HTTP chunk, whatever its size", async (t) => {
  await using front = await Front.start();
  const key = btoa("k");
  const body = JSON.stringify({ create_request: { key } });
  const socket = connect(front.port, "127.0.0.1").on("error", () => {});
  t.after(() => socket.destroy());
  let text = "";
  socket.on("data", (bytes) => {
    text += bytes;
  });
  socket.write(`POST /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  await until(() => text.endsWith('"created":true}}\n\r\n'));
  for (const size of [1, 10_000, 1_000_000, 1]) {
    text = "";
    const value = btoa("v".repeat(size));
    await fetch(`http://127.0.0.1:${front.port}/v3/kv/put`, {
      method: "POST",
      body: JSON.stringify({ key, value }),
    });
    await until(() => text.endsWith("\n\r\n"));
    const [length, chunk] = text.split("\r\n");
    deepEqual([length, JSON.parse(chunk!).result.events[0].kv.value], [chunk!.length.toString(16), value]);
  }
});
