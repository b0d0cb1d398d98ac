import { KvorumError } from "../../base/errors.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { readSmallFile, replaceSmallFile } from "./small-file.ts";

/** One start of a member's process. */
export interface Start {
  readonly id: string;
  readonly incarnation: string;
  readonly boot: number;
  /** Names the process. */
  readonly run: string;
}

const fileName = "peers.json";
const format = 1;
/** A start as the file has it. Older releases wrote no `run`. */
export type RememberedStart = Omit<Start, "run"> & Partial<Pick<Start, "run">>;
/** Number of members that are remembered, far more than a cluster has. Beyond it, the one heard longest ago is forgotten. */
const membersMax = 256;

/** The refusal of an outdated start. The refused node recognizes this text, which older releases send too: do not change it. */
export function outdatedStartText(id: string): string {
  return `${id} has been started since from this data directory, or a copy of it: of copies only the newest may run`;
}

/**
 * Remembers on disk the latest start of each member that this node has heard. If a copy of a data directory is started, its
 * boot number is not higher than the original's, and this node refuses to talk to it.
 */
export class PeerBoots {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #starts: Map<string, RememberedStart>;
  #saving: Promise<void> = Promise.resolve();
  /** All starts are saved. */
  #isSaved = true;

  private constructor(disk: Disk, directory: string, starts: Map<string, RememberedStart>) {
    this.#disk = disk;
    this.#directory = directory;
    this.#starts = starts;
  }

  /** Reads the file. Rejects with KvorumError if it is damaged or of a newer release. */
  static async open(disk: Disk, directory: string): Promise<PeerBoots> {
    return new PeerBoots(disk, directory, (await readPeerBoots(disk, directory)) ?? new Map());
  }

  /** Checks a start and saves it. Resolves with the reason if the member is refused, else with undefined. */
  async judge(start: Start): Promise<string | undefined> {
    const { id, incarnation, boot, run } = start;
    const known = this.#starts.get(id);
    if (known?.incarnation === incarnation && boot <= known.boot) {
      if (boot < known.boot || run !== (known.run ?? run)) return outdatedStartText(id);
      // Two connections may bring one start at once. Neither is accepted before it is saved.
      if (run === known.run && this.#isSaved) return undefined;
    }
    this.#remember(start);
    return this.#save();
  }

  #remember({ id, incarnation, boot, run }: Start): void {
    this.#isSaved = false;
    this.#starts.delete(id);
    this.#starts.set(id, { id, incarnation, boot, run });
    if (this.#starts.size > membersMax) this.#starts.delete(this.#starts.keys().next().value!);
  }

  /** Saves all starts, one save at a time. Resolves with undefined, or with the reason why that failed. */
  async #save(): Promise<string | undefined> {
    const saved = this.#saving.then(async () => {
      const members = [...this.#starts.values()];
      await replaceSmallFile(this.#disk, this.#directory, fileName, { format, members });
      // More starts may have come during the save.
      this.#isSaved =
        members.length === this.#starts.size && members.every((one) => this.#starts.get(one.id) === one);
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
 * Reads the latest start of each member; undefined if there is no file. Rejects with KvorumError if it is damaged or of a newer
 * release.
 */
export async function readPeerBoots(
  disk: Disk,
  directory: string,
): Promise<Map<string, RememberedStart> | undefined> {
  const file = await readSmallFile(disk, directory, fileName, format);
  if (file === undefined) return undefined;
  const { members } = file;
  if (!Array.isArray(members) || !members.every(isStart))
    throw new KvorumError("ERR", `${directory}/${fileName} is not what kvorum writes: remove it`);
  return new Map(members.map((member) => [member.id, member]));
}

function isStart(value: unknown): value is RememberedStart {
  if (typeof value !== "object" || value === null) return false;
  const { id, incarnation, boot, run } = value as Record<string, unknown>;
  const isRun = run === undefined || typeof run === "string";
  return isRun && typeof id === "string" && typeof incarnation === "string" && Number.isSafeInteger(boot);
}
