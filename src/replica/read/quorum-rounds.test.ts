import assert from "node:assert/strict";
import { test } from "node:test";
import { takeCensus } from "../../../sim/checkers/census.ts";
import type { PeerMessage } from "../../peers/message.ts";
import { Batch, Slab } from "../write/batch.ts";
import { type OwnState, QuorumRounds } from "./quorum-rounds.ts";
import { ReadGroup } from "./read-group.ts";

const usual: OwnState = {
  id: "n2",
  boot: 1,
  voters: ["n1", "n2", "n3"],
  lastIndex: 10,
  heldIndex: 10,
  configurationIndex: 1,
  knownConfigurationIndex: 1,
};

interface Scene {
  own: OwnState;
  readonly rounds: QuorumRounds;
  readonly group: ReadGroup;
  readonly sent: PeerMessage[];
}

/** A read is waiting for a round that has started. */
function asked(own: OwnState): Scene {
  const sent: PeerMessage[] = [];
  const rounds = new QuorumRounds(
    () => scene.own,
    (message) => sent.push(message),
  );
  const group = new ReadGroup({ mode: "quorum", quorum: 0, isCurrent: false }, 0, new Batch(new Slab()));
  group.pending = 1;
  group.seal(0);
  const scene: Scene = { own, rounds, sent, group };
  rounds.want(scene.group);
  rounds.begin(false);
  return scene;
}

function answer(from: string, configurationIndex: number, lastIndex: number, round = 1) {
  return {
    type: "logEnd",
    from,
    to: "n2",
    boot: 1,
    round,
    lastIndex,
    heldIndex: 1,
    configurationIndex,
  } as const;
}

/**
 * n3 has a membership change in its log (entry 12) that it does not know to be committed. It is committed,
 * and the new majority has since acknowledged more entries that neither n3 nor n2 has seen. So their two log
 * ends do not show what has been acknowledged.
 */
test("a voter whose log has a newer membership than is committed here does not count for a quorum read", () => {
  const { rounds, group } = asked(usual);
  assert.equal(rounds.answered(answer("n3", 12, 12)), false);
  assert.equal(group.readIndex, Number.POSITIVE_INFINITY);
  assert.equal(rounds.answered(answer("n1", 1, 11)), true);
  assert.equal(group.readIndex, 11);
});

/**
 * n1 has lost its disk, and is to become a learner with a new incarnation (entry 12). n2 knows that, and
 * accepts the new n1; in the membership committed here, n1 is still a voter. The write that n1 and n2 had
 * exists nowhere else.
 */
test("while this node's log has a newer membership, no response counts, and the node reports it to others", () => {
  const scene = asked({ ...usual, knownConfigurationIndex: 12, lastIndex: 12 });
  const { rounds, group, sent } = scene;
  assert.equal(rounds.answered(answer("n1", 0, 0)), false);
  assert.equal(rounds.answered(answer("n3", 1, 9)), false);
  assert.equal(group.readIndex, Number.POSITIVE_INFINITY);
  rounds.requested({ type: "logEndRequest", from: "n1", to: "n2", boot: 3, round: 7 });
  assert.deepEqual(sent.at(-1), {
    type: "logEnd",
    from: "n2",
    to: "n1",
    boot: 3,
    round: 7,
    lastIndex: 12,
    heldIndex: 10,
    configurationIndex: 12,
  });
  scene.own = { ...usual, configurationIndex: 12, knownConfigurationIndex: 12, lastIndex: 12 };
  rounds.begin(false);
  assert.equal(rounds.answered(answer("n3", 12, 12, 2)), true);
  assert.equal(group.readIndex, 12);
});

test("a newer membership that reaches this node's log during a round invalidates the round", () => {
  const scene = asked(usual);
  scene.own = { ...usual, knownConfigurationIndex: 12, lastIndex: 12 };
  assert.equal(scene.rounds.answered(answer("n1", 0, 0)), false);
  assert.equal(scene.group.readIndex, Number.POSITIVE_INFINITY);
});

test("responses to a round that began under another membership are ignored", () => {
  const scene = asked(usual);
  scene.own = { ...usual, configurationIndex: 12, knownConfigurationIndex: 12 };
  assert.equal(scene.rounds.answered(answer("n3", 12, 12)), false);
  scene.rounds.begin(false);
  assert.equal(scene.rounds.answered(answer("n3", 12, 13, 2)), true);
  assert.equal(scene.group.readIndex, 13);
});

test("the reads of the last round are released when they have timed out", () => {
  const { rounds, group } = asked(usual);
  group.timeOut();
  rounds.begin(false);
  assert.equal(takeCensus([rounds]).get("QuorumRounds.roundReads"), undefined);
});
