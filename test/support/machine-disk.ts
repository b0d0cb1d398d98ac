import { SimDisk } from "../../sim/disk/disk.ts";
import { Prng } from "../../sim/prng.ts";
import { type Identity, newIdentity, saveIdentity } from "../../src/log/directory/identity.ts";
import { shardDirectory } from "../../src/log/directory/shard-directories.ts";

export const clusterId: string = "c".repeat(32);

export function incarnationOf(shard: number): string {
  return String(shard).repeat(16);
}

/** The disk of a machine whose data directory is /data. */
export class MachineDisk extends SimDisk {
  /** Creates the directory of a member with a log, or replaces its identity. */
  async addMember(shard: number, changes: Partial<Identity> = {}): Promise<void> {
    const directory = shardDirectory("/data", shard);
    const identity = { ...newIdentity("n1", new Prng(1)), clusterId, incarnation: incarnationOf(shard) };
    await this.makeDirectory(`${directory}/wal`);
    await saveIdentity(this, directory, { ...identity, ...changes });
    this.put(`${directory}/wal/1.log`, Buffer.alloc(1));
  }

  hasLog(shard: number): boolean {
    return this.peek(`${shardDirectory("/data", shard)}/wal/1.log`) !== undefined;
  }
}
