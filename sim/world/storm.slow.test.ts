import assert from "node:assert/strict";
import { test } from "node:test";
import type { Platform } from "../machine/machine.ts";
import { Prng } from "../prng.ts";
import { drawKnobs, machineFaults } from "./knobs.ts";
import { Storm } from "./storm.ts";
import { SimWorld } from "./world.ts";

const ids = ["n1", "n2", "n3"];
const payload = Buffer.alloc(10_000);

/** A node that sends something to the others all the time. */
function talkative({ process, clock, peers }: Platform): () => void {
  peers.listen({ received: () => {}, unreachable: () => {}, refused: () => {} });
  const { id: from } = process;
  clock.every(20, () => {
    for (const to of ids)
      if (to !== from)
        peers.send({ type: "forward", from, to, session: 1, sequence: 1, kind: 1, voters: 0, payload });
  });
  return () => {};
}

test("each fault of machines and of the network happens in some of the storms", async () => {
  const happened = new Set<string>();
  for (let seed = 1; seed <= 60; seed++) {
    const random = new Prng(seed);
    const world = new SimWorld(random, drawKnobs(random));
    for (const id of ids) world.add(id, talkative).start();
    const storm = new Storm(world);
    storm.begin();
    await world.scheduler.run(10_000);
    storm.end();
    assert.ok(world.machines.every(({ isUp, process }) => isUp && !process!.isPaused));
    for (const [kind] of world.faults.all) happened.add(kind);
  }
  const ofNetwork = [
    ..."cut,lost,repeated,held back,corrupted,damage found,broken,refused,no room".split(","),
  ];
  for (const kind of [...machineFaults, ...ofNetwork])
    assert.ok(happened.has(kind), `${kind} never happened`);
});
