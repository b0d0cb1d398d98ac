import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAddress } from "../../base/address.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { lacksStatusCommand, type Report, reportIn, Topology } from "./topology.ts";

const same = (address: string): string => address;

function report(
  id: string,
  term: number,
  leaderId: string | undefined,
  ids: readonly string[] = ["n1", "n2"],
  cluster: string = "one",
): Report {
  const members = ids.map((one) => ({ id: one, client: parseAddress(`${one}:1`) }));
  return { id, cluster, term, leaderId, members };
}

test("a report with a lower term is ignored, as is one with the same term and no leader", () => {
  const topology = new Topology([], same);
  assert.ok(topology.learn(report("n1", 4, "n1"), "n1:1"));
  assert.ok(topology.learn(report("n2", 5, "n2"), "n2:1"));
  assert.ok(!topology.learn(report("n1", 4, "n1"), "n1:1"));
  assert.ok(!topology.learn(report("n1", 5, undefined), "n1:1"));
  assert.ok(!topology.learn(report("n1", 5, "n2"), "n1:1"), "nothing new");
  assert.equal(topology.view.leader, "n2:1");
  assert.ok(topology.learn(report("n1", 6, undefined), "n1:1"), "a new term has no leader yet");
  assert.equal(topology.view.leader, undefined);
  assert.deepEqual([...topology.view.members.keys()], ["n1", "n2"]);
});

test("a re-bootstrapped cluster is accepted at any term, but a foreign one is not while the current one has a leader", () => {
  const topology = new Topology(["n1:1"], same);
  const recreated = (id: string, term: number): Report => report(id, term, "n3", ["n3", id], "two");
  topology.learn(report("n1", 9, "n1"), "n1:1");
  assert.ok(!topology.learn(recreated("n2", 1), "n2:1", true), "its leader is there");
  assert.ok(
    !topology.learn(report("n2", 1, "n2", ["n2"], ""), "n2:1"),
    "one that knows no cluster is of any",
  );
  assert.ok(topology.learn(recreated("n1", 1), "n1:1", true), "it stands where the leader was");
  assert.deepEqual([topology.view.term, topology.view.leader], [1, "n3:1"]);
  assert.ok(topology.learn(report("n2", 0, "n2", ["n2"]), "n2:1", false), "the leader cannot be reached");
  assert.deepEqual([...topology.view.members], [["n2", "n2:1"]]);
});

test("a configured address is kept for the member that responds there; the others are translated", () => {
  const topology = new Topology(["given:1"], (address) => address.replace(":1", ":2"));
  topology.learn(report("n1", 1, "n2"), "given:1");
  assert.deepEqual([...topology.view.members.values()], ["given:1", "n2:2"]);
  topology.learn(report("n2", 1, "n2"), "n2:2");
  assert.deepEqual([...topology.view.members.values()], ["given:1", "n2:2"]);
  assert.equal(topology.hinted({ host: "n3", port: 1 }), "n3:2");
  assert.equal(
    topology.hinted({ host: "n1", port: 1 }),
    "given:1",
    "a redirect names the address that n1 tells",
  );
});

test("after switching clusters, addresses configured for members of the old cluster are not used", () => {
  const topology = new Topology(["given:1"], same);
  topology.learn(report("n1", 1, "n1"), "given:1");
  topology.learn(report("n2", 1, "n2", ["n1", "n2"], "two"), "n2:1");
  assert.deepEqual(
    [...topology.view.members],
    [
      ["n1", "n1:1"],
      ["n2", "n2:1"],
    ],
  );
});

test("members are added and removed, and one without an advertised client address is omitted", () => {
  const topology = new Topology([], same);
  topology.learn(report("n1", 1, "n1", ["n1", "n2"]), "n1:1");
  const members = [...report("n1", 1, "n1", ["n1", "n3"]).members, { id: "n4", client: undefined }];
  assert.ok(topology.learn({ ...report("n1", 1, "n1"), members }, "n1:1"));
  assert.deepEqual([...topology.view.members.keys()], ["n1", "n3"]);
});

test("KVORUM STATUS of a member or an in-memory node is parsed; any other reply is detected", () => {
  const status = new Map<string, string | number | Map<string, string>[]>([
    ["id", "n1"],
    ["cluster", "one"],
    ["role", "follower"],
    ["term", 7],
    ["leader", "n2"],
    [
      "members",
      [
        new Map([
          ["id", "n2"],
          ["client", "127.0.0.1:6380"],
        ]),
      ],
    ],
  ]);
  const members = [{ id: "n2", client: { host: "127.0.0.1", port: 6380 } }];
  assert.deepEqual(reportIn(status), { id: "n1", cluster: "one", term: 7, leaderId: "n2", members });
  const alone = new Map<string, string | number | never[]>([
    ["id", "n1"],
    ["role", "leader"],
    ["term", 0],
    ["members", []],
  ]);
  assert.deepEqual(reportIn(alone), {
    id: "n1",
    cluster: "",
    term: 0,
    leaderId: "n1",
    members: [{ id: "n1", client: undefined }],
  });
  assert.equal(reportIn("OK"), undefined);
  assert.ok(
    lacksStatusCommand(new ReplyError("ERR unknown command 'KVORUM', with args beginning with: 'STATUS'")),
  );
  assert.ok(!lacksStatusCommand(new ReplyError("LOADING")) && !lacksStatusCommand(status));
});

test("a configured address that redirects to the member that responded there is not used for it in that term", () => {
  const topology = new Topology(["balancer:1"], same);
  topology.learn(report("n1", 1, "n1"), "balancer:1");
  assert.ok(!topology.redirected({ host: "n1", port: 1 }, "n2:1"));
  assert.ok(topology.redirected({ host: "n1", port: 1 }, "balancer:1"));
  topology.learn(report("n1", 1, "n1"), "balancer:1");
  assert.equal(topology.view.leader, "n1:1");
  topology.learn(report("n1", 2, "n1"), "balancer:1");
  assert.equal(topology.view.leader, "balancer:1");
});
