import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

interface Span {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
}

test("an OpenTelemetry collector receives the trace of a write, in consecutive spans", async () => {
  const spans: Span[] = [];
  const paths = new Set<string | undefined>();
  const collector = createServer(async (request, response) => {
    let text = "";
    for await (const part of request) text += part;
    paths.add(request.url);
    for (const { scopeSpans } of JSON.parse(text).resourceSpans)
      for (const scope of scopeSpans) spans.push(...scope.spans);
    response.end("{}");
  });
  await new Promise<void>((resolve) => collector.listen(0, "127.0.0.1", resolve));
  using folder = new TemporaryFolder();
  const endpoint = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
  const startMs = Date.now();
  try {
    await using node = await SpawnedNode.startIn(folder.path, "--otlp-endpoint", endpoint);
    await using client = await RawClient.connect(node.port);
    for (let i = 0; spans.length === 0; i++) await client.call("SET", "key", `${i}`);
  } finally {
    collector.closeAllConnections();
    collector.close();
  }
  assert.deepEqual([...paths], ["/v1/traces"]);
  const write = spans.find(({ name }) => name === "write")!;
  const parts = spans.filter(({ parentSpanId }) => parentSpanId === write.spanId);
  assert.deepEqual(
    parts.map(({ name }) => name),
    ["gather", "replicate and sync", "apply and answer"],
  );
  assert.ok(parts.every(({ traceId }) => traceId === write.traceId));
  const times = [write.startTimeUnixNano, ...parts.map(({ endTimeUnixNano }) => endTimeUnixNano)].map(BigInt);
  assert.ok(
    times.every((time, i) => i === 0 || time >= times[i - 1]!),
    times.join(),
  );
  assert.equal(parts.at(-1)!.endTimeUnixNano, write.endTimeUnixNano);
  assert.ok(
    Number(times[0]! / 1_000_000n) >= startMs - 1_000 && Number(times[0]! / 1_000_000n) <= Date.now(),
  );
});

test("an unreachable collector causes one log line", async () => {
  using folder = new TemporaryFolder();
  const endpoint = `http://127.0.0.1:${await reservePort()}`;
  await using node = await SpawnedNode.startIn(folder.path, "--otlp-endpoint", endpoint);
  await using client = await RawClient.connect(node.port);
  await client.call("SET", "key", "value");
  await node.running.sees(/\/v1\/traces does not accept traces: /, "stderr");
  assert.equal(await client.call("SET", "key", "value"), "OK");
});
