import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../sim/prng.ts";
import { newestClient } from "../../../../test/support/engine/harness.ts";
import { firstSeed } from "../../../../test/support/seed.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { databaseOf, inDatabase, nowhere, type Place } from "./place.ts";
import { RemovalFilter } from "./removal.ts";
import { type Route, SourceKeys } from "./source-keys.ts";
import { type SourceRecord, SourceRecords } from "./source-records.ts";

const [q, r, s] = ["\0q", "\0r", "\x01q"];
const places = [q, r, s, "\x01r"];
const baseContext = newestClient().engine.context;

function start() {
  const context = { ...baseContext, now: 0, estimate: 0 };
  const saved = new Map<Place, SourceRecord>();
  const records = new SourceRecords(context, (origin, record) =>
    record.ranges.length > 0 ? saved.set(origin, record) : saved.delete(origin),
  );
  const sources = new SourceKeys(records, context);
  return {
    context,
    saved,
    records,
    sources,
    add: (pop: number, deadline = 0) => sources.add(pop, { place: q, deadline }),
    setTime: (now: number) => Object.assign(context, { now, estimate: now }),
    lrem: (element: string, most = 0, key = q, share = 1) =>
      sources.addRemoval(key, { element, most, revision: 0 }, share),
    /** The ranges of `q`, as "first pop + number of pops". */
    ranges: () => records.get(q).ranges.map(({ since, pops }) => `${since}+${pops}`),
    /** The removals of a pop from `q`, as element and count. */
    removalsOf: (pop: number) =>
      sources.targetOf(q, pop)!.removals.map(({ element, most }) => element + most),
  };
}

/** A pop that is tracked on its own, without ranges. */
interface Pop {
  readonly origin: Place;
  readonly number: number;
  readonly route: Route;
  /** The elements that were removed from its key. */
  readonly removed: readonly string[];
  /** The removals that may be missed, because the key has other pops of this origin that are not adjacent to this one. */
  readonly optional: readonly string[];
}

/** Applies a random command to `sources`, and returns the model after it. `step` numbers the commands. */
function change(sources: SourceKeys, pops: readonly Pop[], random: Prng, step: number, now: number): Pop[] {
  const [key, other] = [random.pick(places), random.pick(places)];
  const deadline = random.pick([0, 0, now + 1, now + 3]);
  const reroute = (to: (route: Route) => Route): Pop[] =>
    pops.map((pop) => (pop.route.place === nowhere ? pop : { ...pop, route: to(pop.route) }));
  const remove = (matches: (place: Place) => boolean): Pop[] =>
    reroute(({ fallback, ...own }) => {
      const left = fallback && matches(fallback.place) ? { ...fallback, place: nowhere } : fallback;
      return matches(own.place) ? (left ?? { ...own, place: nowhere }) : { ...own, fallback: left };
    });
  switch (random.pick(["pop", "pop", "pop", "end", "del", "flush", "move", "move", "swap", "ttl", "lrem"])) {
    case "pop": {
      const route = { place: random.pick([q, q, key]), deadline };
      sources.add(step, route);
      return [...pops, { origin: route.place, number: step, route, removed: [], optional: [] }];
    }
    case "end": {
      const ended = pops[random.below(pops.length + 1)];
      if (ended !== undefined) sources.remove(ended.origin, ended.number);
      return pops.filter((pop) => pop !== ended);
    }
    case "del":
      sources.delete((place) => place === key, key);
      return remove((place) => place === key);
    case "flush":
      sources.delete((place) => databaseOf(place) === 1);
      return remove((place) => databaseOf(place) === 1);
    case "move":
      if (key === other) return [...pops];
      sources.move(key, other, true);
      return reroute((route) => {
        const first = route.fallback ?? { place: key, deadline: route.deadline };
        if (route.place !== key) return route;
        return { ...route, place: other, fallback: first.place === other ? undefined : first };
      });
    case "swap": {
      sources.swap((db) => 1 - db);
      const swap = ({ place, deadline, fallback }: Route): Route => ({
        place: place && inDatabase(place, 1 - databaseOf(place)),
        deadline,
        fallback: fallback && swap(fallback),
      });
      return reroute(swap);
    }
    case "ttl": {
      sources.changeDeadline(key, () => deadline);
      const expire = (route: Route): Route => ({
        place: route.place,
        deadline: route.place === key && isLive(route, now) ? deadline : route.deadline,
        fallback: route.fallback && expire(route.fallback),
      });
      return reroute(expire);
    }
    default: {
      const element = String(step);
      sources.addRemoval(key, { element, most: 0, revision: step }, 1);
      return pops.map((pop, i) => {
        if (pop.route.place !== key) return pop;
        const later = pops.slice(i).filter(({ origin, route }) => origin === pop.origin && route.place);
        const isAdjacent = !/01/.test(later.map(({ route }) => Number(route.place === key)).join(""));
        const optional = isAdjacent ? pop.optional : [...pop.optional, element];
        return { ...pop, removed: [...pop.removed, element], optional };
      });
    }
  }
}

