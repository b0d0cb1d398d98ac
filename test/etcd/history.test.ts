import { equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { Front } from "../support/etcd/front.ts";

const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** Calls a method through the JSON gateway, and returns the body of its successful response. */
async function post({ port }: Front, path: string, request: object = {}): Promise<string> {
  const body = JSON.stringify(request);
  const response = await fetch(`http://127.0.0.1:${port}/v3/${path}`, { method: "POST", body });
  const text = await response.text();
  equal(response.status, 200, `${path}: ${text}`);
  return text;
}

function firstKnown({ redis }: Front): number {
  return redis.server.replica.store.history.firstKnown(0);
}

test("monitoring and leases start no history", async () => {
  await using front = await Front.start();
  for (const path of ["maintenance/status", "maintenance/alarm", "cluster/member/list", "auth/status"])
    await post(front, path);
  await post(front, "kv/range", { key: base64("health") });
  await post(front, "lease/grant", { TTL: 60 });
  equal(firstKnown(front), 0);
});

for (const path of ["kv/range", "kv/put", "kv/deleterange"])
  test(`${path} starts the history`, async () => {
    await using front = await Front.start();
    await post(front, path, { key: base64("a") });
    notEqual(firstKnown(front), 0);
  });
