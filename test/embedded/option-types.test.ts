import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeOptions, startCluster, startNode } from "../../src/node/index.ts";

test("a misspelled value of an enumerated option fails to compile and to start", async () => {
  // @ts-expect-error
  await assert.rejects(startNode({ maxmemoryPolicy: "allkeys-lur" }), /maxmemory-policy/);
  // @ts-expect-error
  await assert.rejects(startCluster({ "maxmemory-policy": "lru" }), /maxmemory-policy/);
  // @ts-expect-error
  await assert.rejects(startNode({ readMode: "fast" }), /read-mode/);
});

test("a policy may have any letter case, or a type that is not a literal", async () => {
  const kind: string = "lru";
  const inferred = { memory: true, maxmemoryPolicy: "allkeys-lru" };
  const annotated: NodeOptions = inferred;
  const nodes = await Promise.all([
    startNode(inferred),
    startNode(annotated),
    startNode({ memory: true, maxmemoryPolicy: "AllKeys-LRU" }),
    startNode({ memory: true, maxmemoryPolicy: `allkeys-${kind}` }),
    startNode({ memory: true, maxmemoryPolicy: kind === "lru" ? "allkeys-lru" : undefined }),
  ]);
  await Promise.all(nodes.map((node) => node.stop()));
});
