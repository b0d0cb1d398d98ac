import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import {
  type AwaitedKey,
  groupAt,
  groupClaimers,
  groupReaders,
  type QueuedWaiter,
  type Waiter,
} from "./waiter.ts";

/** Size of a buffer that holds the commands of many waiters. Each waiter may keep one alive. */
const commandsBytes: number = 16 * limits.recentWaiterBytesMax;

/** An awaited key with its waiters. */
interface KeyQueues extends AwaitedKey {
  /** One queue for each kind and consumer group, ordered by group. None is empty. */
  readonly queues: Queue[];
}

/** The waiters of one key with the same kind and consumer group, in the order of their IDs. */
interface Queue {
  readonly owner: KeyQueues;
  readonly kind: number;
  readonly group: string;
  readonly entries: Entry[];
}

/** The position of a waiter in the queue of one of its keys. */
interface Entry extends QueuedWaiter {
  readonly queue: Queue;
  /** The entry of the same waiter for another key. */
  readonly sibling: Entry | undefined;
}

/**
 * The newest waiters (blocked commands, such as BLPOP), held as objects instead of system table rows. The
 * consumers of a busy queue are served soon after they block, and writing and deleting their rows would cost
 * more than their commands. The total size is limited (`accepts`), which bounds the heap and the linear
 * searches here.
 */
export class RecentWaiters {
  /** The last entry of each waiter, in the order of their IDs. */
  readonly #byId = new Map<number, Entry>();
  /** The awaited keys of each database, by name. */
  readonly #keys: (Map<string, KeyQueues> | undefined)[] = [];
  /** The waiters with a timeout, ordered by deadline and then by ID. */
  readonly #byDeadline: Waiter[] = [];
  /** The waiters that have a session. */
  readonly #numbered: Waiter[] = [];
  /** Number of key arguments of all waiters. */
  #keyCount = 0;
  /**
   * The buffer to which commands are appended. Sharing one saves a Buffer and a DataView for each. It is never
   * overwritten, because a command is still read after its waiter is removed.
   */
  #commands: Buffer = Buffer.alloc(0);
  #commandsEnd = 0;

  /** Cluster time at which the next waiter times out; Infinity if there is none. */
  get earliest(): number {
    return this.#byDeadline.length === 0 ? Number.POSITIVE_INFINITY : this.#byDeadline[0]!.deadline;
  }

  get count(): number {
    return this.#byId.size;
  }

  /**
   * Whether there is space for a waiter. Those of XREADGROUP CLAIM are never accepted, since their `retryAt`
   * changes.
   */
  accepts({ kind, args, firstKey, endKey }: Waiter): boolean {
    return (
      kind !== groupClaimers &&
      args.to - args.from <= limits.recentWaiterBytesMax &&
      this.#keyCount + endKey - firstKey <= limits.recentWaiterKeysMax
    );
  }

  /** Returns a copy of the arguments of a waiter that was accepted. */
  copyOf(args: Arguments): Arguments {
    if (this.#commandsEnd + args.to - args.from > this.#commands.length) {
      this.#commands = Buffer.allocUnsafeSlow(commandsBytes);
      this.#commandsEnd = 0;
    }
    const copy = args.copy(this.#commands, this.#commandsEnd);
    this.#commandsEnd = copy.to;
    return copy;
  }

  /** Adds a waiter whose ID is higher than all others, and whose arguments are from `copyOf`. */
  add(waiter: Waiter): void {
    const { id, deadline, session, firstKey, endKey } = waiter;
    let sibling: Entry | undefined;
    for (let key = firstKey; key < endKey; key++) {
      const queue = this.#queueFor(waiter, key);
      // A command may name a key twice.
      if (queue.entries.at(-1)?.waiter === waiter) continue;
      sibling = { waiter, key, queue, sibling };
      queue.entries.push(sibling);
    }
    this.#byId.set(id, sibling!);
    this.#keyCount += endKey - firstKey;
    if (session > 0) this.#numbered.push(waiter);
    if (deadline === 0) return;
    const sorted = this.#byDeadline;
    let at = sorted.length;
    for (; at > 0 && sorted[at - 1]!.deadline > deadline; at--) sorted[at] = sorted[at - 1]!;
    sorted[at] = waiter;
  }

  /** Finds or creates the queue for the key at argument index `key`. */
  #queueFor({ db, kind, args }: Waiter, key: number): Queue {
    const name = args.text(key);
    let owner = this.#keys[db]?.get(name);
    if (owner === undefined) {
      owner = { db, name, key: args.copyOf(key), queues: [] };
      this.#keys[db] ??= new Map();
      this.#keys[db].set(name, owner);
    }
    const group = kind === groupReaders ? args.text(groupAt) : "";
    const { queues } = owner;
    let queue = findQueue(queues, kind, group);
    if (queue === undefined) {
      queue = { owner, kind, group, entries: [] };
      let at = queues.length;
      for (; at > 0 && queues[at - 1]!.group > group; at--) queues[at] = queues[at - 1]!;
      queues[at] = queue;
    }
    return queue;
  }

