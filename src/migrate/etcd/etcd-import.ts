import { UsageError } from "../../base/errors.ts";
import type { Message } from "../../etcd/messages/schema.ts";
import { missing, onlyThere, otherValue } from "../compare.ts";
import { refusalToEmpty } from "../databases.ts";
import { replicationIdIn } from "../redis/redis-source.ts";
import { checkRevision, raiseRevision } from "../redis/revisions.ts";
import type { Source, SourceParts } from "../source.ts";
import { transferAccounts } from "../users/transfer.ts";
import { accountsOfEtcd } from "./etcd-accounts.ts";
import type { EtcdSource, LeaseTtl, ListedKey, Listing } from "./etcd-source.ts";
import { EtcdTarget } from "./etcd-target.ts";
import { LiveSource } from "./live-source.ts";
import { type Copy, isLast, isSame, OrderedWriter, type Step, stepsOf } from "./ordered-writer.ts";

/**
 * The number of keys read from etcd per batch. `largeAtOnce` applies if the previous batch had large values,
 * which can be up to 1.5 MiB each.
 */
const readAtOnce = 256;
const largeAtOnce = 32;
const largeBytes = 16_384;
/** The limits on keys and bytes per batch written to the cluster. */
const writtenAtOnce = 1_024;
const bytesAtOnce = 4_194_304; // 4 MiB
/** The number of leases written concurrently. */
const leasesAtOnce = 1_000;
/**
 * The minimum TTL of a lease during the copy, in seconds, so that none expires before its owner can renew it
 * in the cluster.
 */
const heldSeconds = 3_600n;

/** Copies the keys, leases, users and roles of an etcd, or compares them. */
export class EtcdImport implements Source {
  readonly #parts: SourceParts;
  readonly #source: EtcdSource;
  readonly #target: EtcdTarget;
  /** The IDs of the leases that this import has created in the cluster. */
  readonly #leases = new Set<bigint>();

  constructor(parts: SourceParts, source: EtcdSource = new LiveSource(parts)) {
    this.#parts = parts;
    this.#source = source;
    this.#target = new EtcdTarget(parts.cluster);
  }

