import assert from "node:assert/strict";
import { test } from "node:test";
import { Presence } from "./presence.ts";

/** Waiters of the leader of term 5, of the member with session 7, of another member, and without a session. */
const waiters = {
  leader: { id: 1, term: 5, proposer: 0 },
  proposer: { id: 2, term: 0, proposer: 7 },
  other: { id: 3, term: 4, proposer: 8 },
  unknown: { id: 4, term: 0, proposer: 0 },
};

const events: Readonly<Record<string, (presence: Presence) => void>> = {
  "the next entry": (presence) => presence.beginEntry(5),
  "a reordered entry": (presence) => presence.beginEntry(5, true),
  "its commands": (presence) => presence.beginCommands(7, 100),
  "an arrival": (presence) => presence.arrived(1),
  "older data": (presence) => presence.addOlderData(),
  "an awaited undo": (presence) => presence.restored(101, true),
  "another undo": (presence) => presence.restored(99, false),
  serving: (presence) => presence.served(),
};

for (const [sequence, proved] of [
  ["serving", "leader proposer"],
  ["the next entry", "leader"],
  ["a reordered entry, its commands", ""],
  ["a reordered entry, the next entry, its commands", "leader proposer"],
  ["an arrival", ""],
  ["an arrival, serving", "leader proposer"],
  ["an arrival, the next entry, its commands", "leader proposer"],
  ["older data", "leader"],
  ["another undo", "leader proposer"],
  ["an awaited undo, another undo", "leader"],
  ["an awaited undo, serving", "leader proposer"],
] as const)
  test(`after ${sequence}, an entry proves the clients of: ${proved || "nobody"}`, () => {
    const presence = new Presence();
    for (const name of ["the next entry", "its commands", ...sequence.split(", ")]) events[name]!(presence);
    const names = Object.entries(waiters).flatMap(([name, waiter]) => (presence.proves(waiter) ? name : []));
    assert.equal(names.join(" "), proved);
    assert.equal(presence.revision, sequence.includes("awaited") ? 101 : 100);
    assert.deepEqual(
      [4, 5].map((term) => presence.isInOrder(term)),
      [false, !/reordered entry, its/.test(sequence)],
    );
  });