  /** Removes the waiter with this ID. Returns false if there is none. */
  remove(id: number): boolean {
    const last = this.#byId.get(id);
    if (last === undefined) return false;
    this.#byId.delete(id);
    for (let entry: Entry | undefined = last; entry !== undefined; entry = entry.sibling) {
      const { entries, owner } = entry.queue;
      removeFrom(entries, entry);
      if (entries.length === 0) removeFrom(owner.queues, entry.queue);
      if (owner.queues.length === 0) this.#keys[owner.db]!.delete(owner.name);
    }
    const { waiter } = last;
    this.#keyCount -= waiter.endKey - waiter.firstKey;
    if (waiter.session > 0) removeFrom(this.#numbered, waiter);
    if (waiter.deadline > 0) removeFrom(this.#byDeadline, waiter);
    return true;
  }

  find(id: number): Waiter | undefined {
    return this.#byId.get(id)?.waiter;
  }

  findNumbered(session: number, sequence: number): Waiter | undefined {
    return this.#numbered.find((waiter) => waiter.session === session && waiter.sequence === sequence);
  }

  /** Returns the key with this latin1 name if any waiter waits for it. */
  findKey(db: number, name: string): AwaitedKey | undefined {
    return this.#keys[db]?.get(name);
  }

  /** The awaited keys of a database, as latin1 strings. */
  keysIn(db: number): string[] {
    return [...(this.#keys[db]?.keys() ?? [])];
  }

  /** The consumer groups that have blocked readers on this key, as latin1 strings in ascending order. */
  groupsOf({ db, name }: AwaitedKey): string[] {
    const groups: string[] = [];
    const owner = this.#keys[db]?.get(name);
    if (owner !== undefined)
      for (const { kind, group } of owner.queues) if (kind === groupReaders) groups.push(group);
    return groups;
  }

  /** See `Waiters.next`. */
  next({ db, name }: AwaitedKey, kind: number, after: number, group: string): QueuedWaiter | undefined {
    const owner = this.#keys[db]?.get(name);
    return owner && findQueue(owner.queues, kind, group)?.entries.find(({ waiter }) => waiter.id > after);
  }

  /** All waiters, in the order of their IDs. */
  all(): Waiter[] {
    return Array.from(this.#byId.values(), ({ waiter }) => waiter);
  }

  /** The waiter with the lowest ID among those that time out at `earliest`. */
  firstToEnd(): Waiter | undefined {
    return this.#byDeadline[0];
  }

  clear(): void {
    for (const id of this.#byId.keys()) this.remove(id);
  }
}

function findQueue(queues: readonly Queue[], kind: number, group: string): Queue | undefined {
  return queues.find((queue) => queue.kind === kind && queue.group === group);
}

/** Removes an item from an array that contains it. That is usually the first. */
function removeFrom<Item>(items: Item[], item: Item): void {
  if (items[0] === item) items.shift();
  else items.splice(items.indexOf(item), 1);
}