function isLive({ place, deadline }: Route, now: number): boolean {
  return place !== nowhere && (deadline === 0 || deadline > now);
}

/** Returns the model after the pops whose renamed key has expired have fallen back. */
function fallenBack(pops: readonly Pop[], now: number): Pop[] {
  return pops.map((pop) =>
    pop.route.fallback && !isLive(pop.route, now) ? { ...pop, route: pop.route.fallback } : pop,
  );
}

function show({ place, deadline, fallback }: Route): string {
  return `${JSON.stringify(place)} ${deadline}${fallback ? ` or ${show(fallback)}` : ""}`;
}

function assertSame(sources: SourceKeys, pops: readonly Pop[], now: number, message: string): void {
  for (const { origin, number, route, removed, optional } of pops) {
    const target = sources.targetOf(origin, number);
    assert.equal(target && show(target), isLive(route, now) ? show(route) : undefined, message);
    if (target === undefined) continue;
    const found = target.removals.map(({ element }) => element);
    const expected = removed.filter((element) => found.includes(element) || !optional.includes(element));
    assert.equal(found.join(), expected.join(), message);
  }
  const { records } = sources;
  for (const key of places) {
    const at = pops.filter(({ route }) => route.place === key);
    const [count, live] = [sources.countAt(key, false), at.filter(({ route }) => isLive(route, now)).length];
    assert.ok(count >= live && count <= at.length, message);
    const reaching = places.filter((origin) =>
      records.get(origin).ranges.some((each) => [origin, each.place, each.fallback?.place].includes(key)),
    );
    assert.equal(records.origins(key).sort().join(), reaching.join(), message);
    const { ranges, removals } = records.get(key);
    for (const { first, last } of removals)
      assert.ok(
        ranges.some(({ since }) => since >= first && since <= last),
        `${message}: a removal has outlived its pops`,
      );
  }
}

test("pops in ranges have the same targets as pops that are tracked one by one, also after a rollback", () => {
  for (let seed = firstSeed; seed < firstSeed + testSize(80, 5_000); seed++) {
    const { context, saved, records, sources, setTime } = start();
    const random = new Prng(seed);
    let pops: Pop[] = [];
    for (let step = 1; step < 50;) {
      const { now } = setTime(context.now + Number(random.chance(0.2)));
      pops = fallenBack(pops, now);
      const [before, savedBefore] = [pops, [...saved]];
      context.isUndoable = random.chance(0.3);
      for (let i = context.isUndoable ? 3 : 1; i > 0; i--)
        pops = fallenBack(change(sources, pops, random, step++, now), now);
      if (context.isUndoable && random.chance(0.4)) {
        records.undo();
        pops = before;
        saved.clear();
        for (const [origin, record] of savedBefore) saved.set(origin, record);
      } else if (context.isUndoable) records.commit();
      const message = `seed ${seed}, step ${step}`;
      assertSame(sources, pops, now, message);
      assert.equal(saved.size, records.origins().length, message);
      for (const [origin, record] of saved) assert.equal(records.get(origin), record, message);
    }
    context.isUndoable = false;
    for (const { origin, number } of pops) sources.remove(origin, number);
    assert.ok(records.isEmpty && saved.size === 0, `seed ${seed}`);
  }
});

test("consecutive pops share a range while their expiry times are equal and no removal separates them", () => {
  const { sources, add, lrem, ranges } = start();
  for (const [i, deadline] of [0, 0, 5, 5, 5, 0].entries()) add(i + 1, deadline);
  assert.deepEqual(ranges(), ["1+2", "3+3", "6+1"]);
  sources.changeDeadline(q, () => 9);
  assert.deepEqual(ranges(), ["1+6"]);
  lrem("a");
  for (const pop of [7, 8]) add(pop, 9);
  sources.changeDeadline(q, () => 0);
  assert.deepEqual(ranges(), ["1+6", "7+2"]);
});

test("a pop shares a range only with pops that have the same fallback", () => {
  const { sources, ranges } = start();
  const fallbacks = [undefined, [r, 0], [r, 0], [r, 5], [s, 5]] as const;
  for (const [i, each] of fallbacks.entries())
    sources.add(i + 1, { place: q, deadline: 0, fallback: each && { place: each[0], deadline: each[1] } });
  assert.deepEqual(ranges(), ["1+1", "2+2", "4+1", "5+1"]);
});

