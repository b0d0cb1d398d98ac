import { UsageError } from "../../base/errors.ts";
import { IndexTransfer } from "../indexes/transfer.ts";
import { LibraryTransfer, librariesOfSource } from "../libraries.ts";
import type { SourceParts } from "../source.ts";
import type { RulesByName } from "../users/accounts.ts";
import { accountsOfRedis } from "../users/redis-accounts.ts";
import { removeOutdatedUsers, transferAccounts } from "../users/transfer.ts";
import { infoField } from "./info.ts";
import { KeyTransfer } from "./key-transfer.ts";
import { SourceLeases } from "./leased-keys.ts";
import { type RedisSource, replicationIdIn } from "./redis-source.ts";
import { checkRevision, raiseRevision } from "./revisions.ts";

/** Copies or compares what a running server has besides its keys: revision, leases, functions, users and indexes. */
export class MetadataTransfer {
  readonly indexes: IndexTransfer;
  readonly #parts: SourceParts;
  readonly #mode: "copy" | "compare";
  /** The libraries and users that earlier transfers of this import have found in the source. */
  #libraries: readonly Buffer[] = [];
  #users: RulesByName = new Map();
  /** What the last transfer has skipped. The operator may fix the causes before the next one. */
  #skipped: string[] = [];

  constructor(parts: SourceParts, mode: "copy" | "compare") {
    this.indexes = new IndexTransfer(parts, mode);
    this.#parts = parts;
    this.#mode = mode;
  }

  /** Call this before the first key is written. Resolves with the leases of a kvorum source. */
  async prepare(source: RedisSource): Promise<SourceLeases | undefined> {
    const databases = [...(await source.databases()).keys()];
    if ((await this.#parts.cluster.replicationIds()).includes(replicationIdIn(source.info) ?? ""))
      throw new UsageError(
        `${source.address} belongs to ${this.#parts.cluster.name} into which its keys would be copied: name another one with --connect`,
      );
    return source.isKvorum ? this.#leasedKeys(source, databases) : undefined;
  }

  /** Transfers functions, users and indexes, and reports what cannot be copied. */
  async transfer(source: RedisSource, leases: SourceLeases | undefined): Promise<void> {
    const parts = this.#parts;
    parts.report.clearSkipped(this.#skipped.splice(0));
    const skippedBefore = parts.report.skipped.length;
    for (const [db, key] of leases?.keys ?? []) parts.report.add(withoutLease, db, key);
    if (!parts.skipsFunctions) await this.#transferLibraries(source);
    if (!parts.skipsUsers) await this.#transferUsers(source);
    for (const problem of await this.indexes.transfer(source)) parts.report.skip(problem);
    if (!source.isKvorum && infoField(source.info, "master_link_status") === "down")
      parts.report.skip(
        `the latest writes: ${source.address} is a replica that is disconnected from its primary; import from the primary`,
      );
    this.#skipped = parts.report.skipped.slice(skippedBefore);
  }

  /** Repeats the transfer, and gives each leased key the current TTL of its lease. */
  async refresh(source: RedisSource): Promise<void> {
    const leases = await this.prepare(source);
    const keys = new KeyTransfer(this.#parts, source, leases);
    for (const [db, key] of leases?.keys ?? [])
      await keys.update(db, [key], false, ({ problem }) => {
        if (problem !== "") this.#parts.report.add(problem, db, key);
      });
    await this.transfer(source, leases);
  }

  async #transferLibraries(source: RedisSource): Promise<void> {
    const codes = await librariesOfSource(source, this.#parts);
    const libraries = new LibraryTransfer(this.#parts);
    await libraries.removeDeleted(this.#libraries, codes);
    this.#libraries = codes;
    this.#parts.report.libraries = 0;
    await libraries[this.#mode](codes);
  }

  async #transferUsers(source: RedisSource): Promise<void> {
    const accounts = await accountsOfRedis(source, this.#parts.report);
    await removeOutdatedUsers(this.#users, accounts.users, this.#parts);
    this.#users = new Map([...this.#users, ...accounts.users]);
    await transferAccounts(accounts, this.#parts, this.#mode);
  }

  /**
   * Reads the leases of a kvorum source. Also raises the cluster's revision above the source's (or checks it,
   * in "compare" mode), because revisions serve as fencing tokens and must not decrease.
   */
  async #leasedKeys(source: RedisSource, databases: readonly number[]): Promise<SourceLeases> {
    const leased = await SourceLeases.read((db, words) => source.call(db, words), databases);
    const { cluster, report } = this.#parts;
    report.skip(leased.problem);
    if (leased.revision === 0 || !cluster.isKvorum) return leased;
    // Failing to raise the revision is an error only if there are leased keys. Otherwise no lock is held, and
    // the source has probably never issued a fencing token.
    const isRequired = leased.keys.length > 0;
    if (this.#mode === "copy") {
      const problem = await raiseRevision(cluster, leased.revision, [...new Set([0, ...databases])]);
      if (isRequired) report.skip(problem);
      else if (problem !== "") report.notes.push(`not transferred: ${problem}`);
    } else if (isRequired) report.skip(await checkRevision(cluster, leased.revision));
    return leased;
  }
}

const withoutLease =
  "lease replaced by a TTL (kvorum backup and kvorum restore keep leases, as does an import from etcd://)";
