import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";
import { BadServer } from "../../test/support/clients/bad-server.ts";
import type { MockReply } from "../../test/support/clients/replies.ts";
import { until } from "../../test/support/until.ts";
import { parseAddress } from "../base/address.ts";
import { type ClusterStatus, clusterStatus } from "./cluster-status.ts";

/** The fields of a reply to KVORUM STATUS. A member is a row of fields, or only its ID. */
type Status = { readonly members?: readonly (string | object)[]; readonly [name: string]: unknown };

function encode(value: unknown): MockReply {
  if (Array.isArray(value)) return value.map(encode);
  if (typeof value !== "object") return value as MockReply;
  return new Map(Object.entries(value!).map(([name, each]) => [name, encode(each)]));
}

/**
 * Collects the status of servers that send these replies in turn, and then repeat the last. A string is an error reply.
 * The user has named the first `named` servers.
 */
async function survey(nodes: Record<string, (Status | string)[]>, named = 1): Promise<ClusterStatus> {
  const [servers, sockets] = [new Map<string, BadServer>(), new Set<Socket>()];
  for (const [id, replies] of Object.entries(nodes)) {
    const server = await BadServer.start(([name], socket) => {
      sockets.add(socket);
      if (name !== "KVORUM") return undefined;
      const status = replies.length > 1 ? replies.shift()! : replies[0]!;
      if (typeof status === "string") return status;
      const members = (status.members ?? []).map((row) =>
        typeof row === "string" ? { id: row, kind: "voter", client: servers.get(row)?.address ?? "" } : row,
      );
      return encode({ id, cluster: "c", state: "ok", ...status, members });
    });
    servers.set(id, server);
  }
  try {
    const addresses = [...servers.values()].slice(0, named).map(({ address }) => parseAddress(address)!);
    const status = await clusterStatus({ addresses, username: undefined, password: undefined, db: 0 });
    await until(() => [...sockets].every(({ destroyed }) => destroyed), 0);
    return status;
  } finally {
    for (const server of servers.values()) await server[Symbol.asyncDispose]();
  }
}

test("a status has only the fields that the members report", async () => {
  const members = ["n1", "n2", { id: "n3", heard_ms: 7 }, "n4"];
  const n1 = [{ members, engine_version: 11, engine_version_max: 10 }];
  const status = await survey({ n1, n2: [{}], n4: ["-ERR it fails; try this"] });
  const [held, old, ...others] = status.members;
  const { engineVersion, engineVersionMax } = held!.report!;
  assert.deepEqual([status.clusterId, engineVersion, engineVersionMax], ["c", 11, 10]);
  assert.doesNotMatch(Object.keys({ ...old, ...old!.report }).join(), /engineVersion|heardMs/);
  const problems = others.map(({ heardMs, problem }) => `${heardMs}: ${problem}`);
  assert.deepEqual(problems, ["7: its address is not known", "undefined: ERR it fails"]);
  assert.equal("clusterId" in (await survey({ n1: [{ cluster: "" }] })), false);
});

test("the best informed member describes the cluster, whichever is asked first", async () => {
  for (const [better, worse] of [
    [{}, { members: [], leader: "n1", term: 9 }],
    [{ leader: "n3" }, { term: 9 }],
    [{ leader: "n3", term: 1 }, { leader: "n1" }],
    [{ leader: "n2" }, { leader: "n2", last: 9 }],
    [{ last: 2 }, { last: 1 }],
  ]) {
    const [n1, n2] = [[{ members: ["n1"], ...worse }], [{ members: ["n2"], ...better }]];
    const [one, other] = [await survey({ n1, n2 }, 2), await survey({ n2, n1 }, 2)];
    assert.deepEqual([one.members[0]!.id, other.members[0]!.id], ["n2", "n2"], JSON.stringify(worse));
  }
  const tie = await survey({ n2: [{ members: ["n2"] }], n1: [{ members: ["n1"] }] }, 2);
  assert.equal(tie.members[0]!.id, "n1");
});

test("a node at a given address counts only if it may be in the same cluster and shard", async () => {
  const shard = (number: number) => ({ shard: number, shards: "[]" });
  const loading = { state: "LOADING", members: [] };
  const unjoined = { cluster: "", state: "CLUSTERDOWN" };
  for (const [first, other, isRelated] of [
    [loading, { cluster: "d" }, false],
    [{ cluster: "" }, {}, false],
    [{ cluster: "" }, { cluster: "" }, false],
    [unjoined, {}, true],
    [unjoined, unjoined, false],
    [shard(1), shard(1), true],
    [shard(1), shard(0), false],
    [shard(0), {}, true],
    [{}, shard(0), true],
    [{}, shard(1), false],
    [loading, shard(1), true],
    [shard(1), loading, true],
  ] as const) {
    const members = ["n1", { id: "n2" }];
    const status = await survey({ n1: [{ members, ...first }], n2: [{ members, ...other }] }, 2);
    assert.equal(status.members[1]?.report !== undefined, isRelated, JSON.stringify([first, other]));
  }
  const n2 = [{ ...shard(1), members: ["n3"], term: 1 }];
  const status = await survey({ n1: [loading], n2, n3: [{ ...shard(2), members: ["n3"], term: 2 }] }, 2);
  assert.equal(status.term, 1, "a loading node does not connect two shards");
});

test("the members that only a better informed one lists are queried too", async () => {
  const knows = (term: number) => [{ term, members: ["n1", "n2", "n3", "n4"].slice(0, term + 1) }];
  const { term, members } = await survey({ n1: knows(1), n2: knows(2), n3: knows(3), n4: knows(0) });
  assert.deepEqual([term, members.map(({ report }) => report?.term)], [3, [1, 2, 3, 0]]);
});

test("the members are queried again only if one that has joined does not reply", async () => {
  for (const awaited of [0, 1]) {
    const at = (term: number) => ({ term, members: ["n1", "n2", { id: "n3", awaited }] });
    const status = await survey({ n1: [at(1)], n2: [at(1), at(2)] });
    assert.deepEqual([status.term, status.members[1]!.report!.term], awaited ? [1, 1] : [2, 2]);
  }
});
