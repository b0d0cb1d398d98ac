import { viewOf } from "../../base/words.ts";
import { kinds } from "../collections/head.ts";
import { Item, Span } from "../collections/item.ts";
import { List } from "../collections/list.ts";
import { MemberSet } from "../collections/member-set.ts";
import { NewCollection } from "../collections/new-collection.ts";
import { setScore } from "../collections/scores.ts";
import { SortedSet } from "../collections/sorted-set.ts";
import type { Execution } from "../execution.ts";
import { findKey, removeRecord } from "./access.ts";
import type { GatheredMembers } from "./gathered-members.ts";
import { forEachBelow, type Steps } from "./long-work.ts";
import type { ScoredMembers } from "./scored-members.ts";

/**
 * Stores gathered elements as a new collection, in the place of whatever the key holds that an argument names. Without elements the
 * key goes. A few are added one by one. Many are built up aside, with a pause after each `most`, and take their place at the end.
 */

export function* storeSet(
  x: Execution,
  key: number,
  members: GatheredMembers,
  most: number,
  deadline: number = 0,
): Steps {
  const { count, hashes } = members;
  if (count > few) {
    const order = yield* members.orderByHash(most);
    const made = new NewCollection(x.keyspace, kinds.set);
    yield* forEachBelow(count, most, (i) => {
      const index = order[i]!;
      members.read(index, item.key);
      item.high = hashes[index]!;
      made.elements.add(item);
    });
    made.put(x, key, encodings.set, deadline);
  } else if (begins(x, key, set, count, deadline)) {
    set.elements.expect(members.bytes + count);
    for (let i = 0; i < count; i++) set.add(members.read(i, member));
  }
}

export function* storeSortedSet(
  x: Execution,
  key: number,
  members: ScoredMembers,
  most: number,
  deadline: number = 0,
): Steps {
  const { count, scores, hashes } = members;
  const order = yield* members.order(most);
  if (count > few) {
    const made = new NewCollection(x.keyspace, kinds.zset);
    yield* forEachBelow(count, most, (i) => {
      const index = order[i]!;
      members.read(index, item.key);
      setScore(item, scores[index]!);
      made.elements.add(item);
    });
    yield "replying";
    const byHash = yield* members.orderByHash(most);
    yield* forEachBelow(count, most, (i) => {
      const index = byHash[i]!;
      members.read(index, item.key);
      setScore(item, scores[index]!);
      scoreView.setInt32(0, item.high, true);
      scoreView.setInt32(4, item.low, true);
      item.high = hashes[index]!;
      made.members.add(item);
    });
    made.put(x, key, encodings.zset, deadline);
  } else if (begins(x, key, sorted, count, deadline)) {
    sorted.elements.expect(members.bytes + count * 9);
    for (const i of order) sorted.append(members.read(i, member), scores[i]!);
  }
}

/** Stores a hash that is too large for the small form. */
export function* storeHash(
  x: Execution,
  key: number,
  fields: GatheredMembers,
  values: GatheredMembers,
  most: number,
  deadline: number,
): Steps {
  const order = yield* fields.orderByHash(most);
  const made = new NewCollection(x.keyspace, kinds.hash);
  const pair = new Item();
  yield* forEachBelow(fields.count, most, (i) => {
    const index = order[i]!;
    fields.read(index, pair.key);
    values.read(index, pair.value);
    pair.high = fields.hashes[index]!;
    made.elements.add(pair);
  });
  made.put(x, key, encodings.hash, deadline);
}

/** `read` gives the element with so many before it. */
export function* storeList(
  x: Execution,
  key: number,
  count: number,
  read: (index: number, into: Span) => void,
  most: number,
  deadline: number = 0,
): Steps {
  if (count > few) {
    const made = new NewCollection(x.keyspace, kinds.list);
    yield* forEachBelow(count, most, (i) => {
      read(i, item.key);
      made.elements.add(item);
    });
    made.put(x, key, encodings.list, deadline);
  } else if (begins(x, key, list, count, deadline)) {
    for (let i = 0; i < count; i++) {
      read(i, member);
      list.insert(i, member);
    }
  }
}

/** Opens a new collection for elements that are added next. Without elements, removes the key and returns false. */
function begins(
  x: Execution,
  key: number,
  { elements }: List | MemberSet | SortedSet,
  count: number,
  deadline: number,
): boolean {
  const old = count === 0 ? findKey(x, key) : 0;
  if (old !== 0) removeRecord(x, old);
  if (count > 0) elements.openNew(x, key, deadline);
  return count > 0;
}

/** Up to so many elements a result may have a small form, as Redis keeps sets of numbers. */
const few = 512;
/** What OBJECT ENCODING answers for collections with more elements: head.ts. */
const encodings = { list: 0, set: 2, hash: 1, zset: 1 } as const;

// Used within one step each.
const set: MemberSet = new MemberSet();
const sorted: SortedSet = new SortedSet();
const list: List = new List();
const member: Span = new Span();
const item: Item = new Item();
const score: Buffer = Buffer.alloc(8);
const scoreView: DataView = viewOf(score);
item.value.set(score, 0, 8, scoreView);