test("a pop frees the expired ranges before it, and a deletion frees all", () => {
  const { records, sources, add, setTime, ranges } = start();
  for (const pop of [1, 2, 3]) add(pop, pop);
  setTime(2);
  add(4, 4);
  assert.deepEqual(ranges(), ["3+1", "4+1"]);
  setTime(4);
  add(5);
  assert.deepEqual(ranges(), ["5+1"]);
  add(6, 9);
  sources.delete((place) => place === q, q);
  assert.ok(records.isEmpty);
});

test("beyond 64 ranges, a pop joins the last one and gives it its expiry time, if it has one", () => {
  const { sources, add, ranges } = start();
  const deadlines = () => [63, 64, 65].map((pop) => sources.targetOf(q, pop)!.deadline);
  for (let pop = 1; pop <= 65; pop++) add(pop, 100 + pop);
  assert.deepEqual(deadlines(), [163, 165, 165]);
  add(66, 0);
  assert.deepEqual([deadlines(), ranges().at(-1)], [[163, 165, 165], "64+3"]);
});

test("a pop does not revive an expired range, even beyond the limit of ranges", () => {
  const { sources, add, setTime } = start();
  for (let pop = 1; pop <= 64; pop++) add(pop, 65 - pop);
  setTime(1);
  add(65, 9);
  assert.deepEqual([sources.targetOf(q, 64), sources.targetOf(q, 65)?.deadline], [undefined, 9]);
});

test("the pops that follow a key are dropped if their record would exceed 256 KiB", () => {
  for (const [setsFallback, length, isKept] of [
    [true, 131_072 - 100 - q.length, true],
    [true, 131_072 - 100 - q.length + 1, false],
    [false, 131_072 - 100, true],
    [false, 131_072 - 100 + 1, false],
  ] as const) {
    const { sources, add } = start();
    for (const pop of [1, 2]) add(pop, pop);
    sources.move(q, r.padEnd(length), setsFallback);
    assert.equal(sources.targetOf(q, 2)?.place.length, isKept ? length : undefined);
  }
  const { sources, add } = start();
  add(1);
  sources.move(q, r, true);
  add(2);
  sources.move(q, s.padEnd(262_144), true);
  assert.deepEqual([sources.targetOf(q, 1)?.place, sources.targetOf(q, 2)], [r, undefined]);
});

test("the number and the bytes of removals are limited, to a share if they probably match nothing", () => {
  using _limits = lowerLimits({ poppedRemovalsMax: 4, poppedRemovalBytesMax: 8 });
  for (const [share, elements, kept] of [
    [1, "a b c d e", "a0 b0 c0 d0"],
    [0.5, "a b c", "a0 b0"],
    [1, "aaaaa bbbb ccc d", "aaaaa0 ccc0"],
    [0.5, "aaa bb c", "aaa0 c0"],
  ] as const) {
    const { add, lrem, removalsOf } = start();
    add(1);
    for (const element of elements.split(" ")) lrem(element, 0, q, share);
    assert.equal(removalsOf(1).join(" "), kept);
  }
});

test("a removal is not recorded again after one of all equal elements, unless there is a new pop", () => {
  const { add, lrem, removalsOf } = start();
  add(1);
  for (const most of [1, 1, 0, 0, 2]) lrem("a", most);
  lrem("b");
  add(2);
  lrem("a");
  assert.deepEqual([removalsOf(1), removalsOf(2)], [["a1", "a1", "a0", "b0", "a0"], ["a0"]]);
});

test("dropped elements count against the removals that matched them", () => {
  const { sources, add, lrem, removalsOf } = start();
  const drop = (elements: string): string => {
    const filter = new RemovalFilter(sources.targetOf(q, 1)!.removals);
    const kept = [...elements].filter((each) => !filter.drops({ bytes: Buffer.from(each), from: 0, to: 1 }));
    sources.consume(q, filter);
    return `${kept.join("")}: ${removalsOf(1).join(" ")}`;
  };
  add(1);
  for (const [element, most] of Object.entries({ a: 4, b: 1, c: 0, d: 2 })) lrem(element, most);
  assert.equal(drop("aacx"), "x: a2 b1 c0 d2");
  assert.equal(drop("bbcc"), "b: a2 c0 d2");
  assert.equal(drop("aaad"), "a: c0 d1");
});

test("loading replaces all records, with their places and their undo log", () => {
  const { context, records, sources, add } = start();
  add(1);
  context.isUndoable = true;
  sources.move(q, r, true);
  records.load([[s, { ranges: [{ since: 2, pops: 1, deadline: 0, place: q }], removals: [] }]]);
  records.undo();
  assert.deepEqual([records.origins(), records.origins(q), records.origins(r)], [[s], [s], []]);
});
