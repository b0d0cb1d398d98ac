import { UsageError } from "../../base/errors.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { visible } from "../../remote/escape.ts";
import { LibraryTransfer, librariesOfSource } from "../libraries.ts";
import type { Source, SourceParts } from "../source.ts";
import { accountsOfRedis } from "../users/redis-accounts.ts";
import { transferAccounts } from "../users/transfer.ts";
import { KeyTransfer } from "./key-transfer.ts";
import { SourceLeases } from "./leased-keys.ts";
import { RedisSource, replicationIdIn } from "./redis-source.ts";
import { checkRevision, raiseRevision } from "./revisions.ts";

/**
 * Imports the keys, functions and users of a running Redis, Valkey or kvorum, or compares them with the
 * cluster's.
 */
export class RedisImport implements Source {
  readonly #parts: SourceParts;
  readonly #source: RedisSource;

  constructor(parts: SourceParts) {
    this.#parts = parts;
    this.#source = new RedisSource(parts.name, parts.options);
  }

  copy(): Promise<void> {
    return this.#run("copy");
  }

  compare(): Promise<void> {
    return this.#run("compare");
  }

  close(reason: string): void {
    this.#source.close(reason);
  }

  async #run(mode: "copy" | "compare"): Promise<void> {
    const parts = this.#parts;
    const source = this.#source;
    const databases = [...(await source.databases()).keys()];
    const cluster = replicationIdIn(String(await parts.cluster.ask(0, ["INFO", "replication"])));
    if (cluster !== undefined && cluster === replicationIdIn(source.info))
      throw new UsageError(
        `${source.address} belongs to the cluster into which its keys would be copied: name another one with --connect`,
      );
    const leased = source.isKvorum ? await this.#leasedKeys(databases, mode) : undefined;
    await new KeyTransfer(parts, source, leased)[mode]();
    for (const [db, key] of leased?.keys ?? []) parts.report.add(withoutLease, db, key);
    if (!parts.skipsFunctions) await new LibraryTransfer(parts)[mode](await librariesOfSource(source, parts));
    if (!parts.skipsUsers) await transferAccounts(await accountsOfRedis(source, parts.report), parts, mode);
    await this.#reportSearchIndexes();
    if (/^master_link_status:down/m.test(source.info))
      parts.report.skip(
        `the latest writes: ${source.address} is a replica that is disconnected from its primary; import from the primary`,
      );
  }

  /**
   * Reads the leases of a kvorum source. Also raises the cluster's revision above the source's (or checks it,
   * in "compare" mode), because revisions serve as fencing tokens and must not decrease.
   */
  async #leasedKeys(databases: readonly number[], mode: "copy" | "compare"): Promise<SourceLeases> {
    const leased = await SourceLeases.read((db, words) => this.#source.call(db, words), databases);
    const { cluster, report } = this.#parts;
    report.skip(leased.problem);
    if (leased.revision === 0) return leased;
    // Failing to raise the revision is an error only if there are leased keys. Otherwise no lock is held, and
    // the source has probably never issued a fencing token.
    const isRequired = leased.keys.length > 0;
    if (mode === "copy") {
      const problem = await raiseRevision(cluster, leased.revision, [...new Set([0, ...databases])]);
      if (isRequired) report.skip(problem);
      else if (problem !== "") report.notes.push(`not transferred: ${problem}`);
    } else if (isRequired) report.skip(await checkRevision(cluster, leased.revision));
    return leased;
  }

  /** Reports the search module's indexes as not copied. They are not keys, so SCAN does not find them. */
  async #reportSearchIndexes(): Promise<void> {
    if (!/^module:name=search,/m.test(this.#source.info)) return;
    const reply = await this.#source.call(0, ["FT._LIST"]);
    const names = reply instanceof ReplyError ? [reply.message] : [...(reply as Iterable<unknown>)];
    if (names.length > 0) this.#parts.report.skip(`search indexes: ${visible(names.join(", "))}`);
  }
}

const withoutLease =
  "lease replaced by a TTL (kvorum backup and kvorum restore keep leases, as does an import from etcd://)";
