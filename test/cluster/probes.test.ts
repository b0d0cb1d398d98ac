import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { subnets } from "../support/subnet.ts";

test("probes of the peer port are logged twice, and then only counted", subnets, async () => {
  await using cluster = await Cluster.start("n1");
  const [host, port] = cluster.peersOf("n1").split(":") as [string, string];
  for (let i = 0; i < 10; i++) {
    const probe = net.connect(Number(port), host);
    probe.resume().end();
    await once(probe, "close");
  }
  assert.equal(await cluster.stop("n1"), 0);
  const { stderr } = await cluster.ended("n1");
  assert.match(stderr, /refused a connection from \S+: [^"]* \(8 times more\)/);
});
