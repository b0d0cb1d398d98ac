import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../test/support/chance.ts";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { limits } from "../base/limits.ts";
import { MessageOrder } from "./message-order.ts";

/** A member that is connected to the members "a" and "b". */
class Receiving {
  readonly clock = new TurnClock();
  readonly order = new MessageOrder(this.clock, () => this.appliedIndex);
  readonly delivered: number[] = [];
  appliedIndex = 0;

  constructor() {
    for (const id of "ab") this.order.setConnected(id, true);
  }

  apply(index: number): void {
    this.order.add(undefined, { index, ordinal: 1, isOwn: false }, 0, () => this.delivered.push(index));
    this.appliedIndex = index;
  }

  mark(from: string, index: number, isOwn: boolean = true): void {
    this.order.add(from, { index, ordinal: 1, isOwn });
  }

  relay(from: string, message: number, bytes: number = 0): void {
    this.order.add(from, undefined, bytes, () => this.delivered.push(message));
  }
}

test("the order of each member and that of the log are kept, however their paths interleave", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const chance = new Chance(seed);
    const member = new Receiving();
    const paths: Record<string, (() => void)[]> = { a: [], b: [], log: [] };
    const sent: Record<string, number[]> = { a: [], b: [], log: [] };
    for (let message = 1; message <= 40; message++) {
      const from = chance.pick(["a", "b"]);
      sent[from]!.push(message);
      if (chance.percent(50)) {
        paths[from]!.push(() => member.relay(from, message));
        continue;
      }
      sent.log!.push(message);
      paths.log!.push(() => member.apply(message));
      for (const id of "ab")
        if (id === from || chance.percent(30)) paths[id]!.push(() => member.mark(id, message, id === from));
    }
    while (Object.values(paths).some(({ length }) => length > 0))
      for (const arrive of chance.pick(Object.values(paths)).splice(0, chance.below(6))) arrive();
    for (const expected of Object.values(sent))
      assert.deepEqual(
        member.delivered.filter((one) => expected.includes(one)),
        expected,
        `seed ${seed}`,
      );
  }
});

test("the message of a failed submitter is delivered once the other members have passed it", () => {
  const member = new Receiving();
  member.apply(1);
  member.mark("b", 1, false);
  assert.deepEqual(member.delivered, []);
  member.order.setConnected("a", false);
  assert.deepEqual(member.delivered, [1]);
});

test("a snapshot, the time limit and the memory limit each end the wait for the log", () => {
  const endings: ((member: Receiving) => unknown)[] = [
    (member) => Object.assign(member, { appliedIndex: 9 }),
    (member) => member.clock.advance(limits.orderedMessageMsMax),
    (member) => member.relay("a", 3, limits.orderedMessageBytesMax),
  ];
  for (const end of endings) {
    const member = new Receiving();
    member.mark("a", 1);
    member.relay("a", 2);
    member.clock.advance(100);
    assert.equal(member.delivered.length, 0);
    end(member);
    member.clock.advance(100);
    assert.equal(member.delivered[0], 2);
  }
});
