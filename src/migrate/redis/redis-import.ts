import { clusterModeWarnings } from "../cluster-mode.ts";
import type { FollowControl } from "../follow/contract.ts";
import { FollowImport } from "../follow/follow-import.ts";
import type { Source, SourceParts } from "../source.ts";
import { KeyTransfer } from "./key-transfer.ts";
import { MetadataTransfer } from "./metadata-transfer.ts";
import { RedisSource } from "./redis-source.ts";

/**
 * Imports the keys, functions, users and indexes of a running Redis, Valkey or kvorum, or compares them with
 * the cluster's.
 */
export class RedisImport implements Source {
  readonly #parts: SourceParts;
  readonly #source: RedisSource;
  #following: FollowImport | undefined;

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

  follow(control: FollowControl): Promise<void> {
    this.#following = new FollowImport(this.#parts, control);
    return this.#following.run();
  }

  close(reason: string): void {
    this.#following?.close(reason);
    this.#source.close(reason);
  }

  async #run(mode: "copy" | "compare"): Promise<void> {
    const metadata = new MetadataTransfer(this.#parts, mode);
    const leases = await metadata.prepare(this.#source);
    const { cluster, report } = this.#parts;
    if (mode === "copy") report.warnings = await clusterModeWarnings(cluster, this.#source.info);
    await new KeyTransfer(this.#parts, this.#source, leases)[mode]();
    await metadata.transfer(this.#source, leases);
  }
}
