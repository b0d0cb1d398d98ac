import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { ReplyError } from "../protocol/reply.ts";
import { type CallTarget, call } from "./caller.ts";
import { DONE, LATER, type Request } from "./contract.ts";
import { WaitList } from "./hold.ts";

test("a call is submitted again after HOLD, and resolves with its later reply", async () => {
  const requests: Request[] = [];
  const clock = new TurnClock();
  const held = new WaitList(clock, "pause");
  const target: CallTarget = {
    submit: (request) => (requests.push(request) === 1 ? held.add(request.origin) : LATER),
  };
  const reply = call(target, ["SET", "k\xe9y", 7], { db: 3 });
  const { origin, args, db } = requests[0]!;
  assert.deepEqual([db, args.text(1), args.text(2)], [3, "k\xe9y", "7"]);
  held.release();
  clock.run(() => false);
  assert.equal(requests.length, 2);
  origin.out.ok();
  origin.answered();
  assert.equal(await reply, "OK");
});

test("a read-only node refuses a call that writes without submitting it", async () => {
  const target: CallTarget = {
    unavailability: { everything: undefined, everyWrite: "MISCONF the disk has failed", growth: undefined },
    submit({ origin }) {
      origin.out.integer(1);
      return DONE;
    },
  };
  assert.deepEqual(await call(target, ["DEL", "a"]), new ReplyError("MISCONF the disk has failed"));
  assert.equal(await call(target, ["EXISTS", "a"]), 1);
});
