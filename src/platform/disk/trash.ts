/**
 * Frees the space of large files gradually, in the background. Freeing hundreds of megabytes at once stalls the
 * syncs of all other files on the volume.
 */
export interface Trash {
  /** Prepares a file that was renamed after its last write for `discard`. Otherwise it is freed at once. */
  renamed(path: string): Promise<void>;
  /** Calls `rename`, which moves a file. If `discard` could free the file gradually before, it still can. */
  move(from: string, to: string, rename: () => Promise<void>): Promise<void>;
  /**
   * Moves a file to the trash if possible, and then calls `remove`, which must remove the file if it still exists.
   * The file stays intact until that has succeeded, so `remove` can make the removal durable first.
   */
  discard(path: string, remove: () => Promise<void>): Promise<void>;
  /** Frees the discarded files without further delay. */
  flush(): Promise<void>;
  /** While disk space is short, all files are freed at once. */
  setLowOnSpace(isLow: boolean): void;
  /** Like `flush`, and also for all files that are discarded later. */
  close(): Promise<void>;
}

/** Frees every file at once. */
export const noTrash: Trash = {
  renamed: async () => {},
  move: (_from, _to, rename) => rename(),
  discard: (_path, remove) => remove(),
  flush: async () => {},
  setLowOnSpace: () => {},
  close: async () => {},
};
