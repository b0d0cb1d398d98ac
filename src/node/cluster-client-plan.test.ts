import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "../base/address.ts";
import { clusterClientPlanOf } from "./cluster-client-plan.ts";
import { readConfig } from "./config.ts";

test("the address for cluster clients follows from the client address, unless that is mapped", () => {
  const cases: [Record<string, string>, string | undefined][] = [
    [{}, "127.0.0.1:11934"],
    [{ listen: "127.0.0.1:30000" }, "127.0.0.1:16555"],
    [{ announce: "pod:6379" }, "pod:11934"],
    [{ announce: "pod:6379", "cluster-client-listen": "0.0.0.0:9000" }, "pod:9000"],
    [{ announce: "host:7001" }, undefined],
    [{ announce: "host:7001", "cluster-client-announce": "host:7101" }, "host:7101"],
    [{ shards: "0" }, undefined],
    [{ redirect: "moved" }, undefined],
    [{ "redis-mode": "standalone" }, undefined],
    [{ "redis-mode": "standalone", "cluster-client-announce": "host:7101" }, undefined],
    [{ "redis-mode": "standalone", "cluster-client-announce": "host:7101", shards: "0" }, "host:7101"],
  ];
  for (const [flags, expected] of cases) {
    const plan = clusterClientPlanOf(
      readConfig({ flags: { shards: "2", ...flags }, environment: {} }).config,
    );
    assert.equal(
      plan && formatAddress({ ...plan.listen, ...plan.announce }),
      expected,
      JSON.stringify(flags),
    );
  }
});

test("a public address for cluster clients needs a password", () => {
  const { refusals } = readConfig({ flags: { "cluster-client-listen": "0.0.0.0:9000" }, environment: {} });
  assert.match(refusals.join(), /^cluster-client-listen .* set KVORUM_REQUIREPASS/);
});