  /**
   * Copies all keys in revision order, then the changes made in the meantime. Finally sets each lease to its
   * remaining TTL in etcd.
   */
  async copy(): Promise<void> {
    const { cluster, report, isMirror } = this.#parts;
    await this.#connect();
    const { db } = this.#target;
    const isNew = (await cluster.size(db)) === 0;
    const first = await this.#list();
    if (isMirror && first.keys.length === 0) throw refusalToEmpty();
    const notRaised = await raiseRevision(cluster, first.revision, [db]);
    report.skip(notRaised);
    const writer = new OrderedWriter(this.#target, report, notRaised === "" ? first.revision : 0);
    await this.#copyAll("copying", stepsOf(first.keys, 0), writer, isNew);
    const last = await this.#list();
    const { copied, same } = report;
    await this.#copyAll("copying changes", stepsOf(last.keys, first.revision), writer, false);
    report.again = report.copied - copied;
    report.copied = copied;
    report.same = same;
    if (last.revision !== first.revision) await this.#remove(namesOnlyIn(first.keys, last.keys));
    await this.#finishLeases();
    if (isMirror) for await (const names of this.#clusterOnlyKeys(last.keys)) await this.#remove(names);
    await this.#transferAccounts("copy");
  }

  async compare(): Promise<void> {
    const { bars, report } = this.#parts;
    await this.#connect();
    const { keys, revision } = await this.#list();
    const steps = stepsOf(keys, 0).filter(isLast);
    await bars.begin("comparing");
    let done = 0;
    for await (const copies of this.#read(steps)) {
      const different = await this.#differences(copies.map(({ value }) => value));
      // Check differences again, because a key may have changed between the two reads.
      const again = await this.#source.read([...different.keys()]);
      const problems = await this.#differences(again.filter((value) => value !== undefined));
      report.same += copies.length - problems.size;
      for (const [name, problem] of problems)
        report.add(problem, this.#target.db, Buffer.from(name, "latin1"));
      done += copies.length;
      bars.update(done, steps.length);
    }
    for await (const names of this.#clusterOnlyKeys(keys))
      for (const name of names) report.add(onlyThere, this.#target.db, Buffer.from(name, "latin1"));
    report.skip(await checkRevision(this.#parts.cluster, revision));
    const leases = await this.#target.leases();
    for (const { id } of await this.#source.leases())
      if (!leases.has(id)) report.addNamed("lease", "leases missing in the cluster", id.toString(16));
    await this.#transferAccounts("compare");
  }

  async #transferAccounts(mode: "copy" | "compare"): Promise<void> {
    const parts = this.#parts;
    if (!parts.skipsUsers) await transferAccounts(accountsOfEtcd(await this.#source.accounts()), parts, mode);
  }

  close(reason: string): void {
    this.#source.close(reason);
  }

  async #connect(): Promise<void> {
    const info = String(await this.#parts.cluster.ask(0, ["INFO", "replication"]));
    this.#target.db = await this.#parts.cluster.etcdDatabase();
    if (this.#target.db === 0 && (await this.#parts.cluster.shards()).length > 0)
      throw new UsageError(
        "etcd's keys cannot be imported into database 0 of a sharded cluster: set etcd-database to one of 1 to 15",
      );
    const own = replicationIdIn(info);
    await this.#source.open(own === undefined ? undefined : BigInt(`0x${own.slice(0, 16)}`));
  }

  async #list(): Promise<Listing> {
    const { bars } = this.#parts;
    await bars.begin("listing");
    return this.#source.list((done, total) => bars.update(done, total));
  }

  async #copyAll(what: string, steps: readonly Step[], writer: OrderedWriter, isNew: boolean): Promise<void> {
    const { bars } = this.#parts;
    await bars.begin(what);
    let done = 0;
    for await (const copies of prefetched(this.#read(steps))) {
      await this.#holdLeases(copies);
      // Skip keys whose lease has just expired, since etcd has deleted them.
      const existing = copies.filter(({ value }) => value.lease === 0n || this.#leases.has(value.lease));
      await writer.write(existing, isNew);
      done += copies.length;
      bars.update(done, steps.length);
    }
  }

  /** Reads the current values for `steps` from etcd, in batches of a few MiB. Deleted keys are omitted. */
  async *#read(steps: readonly Step[]): AsyncGenerator<readonly Copy[], void, undefined> {
    let copies: Copy[] = [];
    let bytes = 0;
    let count = largeAtOnce;
    for (let at = 0; at < steps.length;) {
      const some = limitedBySize(steps.slice(at, at + count));
      at += some.length;
      const values = await this.#source.read(some.map(({ key }) => key.name));
      const read = values.reduce((sum, value) => sum + (value?.value.length ?? 0), 0);
      for (const [i, value] of values.entries())
        if (value !== undefined) copies.push({ step: some[i]!, value });
      bytes += read;
      count = read > largeBytes * some.length ? largeAtOnce : readAtOnce;
      if (copies.length < writtenAtOnce && bytes < bytesAtOnce) continue;
      yield copies;
      copies = [];
      bytes = 0;
    }
    if (copies.length > 0) yield copies;
  }

  /** Creates the leases of keys that are about to be written, with a TTL of at least `heldSeconds`. */
  async #holdLeases(copies: readonly Copy[]): Promise<void> {
    const ids = new Set(copies.map(({ value }) => value.lease));
    const unknown = [...ids].filter((id) => id !== 0n && !this.#leases.has(id));
    const leases = await this.#source.ttlsOf(unknown);
    await this.#takeLeases(
      leases.map((lease) => ({ ...lease, left: lease.left > heldSeconds ? lease.left : heldSeconds })),
    );
  }

  /**
   * Sets all leases, including those without keys, to their remaining TTL in etcd. Revokes those that have
   * expired there.
   */
  async #finishLeases(): Promise<void> {
    const leases = await this.#source.leases();
    const existing = new Set(leases.map(({ id }) => id));
    for (const id of this.#leases) if (!existing.has(id)) await this.#target.endLease(id);
    await this.#takeLeases(leases);
  }

  async #takeLeases(leases: readonly LeaseTtl[]): Promise<void> {
    for (let at = 0; at < leases.length; at += leasesAtOnce)
      await Promise.all(leases.slice(at, at + leasesAtOnce).map((lease) => this.#target.takeLease(lease)));
    for (const { id } of leases) this.#leases.add(id);
  }

  async #remove(names: readonly string[]): Promise<void> {
    const { report } = this.#parts;
    for (let at = 0; at < names.length; at += writtenAtOnce) {
      const some = names.slice(at, at + writtenAtOnce);
      const removed = await Promise.all(some.map((name) => this.#target.remove(name)));
      report.removed += removed.filter(({ isRemoved }) => isRemoved).length;
    }
  }

  /** Yields the keys that exist only in the cluster, page by page. */
  async *#clusterOnlyKeys(keys: readonly ListedKey[]): AsyncGenerator<readonly string[], void, undefined> {
    const known = new Set(keys.map(({ name }) => name));
    for await (const names of this.#target.names()) {
      const unlisted = names.filter((name) => !known.has(name));
      // Check again, because some keys may have been created in etcd since it was listed.
      const found = await this.#source.read(unlisted);
      yield unlisted.filter((_, i) => found[i] === undefined);
    }
  }

  /** Compares etcd's keys with the cluster's. Returns a description of each difference, by key name. */
  async #differences(values: readonly Message<"KeyValue">[]): Promise<ReadonlyMap<string, string>> {
    const different = new Map<string, string>();
    const names = values.map(({ key }) => key.toString("latin1"));
    const there = await Promise.all(names.map((name) => this.#target.read(name)));
    for (const [i, value] of values.entries()) {
      const found = there[i];
      if (found === undefined) different.set(names[i]!, missing);
      else if (!isSame(value, found))
        different.set(names[i]!, value.value.equals(found.value) ? otherLease : otherValue);
      else if (found.create_revision < value.create_revision || found.mod_revision < value.mod_revision)
        different.set(names[i]!, "a lower revision in the cluster");
    }
    return different;
  }
}

const otherLease = "another lease in the cluster";

/** Returns the first steps, up to the one at which the known sizes reach `bytesAtOnce`. */
function limitedBySize(steps: readonly Step[]): readonly Step[] {
  let count = 0;
  for (let bytes = 0; count < steps.length && bytes < bytesAtOnce; count++)
    bytes += steps[count]!.key.bytes ?? 0;
  return steps.slice(0, count);
}

/** Returns the names of the keys that are in `one` but not in `other`. */
function namesOnlyIn(one: readonly ListedKey[], other: readonly ListedKey[]): string[] {
  const names = new Set(other.map(({ name }) => name));
  return one.filter(({ name }) => !names.has(name)).map(({ name }) => name);
}

/** Prefetches the next item while the caller processes the current one. */
async function* prefetched<T>(items: AsyncGenerator<T, void, undefined>): AsyncGenerator<T, void, undefined> {
  for (let next = items.next(); ;) {
    const item = await next;
    if (item.done === true) return;
    next = items.next();
    // Avoid an unhandled rejection. The error is thrown when the caller reaches this item.
    next.catch(() => {});
    yield item.value;
  }
}
