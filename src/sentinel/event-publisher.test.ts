import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import type { Address } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import { Changes } from "../engine/state/changes.ts";
import { PubSubHub } from "../pubsub/hub.ts";
import { EventPublisher } from "./event-publisher.ts";
import type { Leader } from "./leadership.ts";

const addressOf = (port: number): Address => ({ host: "h", port });

/** A Sentinel whose leaders are named by their ports. The first leader is 1. */
class Sentinel {
  /** The leader that a majority confirms. */
  confirmed: number | undefined;
  readonly #clock = new TurnClock();
  readonly #hub = new PubSubHub({
    limits,
    clock: this.#clock,
    relay: undefined,
    events: new Changes(),
    isLoading: () => false,
  });
  readonly #publisher = new EventPublisher({
    ...{ name: "m", clock: this.#clock, hub: this.#hub },
    leadership: {
      find: async () =>
        this.confirmed === undefined ? undefined : ({ client: addressOf(this.confirmed) } as Leader),
    },
  });

  constructor() {
    this.#sample(1);
  }

  /** Returns a list that receives the messages of a channel. */
  subscribe(channel: string = "+switch-master"): string[] {
    const received: string[] = [];
    this.#hub.join("channel", channel, {
      push: ({ body }) => void received.push(body.toString().split("\r\n").at(-2)!),
      destroy: () => {},
    });
    return received;
  }

  /** Samples the cluster every 100 ms for `ms`, while this member believes that `leader` leads. */
  async sees(leader: number | undefined, ms: number, confirmed: number | undefined = leader): Promise<void> {
    this.confirmed = confirmed;
    for (let passed = 0; passed < ms; passed += 100) {
      this.#sample(leader);
      await Promise.resolve();
      this.#clock.advance(100);
    }
  }

  #sample(port: number | undefined): void {
    const leader = port === undefined ? undefined : addressOf(port);
    const lastLeader = leader ?? this.#publisher.lastSample?.lastLeader;
    this.#publisher.update({ leader, lastLeader, quorum: 2, replicas: [], sentinels: [] });
  }
}

test("+sdown is published immediately, and +switch-master once the leader has been stable", async () => {
  const sentinel = new Sentinel();
  const [down, switches] = [sentinel.subscribe("+sdown"), sentinel.subscribe()];
  await sentinel.sees(undefined, 100);
  assert.deepEqual(down, ["master m h 1"]);
  await sentinel.sees(2, 1_000);
  assert.deepEqual(switches, []);
  await sentinel.sees(2, 5_000);
  assert.deepEqual(switches, ["m h 1 h 2"]);
});

test("a second failover holds the events of the first, and each client gets those since it subscribed", async () => {
  const sentinel = new Sentinel();
  const early = sentinel.subscribe();
  await sentinel.sees(2, 900);
  const late = sentinel.subscribe();
  await sentinel.sees(undefined, 5_000);
  await sentinel.sees(3, 900);
  await sentinel.sees(1, 1_000);
  const last = sentinel.subscribe();
  assert.deepEqual([early, late], [[], []]);
  await sentinel.sees(1, 100);
  assert.deepEqual(early, ["m h 1 h 2", "m h 2 h 3", "m h 3 h 1"]);
  assert.deepEqual(late, ["m h 2 h 3", "m h 3 h 1"]);
  assert.deepEqual(last, []);
});

test("+switch-master is held while a majority confirms another leader than this member knows", async () => {
  const sentinel = new Sentinel();
  const switches = sentinel.subscribe();
  await sentinel.sees(2, 5_000, 3);
  assert.deepEqual(switches, []);
  await sentinel.sees(2, 100);
  assert.deepEqual(switches, ["m h 1 h 2"]);
});

test("events are not held without limit while leaders keep changing", async () => {
  const sentinel = new Sentinel();
  const switches = sentinel.subscribe();
  for (let i = 0; i < 1_001; i++) await sentinel.sees(2 + (i % 2), 100);
  assert.equal(switches.length, 1_001);
});
