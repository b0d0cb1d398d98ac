import assert from "node:assert/strict";
import { test } from "node:test";
import { WaitingClients } from "../../../test/support/engine/waiting-clients.ts";
import { HandClock } from "../../../test/support/log/harness.ts";
import { newWriteQueue } from "../../../test/support/replica/write-queue.ts";
import { unknownInTime } from "../errors.ts";
import { Departures } from "./departures.ts";

test("a report that has timed out is repeated only for the waiters that still exist", () => {
  const clients = new WaitingClients();
  const { engine } = clients.engine;
  for (const name of ["a", "b"]) clients.call(name, ["BLPOP", "q", "0"]);
  const [first, second] = engine.waiters.all().map(({ id }) => id);
  const clock = new HandClock();
  const queue = newWriteQueue(clock);
  const reports: string[] = [];
  const departures = new Departures({
    id: "n1",
    engine,
    clock,
    queue,
    urgent: {
      submit: ({ args, db, origin }) => {
        reports.push(args.copiesOf().slice(3).join(" "));
        return queue.addWrite(args, db, origin, 0);
      },
    },
  });
  const timeOut = (): void => {
    queue.failAll(unknownInTime, unknownInTime);
    departures.tick();
  };

  departures.add(first!);
  departures.add(second!);
  departures.report();
  timeOut();
  clients.engine.run("KVORUM", "UNBLOCK", "GONE", String(first));
  timeOut();
  assert.deepEqual(reports, [`${first} ${second}`, `${first} ${second}`, `${second}`]);

  // A client's write starts the next report before the tick.
  clients.engine.run("KVORUM", "UNBLOCK", "GONE", String(second));
  queue.failAll(unknownInTime, unknownInTime);
  departures.report();
  departures.tick();
  assert.equal(departures.has(second!), false);
  timeOut();
  assert.ok(queue.isIdle);
});
