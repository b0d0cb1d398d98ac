import { KvorumError } from "../../base/errors.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { readSmallFile, replaceSmallFile } from "./small-file.ts";

/** Identifies one boot of a member's process. */
export interface BootRecord {
  readonly id: string;
  readonly incarnation: string;
  readonly boot: number;
  /** Unique ID of the process, which distinguishes two processes with the same boot number. */
  readonly run: string;
}

const fileName = "peers.json";
const format = 1;
/** A boot record as stored in the file. Older releases did not write `run`. */
export type StoredBootRecord = Omit<BootRecord, "run"> & Partial<Pick<BootRecord, "run">>;
/**
 * Maximum number of members to track, far more than any cluster has. Beyond it, the least recently recorded
 * member is evicted.
 */
const membersMax = 256;

/**
 * Error text for a peer that runs on an outdated data directory. Do not change it: the rejected node matches
 * on this text, and the previous release sends it too.
 */
export function outdatedStartText(id: string): string {
  return `${id} has been started since from this data directory, or a copy of it: of copies only the newest may run`;
}

/**
 * Persists the latest boot seen from each peer, to detect a peer that was started from an outdated copy of
 * its data directory. Such a peer reports a lower boot number than the saved one, or the same number from
 * another process, and its connections are rejected.
 */
export class PeerBoots {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #boots: Map<string, StoredBootRecord>;
  #saving: Promise<void> = Promise.resolve();
  /** The boot records that are on disk. */
  readonly #saved: WeakSet<StoredBootRecord>;

  private constructor(disk: Disk, directory: string, boots: Map<string, StoredBootRecord>) {
    this.#disk = disk;
    this.#directory = directory;
    this.#boots = boots;
    this.#saved = new WeakSet(boots.values());
  }

  /** Loads peers.json. Rejects with KvorumError if it is corrupt or was written by a newer release. */
  static async open(disk: Disk, directory: string): Promise<PeerBoots> {
    return new PeerBoots(disk, directory, (await readPeerBoots(disk, directory)) ?? new Map());
  }

  /** Whether a member has ever connected to this node. */
  has(id: string): boolean {
    return this.#boots.has(id);
  }

  /**
   * Validates and saves a peer's boot record. Resolves with the reason if the peer is rejected, otherwise
   * with undefined.
   */
  async checkAndRecord(start: BootRecord): Promise<string | undefined> {
    const { id, incarnation, boot, run } = start;
    const known = this.#boots.get(id);
    if (known?.incarnation === incarnation && boot <= known.boot) {
      if (boot < known.boot || run !== (known.run ?? run)) return outdatedStartText(id);
      // A peer opens several connections at once. None is accepted until its boot is saved.
      if (run === known.run) return this.#saved.has(known) ? undefined : this.#save(known);
    }
    const record = { id, incarnation, boot, run };
    this.#boots.delete(id);
    this.#boots.set(id, record);
    if (this.#boots.size > membersMax) this.#boots.delete(this.#boots.keys().next().value!);
    return this.#save(record);
  }

  /**
   * Waits for earlier saves, and then saves all boot records unless one of those included `record`. Resolves
   * with undefined on success, or with an error text.
   */
  async #save(record: StoredBootRecord): Promise<string | undefined> {
    const saved = this.#saving.then(async () => {
      if (this.#saved.has(record)) return;
      const members = [...this.#boots.values()];
      await replaceSmallFile(this.#disk, this.#directory, fileName, { format, members });
      for (const member of members) this.#saved.add(member);
    });
    this.#saving = saved.catch(() => {});
    try {
      await saved;
      return undefined;
    } catch {
      return "this node's disk failed: it cannot save the start of its peer";
    }
  }
}

/**
 * Reads the latest boot record of each member, keyed by member ID; undefined if the file does not exist.
 * Rejects with KvorumError if it is corrupt or was written by a newer release.
 */
export async function readPeerBoots(
  disk: Disk,
  directory: string,
): Promise<Map<string, StoredBootRecord> | undefined> {
  const file = await readSmallFile(disk, directory, fileName, format);
  if (file === undefined) return undefined;
  const { members } = file;
  if (!Array.isArray(members) || !members.every(isBootRecord))
    throw new KvorumError("ERR", `${directory}/${fileName} has invalid contents: remove it`);
  return new Map(members.map((member) => [member.id, member]));
}

function isBootRecord(value: unknown): value is StoredBootRecord {
  if (typeof value !== "object" || value === null) return false;
  const { id, incarnation, boot, run } = value as Record<string, unknown>;
  const isRun = run === undefined || typeof run === "string";
  return isRun && typeof id === "string" && typeof incarnation === "string" && Number.isSafeInteger(boot);
}
