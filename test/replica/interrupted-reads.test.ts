import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { CommandObserver } from "../../src/protocol/command-observer.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

for (const place of ["a batch", "the read queue"])
  test(`a member that stops applying entries completes the reply of a read from ${place}`, async () => {
    using _ = lowerLimits({ applyMsPerTurn: 0, readMsPerTurn: 0 });
    await using cluster = await ClusterRun.start(["n1", "n2", "n3"]);
    const node = cluster.nodes.get(await cluster.leader())!;
    await until(() => node.engine.version === engineVersionMax);
    const reader = node.client();
    reader.out.observer = new CommandObserver();
    reader.out.observer.wrapSlices = (_command, _args, slice) => {
      cluster.time.nextTurn(() => {
        node.durable.member.install();
        assert.equal(reader.isWaiting, false, "the read has ended before the data is replaced");
      });
      return slice;
    };
    const count = 2 * limits.elementsAtOnce;
    // Before the push is applied, the read is not known to be long, and so joins its batch.
    const pushed = reader.call("RPUSH", "list", ...Array.from({ length: count }, () => "x"));
    if (place === "the read queue") await pushed;
    const reply = await reader.call("LRANGE", "list", "0", "-1");
    assert.ok(reply === `*${count}\r\n${"$1\r\nx\r\n".repeat(count)}`, reply.slice(-150));
  });
