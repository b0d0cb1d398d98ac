import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { limits } from "../../src/base/limits.ts";
import type { NodeId } from "../../src/raft/index.ts";
import { Cluster } from "../support/raft/cluster.ts";
import { testSize } from "../support/test-size.ts";

/** Read leases: thesis 6.4.1, extended to followers as src/raft/README.md describes. */

const { readLeaseMs, readLeasePromiseMs, readLeaseRenewalMs } = limits;

/** A cluster led by n1, with clocks. After each output of a member, every lease must cover all commits. */
class LeasedCluster extends Cluster {
  readonly #clocks: Record<NodeId, number>;
  /** The speed of each member's clock; 1 by default. */
  readonly rates: Record<NodeId, number> = {};
  #committed = 0;

  constructor(voters: number, learners = 0) {
    const clocks: Record<NodeId, number> = {};
    const configOf = (id: NodeId) => ({ leaseClock: () => clocks[id] ?? 0 });
    super({ voters, learners, configOf, onReady: () => this.#check() });
    this.#clocks = clocks;
    this.wait(readLeasePromiseMs);
    this.elect("n1");
  }

  get running(): NodeId[] {
    return this.ids.filter((id) => !this.member(id).isDown);
  }

  #check(): void {
    this.#committed = Math.max(this.#committed, ...this.running.map((id) => this.node(id).commitIndex));
    for (const id of this.running) {
      const index = this.node(id).leaseIndex ?? this.#committed;
      assert.ok(index >= this.#committed, `${id} reads at ${index}, and ${this.#committed} is committed`);
    }
  }

  /** Advances the clocks without delivering messages. A member runs only when it has asked to. */
  pass(ms: number): void {
    for (const id of this.ids) this.#clocks[id] = (this.#clocks[id] ?? 0) + ms * (this.rates[id] ?? 1);
    for (const id of this.running) if (this.node(id).leaseDueMs <= this.#clocks[id]!) this.member(id).turn();
  }

  wait(ms: number): void {
    this.settle();
    for (let passedMs = 0; passedMs < ms; passedMs += 0.25) {
      this.pass(0.25);
      this.settle();
    }
  }

  /** Requests a lease, and returns whether the member then holds one. */
  lease(id: NodeId): boolean {
    this.act(id, (node) => node.requestLease());
    this.settle();
    return this.holds(id);
  }

  holds(id: NodeId): boolean {
    return this.node(id).leaseIndex !== undefined;
  }

  /** Proposes an entry at n1, and returns whether it is committed without any time passing. */
  write(): boolean {
    const index = this.propose("n1", "x");
    this.settle();
    return this.node("n1").commitIndex === index;
  }

  /** Asserts that `id` campaigns and wins, but only when the promises have expired. */
  electLate(id: NodeId): void {
    this.act(id, (node) => node.campaign());
    this.wait(readLeaseMs);
    assert.equal(this.node(id).role, "candidate");
    this.wait(readLeasePromiseMs - readLeaseMs);
    assert.equal(this.node(id).role, "leader");
  }
}

for (const [voters, holder, side] of [
  [3, "n1", ["n1"]],
  [3, "n4", ["n1", "n4"]],
  [5, "n5", ["n1", "n5"]],
] as const) {
  /** The holder has a slow clock and is cut off with its leader. All other clocks are fast. */
  const partitioned = (): { cluster: LeasedCluster; others: NodeId[] } => {
    const cluster = new LeasedCluster(voters, 1);
    for (const id of cluster.ids) cluster.rates[id] = id === holder ? 0.9 : 1.1;
    assert.ok(cluster.lease(holder));
    const others = cluster.ids.filter((id) => !side.some((one) => one === id));
    cluster.cut(side, others);
    return { cluster, others };
  };
  const where = `${holder} with ${voters} voters`;

  test(`6.4.1: no leader is elected during a lease of ${where}`, () => {
    partitioned().cluster.electLate("n2");
  });

  test(`6.4.1: a restart does not end the promise to ${where}`, () => {
    const { cluster, others } = partitioned();
    for (const id of others) cluster.crash(id);
    for (const id of others) cluster.start(id);
    cluster.electLate("n2");
  });

  test(`6.4.1: a refused connection does not end the promise to ${where}`, () => {
    const { cluster, others } = partitioned();
    for (const id of others) cluster.act(id, (node) => node.reportRefused("n1"));
    cluster.electLate("n2");
  });

  test(`6.4.1: a minority cannot renew the lease of ${where}`, () => {
    const { cluster } = partitioned();
    cluster.wait(readLeasePromiseMs);
    assert.equal(cluster.lease(holder), false);
  });
}

test("leases: without them, no vote is delayed", () => {
  const cluster = new LeasedCluster(3);
  cluster.crash("n1");
  cluster.elect("n2");
});

test("leases: a follower of three voters asks only the leader", () => {
  const cluster = new LeasedCluster(3);
  const messages: string[] = [];
  cluster.onMessage = ({ type, to }) => messages.push(`${type} ${to}`);
  assert.ok(cluster.lease("n2"));
  assert.deepEqual(messages, ["leaseRequest n1", "leaseReply n2"]);
});

test("leases: a transfer of leadership waits for a holder that knows nothing of it", () => {
  const cluster = new LeasedCluster(3);
  assert.ok(cluster.lease("n3"));
  cluster.isolate("n3");
  cluster.act("n1", (node) => node.transfer("n2"));
  cluster.wait(readLeasePromiseMs);
  assert.deepEqual(cluster.leaders, ["n2"]);
});

for (const holder of ["n3", "n4"]) {
  test(`leases: nothing is committed without ${holder} until its lease has expired`, () => {
    const cluster = new LeasedCluster(3, 1);
    assert.ok(cluster.lease(holder));
    assert.ok(cluster.write());
    cluster.isolate(holder);
    cluster.act("n1", (node) => node.reportUnreachable(holder));
    cluster.act("n1", (node) => node.reportRefused(holder));
    assert.equal(cluster.write(), false);
    cluster.wait(readLeasePromiseMs);
    assert.deepEqual(cluster.applied.get("n1"), ["x", "x"]);
  });
}

/** Appends an entry for which n2 waits, and lets only n2 hear of it. Returns whether n2 commits it. */
function commitsByOffer(cluster: LeasedCluster): boolean {
  const index = cluster.propose("n1", "x") as number;
  cluster.act("n1", (node) => node.reportAwaited("n2", index));
  cluster.deliver(({ to }) => to === "n2");
  cluster.lose();
  return cluster.node("n2").commitIndex === index;
}

test("leases: a commit is offered only if all other holders have the entry", () => {
  for (const holder of ["n1", "n2", "n3", "n4"]) {
    const cluster = new LeasedCluster(3, 1);
    assert.ok(cluster.lease(holder));
    assert.equal(commitsByOffer(cluster), holder === "n1" || holder === "n2");
  }
});

test("leases: a holder that stalls regularly loses its lease, although most of its writes are on time", () => {
  const cluster = new LeasedCluster(3);
  const holder = cluster.member("n3");
  let delayed = 0;
  for (let stall = 0; stall < 30; stall++) {
    cluster.lease("n3");
    holder.isDiskSlow = true;
    if (!cluster.write()) delayed++;
    cluster.wait(20);
    holder.isDiskSlow = false;
    holder.finishWrite();
    cluster.wait(80);
    for (let i = 0; i < 10; i++) cluster.write();
  }
  assert.ok(delayed <= 4, `${delayed} writes were delayed`);
  cluster.wait(250);
  for (let i = 0; i < 10; i++) cluster.write();
  assert.ok(cluster.lease("n3"));
});

test("leases: a grant covers earlier offers", () => {
  const cluster = new LeasedCluster(3);
  assert.ok(commitsByOffer(cluster));
  cluster.lease("n3");
  assert.equal(cluster.node("n3").leaseIndex, 2);
});

test("leases: a change of members ends renewals, and is committed after the last lease", () => {
  const cluster = new LeasedCluster(3);
  assert.ok(cluster.lease("n1"));
  const index = cluster.change("n1", { type: "remove", id: "n3" });
  cluster.wait(readLeaseMs);
  assert.equal(cluster.lease("n1"), false);
  assert.notEqual(cluster.node("n1").commitIndex, index);
  cluster.wait(readLeasePromiseMs - readLeaseMs);
  assert.equal(cluster.node("n1").commitIndex, index);
  assert.deepEqual([cluster.lease("n2"), cluster.lease("n3")], [true, false]);
});

test("leases: a sole voter that restarts waits for the learner that it was removing", () => {
  const cluster = new LeasedCluster(1, 1);
  assert.ok(cluster.lease("n2"));
  cluster.change("n1", { type: "remove", id: "n2" });
  cluster.crash("n1");
  cluster.start("n1");
  cluster.electLate("n1");
  cluster.crash("n1");
  cluster.start("n1");
  cluster.elect("n1");
});

test("leases: a read waits for the commit of acknowledged entries, and fails if the leader changes", () => {
  const cluster = new LeasedCluster(3);
  assert.ok(cluster.lease("n2"));
  const readBeforeCommit = (token: number): unknown => {
    const index = cluster.propose("n1", "x");
    cluster.deliver();
    assert.ok(cluster.act("n2", (node) => node.readWithLease(token)));
    return index;
  };
  const index = readBeforeCommit(1);
  assert.equal(cluster.reads.length, 0);
  cluster.settle();
  readBeforeCommit(2);
  cluster.act("n2", (node) => node.reportRefused("n1"));
  assert.deepEqual(cluster.reads, [{ id: "n2", token: 1, index }]);
  assert.deepEqual(cluster.failedReads, [{ id: "n2", token: 2 }]);
});

test("leases: a holder with a slow disk loses its lease, and gets one again when it keeps up", () => {
  const cluster = new LeasedCluster(3);
  const slow = cluster.member("n3");
  const delayedWrites = (): number => {
    let delayed = 0;
    for (let i = 0; i < 50; i++) {
      cluster.lease("n3");
      if (!cluster.write()) delayed++;
      cluster.wait(readLeaseRenewalMs);
      slow.finishWrite();
      cluster.settle();
    }
    return delayed;
  };
  slow.isDiskSlow = true;
  assert.deepEqual([delayedWrites(), cluster.holds("n3")], [4, false]);
  slow.isDiskSlow = false;
  assert.deepEqual([delayedWrites(), cluster.holds("n3")], [0, true]);
});

test("leases: a distant member stops asking for them, and delays no write", () => {
  const cluster = new LeasedCluster(3);
  for (let i = 0; i < 4; i++) {
    cluster.wait(100);
    cluster.act("n3", (node) => node.requestLease());
    cluster.pass(readLeaseMs);
    cluster.settle();
    assert.equal(cluster.holds("n3"), false);
  }
  cluster.member("n3").isDiskSlow = true;
  assert.ok(cluster.write());
  cluster.member("n3").finishWrite();
  cluster.settle();
  cluster.wait(100);
  assert.deepEqual([cluster.lease("n3"), cluster.lease("n3")], [false, true]);
});

test("leases: they cover all commits under random faults that are faster than a lease", () => {
  let held = 0;
  for (let seed = 1; seed <= testSize(20, 3_000); seed++) {
    const random = new Prng(seed);
    const cluster = new LeasedCluster(random.pick([1, 2, 3, 3, 4, 5]), 1);
    const leader = (): NodeId => cluster.leaders[0] ?? "n1";
    const faults: ((id: NodeId) => unknown)[] = [
      (id) => cluster.isolate(id),
      () => cluster.heal(),
      () => cluster.heal(),
      (id) => [cluster.crash(id), cluster.start(id)],
      (id) => cluster.act(id, (node) => [node.reportRefused(leader()), node.campaign()]),
      (id) => cluster.act(leader(), (node) => node.transfer(id)),
      (id) => cluster.change(leader(), { type: random.pick(["promote", "demote"] as const), id, about: "" }),
      () => cluster.network.push(...cluster.network),
    ];
    for (let step = 0; step < 300; step++) {
      const id = random.pick(cluster.ids);
      cluster.rates[id] = random.pick([0.9, 1.1]);
      if (random.chance(0.1)) random.pick(faults)(id);
      else if (random.chance(0.2)) {
        const index = cluster.propose(leader(), "x");
        if (typeof index === "number") cluster.act(leader(), (node) => node.reportAwaited(id, index));
      } else if (random.chance(0.3)) cluster.tick(id);
      else cluster.act(id, (node) => node.requestLease());
      cluster.deliver(() => random.chance(0.7));
      cluster.pass(random.pick([0.1, 0.1, 1, 3]));
      if (cluster.holds(id)) held++;
    }
  }
  assert.ok(held > 500, `leases were held in ${held} steps`);
});
