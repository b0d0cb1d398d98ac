import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { Changes } from "../../src/engine/state/changes.ts";
import type { Relay, RelayListener } from "../../src/peers/contract.ts";
import type { PushMessage } from "../../src/protocol/push-message.ts";
import type { TopicKind } from "../../src/pubsub/contract.ts";
import { PubSubHub } from "../../src/pubsub/hub.ts";
import { Subscriptions } from "../../src/pubsub/subscriptions.ts";
import { Chance } from "../support/chance.ts";
import { TurnClock } from "../support/server/turn-clock.ts";

/**
 * Connects hubs in one process. Messages arrive in later event loop iterations, in order, and are lost with
 * their connection.
 */
class RelayTwin implements Relay {
  readonly id: string;
  readonly others = new Map<string, { readonly twin: RelayTwin; line: Buffer[] }>();
  readonly isAlone = false;
  listener!: RelayListener;

  constructor(id: string) {
    this.id = id;
  }

  onRelayed(listener: RelayListener): void {
    this.listener = listener;
  }

  relay(payload: Buffer, to?: string): void {
    for (const [id, { line }] of this.others) if (to === undefined || to === id) line.push(payload);
  }

  connect(twin: RelayTwin): void {
    this.others.set(twin.id, { twin, line: [] });
    this.listener.opened(twin.id);
  }

  disconnect(twin: RelayTwin): void {
    if (this.others.delete(twin.id)) twin.listener.silent(this.id);
  }

  /** Delivers some messages to their members. Returns whether there were any. */
  turn(chance: Chance): boolean {
    let isBusy = false;
    for (const { twin, line } of this.others.values()) {
      if (line.length === 0) continue;
      isBusy = true;
      for (const payload of line.splice(0, 1 + chance.below(line.length)))
        twin.listener.relayed(this.id, payload);
    }
    return isBusy;
  }
}

/** A client that records what it receives. */
class Listener {
  readonly received: string[] = [];
  readonly subscriptions: Subscriptions;
  readonly member: number;

  constructor(hub: PubSubHub, member: number) {
    this.subscriptions = new Subscriptions(hub, this);
    this.member = member;
  }

  destroy(reason: string): void {
    assert.fail(reason);
  }

  push({ body }: PushMessage): void {
    this.received.push(body.toString("latin1").split("\r\n").at(-2)!);
  }
}

const kinds: readonly TopicKind[] = ["channel", "pattern", "shard"];
const names: Readonly<Record<TopicKind, readonly string[]>> = {
  channel: ["a", "ab", "b", "\xff"],
  pattern: ["a*", "*", "ab", "?"],
  shard: ["a", "ab"],
};

class Setting {
  readonly clock = new TurnClock();
  readonly chance: Chance;
  readonly relays = ["n1", "n2", "n3"].map((id) => new RelayTwin(id));
  readonly hubs: readonly PubSubHub[];

  constructor(seed: number) {
    this.chance = new Chance(seed);
    this.hubs = this.relays.map(
      (relay) =>
        new PubSubHub({ limits, clock: this.clock, relay, events: new Changes(), isLoading: () => false }),
    );
    this.connectAll();
  }

  connectAll(): void {
    for (const one of this.relays)
      for (const other of this.relays) if (one !== other && !one.others.has(other.id)) one.connect(other);
  }

  rest(): void {
    this.clock.run(() => this.relays.map((relay) => relay.turn(this.chance)).includes(true));
  }
}

test("members count the subscribers of all, whatever connections break", () => {
  for (let seed = 1; seed <= 30; seed++) {
    const setting = new Setting(seed);
    const { chance, relays, hubs } = setting;
    const listeners = Array.from({ length: 9 }, (_, i) => new Listener(hubs[i % 3]!, i % 3));
    for (let i = 0; i < 300; i++) {
      const { subscriptions } = chance.pick(listeners);
      const kind = chance.pick(kinds);
      const name = chance.pick(names[kind]);
      if (chance.percent(50)) subscriptions.add(kind, name);
      else if (chance.percent(90)) subscriptions.remove(kind, name);
      else subscriptions.clear();
      if (chance.percent(5)) {
        const one = chance.pick(relays);
        const other = chance.pick(relays);
        one.disconnect(other);
        if (one !== other && chance.percent(50)) one.connect(other);
      }
      if (chance.percent(20)) setting.rest();
    }
    setting.connectAll();
    setting.rest();
    for (const kind of kinds)
      for (const name of names[kind]) {
        const count = listeners.filter((one) => one.subscriptions.names(kind).includes(name)).length;
        const known = hubs.map((hub) => hub.topics[kind].find(name)?.count ?? 0);
        assert.deepEqual(known, [count, count, count], `${kind} ${name}, seed ${seed}`);
      }
  }
});

test("a message reaches each subscriber of all members once, in the order of its publisher", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const setting = new Setting(seed);
    const { chance, hubs } = setting;
    const listeners = Array.from({ length: 6 }, (_, i) => new Listener(hubs[i % 3]!, i % 3));
    for (const { subscriptions } of listeners) subscriptions.add("channel", "a");
    setting.rest();
    const count = 300;
    for (let i = 0; i < count; i++) {
      const member = i % 3;
      const message = Buffer.from(
        `${member} ${i} ${"x".repeat(chance.below(3) * 1_000_000 * (i % 50 === 0 ? 1 : 0))}`,
      );
      assert.equal(hubs[member]!.publish("channel", Buffer.from("a"), message), 6);
      if (chance.percent(20)) setting.rest();
    }
    setting.rest();
    for (const { received } of listeners) {
      assert.equal(received.length, count);
      for (const member of [0, 1, 2]) {
        const numbers = received
          .filter((text) => text.startsWith(`${member} `))
          .map((text) => Number(text.split(" ")[1]));
        assert.deepEqual(
          numbers,
          Array.from({ length: count / 3 }, (_, i) => i * 3 + member),
        );
      }
    }
  }
});

test("a client that subscribes on one member and publishes on another receives its own message", () => {
  const setting = new Setting(1);
  const [first, second] = setting.hubs;
  const listener = new Listener(first!, 0);
  listener.subscriptions.add("channel", "a");
  // The second member has not heard of the subscription.
  second!.publish("channel", Buffer.from("a"), Buffer.from("hello"));
  setting.rest();
  assert.deepEqual(listener.received, ["hello"]);
});

test("messages from a faulty member are dropped, along with its counts", () => {
  const setting = new Setting(1);
  const [hub] = setting.hubs;
  new Listener(setting.hubs[1]!, 1).subscriptions.add("channel", "a");
  setting.rest();
  assert.equal(hub!.topics.channel.find("a")?.count, 1);
  setting.relays[0]!.listener.relayed("n2", Buffer.from([9, 9, 9]));
  assert.equal(hub!.topics.channel.find("a"), undefined);
});
